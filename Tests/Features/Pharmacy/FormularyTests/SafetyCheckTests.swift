import FHIR
@testable import Formulary
import LedgerCore
import Localization
import Testing

/// The starter set's rules. Each row ends with its alerts (`!` for severe) and with words of what
/// was not checked; `-` is none, and `*` anything.
@Suite struct SafetyCheckTests {
    static func rows(_ table: String) -> [[String]] {
        table.split(separator: "\n").map { DrugKnowledge.split($0, at: "|") }
    }

    private func check(
        years: Double? = 40, kg: Double? = 70, allergy: String? = nil, taking: String? = nil,
        dose: String? = nil
    ) throws -> SafetyCheck {
        var random = SystemRandomNumberGenerator()
        let record = Identifier(using: &random)
        func entries(_ text: String?) -> [MedicationProfile.Entry] {
            text.map {
                [.init(item: .init(text: $0, dose: dose), memberName: "Clinic", record: record)]
            } ?? []
        }
        let patient = MedicationProfile(
            nowMs: 0, allergies: entries(allergy), medicines: entries(taking),
            ageMonths: years.map { $0 * 12 }, weight: kg.map { ($0, 0, record) })
        return SafetyCheck(knowledge: try .starter(), patient: patient)
    }

    private func expect(_ report: SafetyReport, _ row: [String], withDose: Bool = false) {
        let kinds = Set(
            report.alerts.map { $0.kind.rawValue + ($0.severity == .severe ? "!" : "") })
        let gaps = report.notChecked.filter { withDose || $0.contains("\"") }.joined()
        let alerts = row[row.count - 2]
        let gap = row[row.count - 1]
        let isRight =
            (kinds.isEmpty ? "-" : kinds.sorted().joined(separator: " ")) == alerts
            && (gap == "-" ? gaps.isEmpty : gap == "*" || gaps.contains(gap))
        #expect(isRight, "\(row): \(report.lines.dropLast(2))")
        for text in report.alerts.map(\.text) + report.notChecked + [report.summary, report.scope] {
            expectSpanish(text)
        }
    }

    /// Only names and quotations stay English, and no number changes.
    private func expectSpanish(_ english: String) {
        let spanish = Language.$current.withValue(.spanish) { translated(english) }
        let unquoted = spanish.split(separator: "\"", omittingEmptySubsequences: false).enumerated()
            .filter { $0.offset % 2 == 0 }.map(\.element).joined()
        let words = Set(unquoted.lowercased().split { !$0.isLetter })
        #expect(
            spanish != english
                && words.isDisjoint(with: ["and", "at", "is", "not", "of", "the", "was", "with"]),
            "\(spanish)")
        #expect(spanish.split { !$0.isNumber } == english.split { !$0.isNumber })
    }

    @Test func everyEffectIsTranslated() throws {
        let knowledge = try DrugKnowledge.starter()
        Language.$current.withValue(.markedSpanish) {
            for text in (knowledge.interactions + knowledge.crossReactions).map(\.text)
                + knowledge.cautions.map(\.text)
            {
                #expect(translatedTerm(text) != text)
            }
        }
    }

    @Test func allergiesAreFoundInBothDirections() throws {
        let table = """
            Penicillin | Amoxicilin | allergy! | read as amoxicillin
            Allergy to penicillin (finding) | AMOXIL 500mg caps | allergy! | -
            Penicillin V | cefalexin | allergy! | -
            PEN, sulfa | amoxicillin | allergy! | -
            Lantus pen | amoxicillin | - | -
            PCN | amoxicillin | allergy! | -
            pennicilin | Co-Amoxiclav 500/125 | allergy! | read as
            beta lactam | ceftriaxone sodium | allergy! | -
            penicillin antibiotics | doxycycline | - | -
            penicillin | meropenem | allergy | -
            penicillin | nafcillin | allergy! | not in the formulary
            penicillin | cefprozil | allergy! | not in the formulary
            penicillin | amoxasilin | allergy! | Is amoxicillin meant
            penicillin | amoxi\u{200B}cillin | allergy! | -
            penicillin | azithromycin | - | -
            penicillin | penicillamine | - | -
            penicillin | 阿莫西林 | - | not in the formulary
            sulfa drugs | Bactrim DS | allergy! | *
            sulpha | morphine sulfate | - | -
            Sulfa | furosemide | allergy | -
            A.S.A. | Advil | allergy! | -
            NSAID | naproxen sodium | allergy! | -
            NSAIDs | Tylenol | - | -
            codeine | Tylenol #3 | allergy! | -
            ACE-inhibitor | fosinopril | allergy! | not in the formulary
            zorblax | Zorblax 5 mg | allergy! | not in the formulary
            zorblax | amoxicillin | - | The allergy "zorblax"
            penicillin and zorblax | metformin | - | "zorblax" is not
            rash | metformin | - | The allergy "rash"
            NKDA | amoxicillin | - | -
            no known allergies except penicillin | amoxicillin | allergy! | *
            Grass pollen | amoxicillin | - | -
            """
        for row in Self.rows(table) {
            expect(try check(allergy: row[0]).report(medicine: .init(text: row[1])), row)
            expect(try check(taking: row[1]).report(allergy: .init(text: row[0])), row)
            expect(try check(allergy: row[0], taking: row[1]).review(), row)
        }
    }

    @Test func interactionsAndDuplicatesAreFoundInBothDirections() throws {
        let table = """
            Warfarin Sodium 5 MG Oral Tablet | fluconazole | interaction! | -
            Coumadin | isavuconazole | interaction! | not in the formulary
            warfrin | Eliquis | interaction! | read as warfarin
            simvastatin | Biaxin | interaction! | -
            MTX | TMP-SMX | interaction! | -
            Viagra | nitroglycerin ointment | interaction! | -
            warfarin | Daktarin gel | interaction! | -
            warfarin | diclofenac gel | interaction | -
            Viagra | nitroglycerin | interaction! | -
            St. John's Wort | sertraline HCl | interaction! | -
            losartan potassium | metformin | - | -
            spironolactone | potassium chloride | interaction! | -
            spironolactone | potassium citrate | - | not in the formulary
            Percocet | paracetamol | duplicate! | -
            Lipitor | simvastatin | duplicate | -
            lisinopril/zorblax | metformin | - | "zorblax" is not
            Zyrtec-D | metformin | - | "d" is not
            Tylenol PM | metformin | - | "pm" is not
            aspirin + magnesium | metformin | - | "magnesium" is not
            """
        for row in Self.rows(table) {
            expect(try check(taking: row[0]).report(medicine: .init(text: row[1])), row)
            expect(try check(taking: row[1]).report(medicine: .init(text: row[0])), row)
        }
    }

    @Test func adultDosesAreReadOrReportedUnread() throws {
        let table = """
            methotrexate | 250 mg daily | dose! | -
            methotrexate 250 mg daily | | dose! | -
            methotrexate 2.5 mg tablets | 1 tablet od | dose! | -
            methotrexate 2.5 mg tablets | daily | dose! | no amount
            methotrexate | 5 mg Mon, Wed and Fri | dose! | -
            methotrexate | 5 mg every other day | dose! | -
            methotrexate | 10 mg every morning for 1 week | dose! | -
            methotrexate 2.5 mg tablets | six tablets once a week on Monday morning | - | -
            methotrexate | 15 mg every 7 days | - | -
            methotrexate | 50 mg weekly | dose! | -
            methotrexate | 15 mg | - | how often
            methotrexate | 15 mg biweekly | - | biweekly
            methotrexate | 15 mg/m2 weekly | - | could not be read
            methotrexate | 12 mg rectally once | - | no dose limit
            paracetamol | 1g q.d.s. | - | -
            paracetamol | 1,000 mg q4h | dose! | -
            paracetamol | 2 000 mg stat | dose! | -
            paracetamol | 2.000 mg stat | - | no amount
            paracetamol | 1.500 mg stat | - | no amount
            paracetamol | 1,5 g bd | dose! | -
            paracetamol | 500 mg - 1 g 4-6 hourly | dose! | -
            paracetamol | 1 g q4-6h prn, max 4 g in 24 hours | - | -
            paracetamol | 1 g prn, do not exceed 8 g/day | dose! | -
            paracetamol | 4 g daily in 4 divided doses | - | -
            paracetamol | 3 x 500 mg tds | dose! | -
            paracetamol | three 500 mg tablets tds | dose! | -
            paracetamol | 2 tablets qid | - | no strength
            paracetamol | as directed | - | no amount
            paracetamol 500 mg | Take 2 tablets for pain, at most 4 times a day | - | -
            paracetamol 500 mg | 2 tablets (1 g) q6h for 5/7 | - | -
            paracetamol 500 mg | 2½ tablets bid | dose! | -
            paracetamol 500 mg | 1-3 tabs bid | dose! | -
            Tylenol 3 g | | dose! | No dose
            co-codamol 30/500 | 3 tablets qds | dose! | -
            co-codamol 30/500 | 2 tablets qds | - | -
            co-codamol | 60 mg qds | - | combination
            amlodipine 5 mg | 1-1-1 | dose! | -
            amlodipine 5 mg | 1-0-1 | - | -
            amlodipine | 10 mg in the morning and 5 mg at night | dose! | -
            amlodipine | 10 mg morning and night | dose! | -
            amlodipine | 10 mg once or twice a day | dose! | -
            amlodipine | 10 mg daily and at night | dose! | -
            amlodipine | 10 mg daily with meals | - | -
            amlodipine | 10 mg daily and as needed | - | could not be read
            amlodipine | 5 mg bid and at bedtime | dose! | -
            amlodipine | 5 mg daily for 7 days then 50 mg daily | dose! | *
            amlodipine | 5 mg every 0 hours | - | could not be read
            amlodipine | 5 units daily | - | limit in mg
            levothyroxine | 100 mg mane | dose! | -
            levothyroxine | 100 µg mane | - | -
            morphine | 60 mg IV as a single dose | dose! | -
            morphine | 30 mg by mouth twice a day for 7 days; with food | - | -
            morphine | 30 mg bd | - | No route
            morphine | 10 mg/h iv | dose! | -
            Insulin glargine 100 units/mL pen | Inject 10 units under the skin at bedtime | - | -
            Augmentin 500/125 | 625 mg tds | - | -
            paracetamol | 1 g qds + bd | - | two frequencies
            paracetamol | 1 g stat, as needed | - | how often
            methotrexate daily | 10 mg weekly | dose! | directions too
            amlodipine | 5 mg daily before meals and bed | dose! | -
            vancomycin | 100 g bd | - | no dose limit
            """
        for row in Self.rows(table) {
            expect(
                try check().report(medicine: .init(text: row[0], dose: row[1])), row, withDose: true
            )
        }
    }

    @Test func theSeparatorOfCodedStepsIsNotUnreadText() throws {
        let steps = [40, 20, 10].enumerated().map { place, mg in
            #"{"sequence":\#(place + 1),"text":"\#(mg) mg once a day for 3 days"}"#
        }
        let order =
            #"{"medicationCodeableConcept":{"text":"prednisolone"},"#
            + #""dosageInstruction":[\#(steps.joined(separator: ","))]}"#
        let medicine = ProposedMedicine(resource: try JSONDocument(parsing: Array(order.utf8)).root)
        let gaps = try check().report(medicine: medicine).notChecked.joined()
        #expect(!gaps.contains("could not be read") && gaps.contains("several steps apply"))
    }

    @Test func ordersOfOneIngredientAddUp() throws {
        let table = """
            co-codamol 30/500 | 2 tabs qds | paracetamol | 500 mg bd | dose! duplicate! | -
            co-codamol 30/500 | 1 tab qds | paracetamol | 500 mg qds | duplicate! | -
            Tylenol | as directed | paracetamol | 1 g qds | duplicate! | The total
            Tylenol | 1 g prn | paracetamol | 1 g bd | duplicate! | The total
            Advil 800 mg tds | | ibuprofen | 400 mg tds | dose! duplicate | -
            diclofenac gel | 2 g qds | diclofenac | 50 mg tds | duplicate | -
            MTX | 20 mg weekly | methotrexate | 15 mg weekly | dose! duplicate! | -
            """
        for row in Self.rows(table) {
            let check = try check(taking: row[0], dose: row[1])
            expect(check.report(medicine: .init(text: row[2], dose: row[3])), row, withDose: true)
        }
    }

    @Test func dosesFollowAgeAndWeight() throws {
        let table = """
            0.5 | 7 | paracetamol | 2 g | dose! | how often
            0.5 | - | paracetamol | 2 g | dose! | no weight
            0.5 | 85 | paracetamol | 1 g qds | dose! | No route
            0.5 | - | paracetamol | 100 mg qds | - | no weight
            0.5 | - | paracetamol | 50 mg/kg qds | dose! | no weight
            0.5 | 7 | paracetamol | 15 mg/kg q6h | - | No route
            0.5 | 7 | paracetamol 120 mg/5 mL suspension | 2.5 mL qds | - | No route
            0.5 | 7 | paracetamol 250mg/5ml | 5 ml qds | dose! | No route
            4 | 16 | amoxicillin | 90 mg/kg/day bid | - | -
            4 | 16 | amoxicillin | 90 mg/kg tid | dose! | -
            4 | 16 | amoxicillin | 90 mg/kg daily tid | dose! | -
            0.5 | - | amoxicillin | 1 g tds | dose! | no weight
            0.5 | - | amoxicillin | 250 mg tds | - | no weight
            0.5 | 7 | morphine | 10 mg q4h | dose! | *
            4 | 16 | paracetamol | 15 mg/kg q4h, max 60 mg/kg/day | - | No route
            0.5 | 85 | amoxicillin | 1 g tds | dose! | implausible
            4 | 16 | codeine | 15 mg qds | dose! | *
            4 | 16 | sertraline | 50 mg daily | - | at this age
            4 | 16 | sertraline | 500 mg daily | dose! | at this age
            40 | 70 | paracetamol | 3 g/day | - | single dose
            40 | 70 | paracetamol | 5 g per day | dose! | single dose
            40 | 70 | paracetamol | 1 g q4h, max 4 g/day | - | -
            40 | 70 | methotrexate | 2.5 mg/day | dose! | *
            40 | 70 | fentanyl | 100 mg iv stat | dose! | -
            40 | 70 | salbutamol 100 mcg inhaler | 40 puffs every 4 hours | dose! | -
            40 | 70 | salbutamol | 40 puffs q4h | dose! | no strength
            40 | 70 | salbutamol 100 mcg inhaler | 2 puffs every 4 hours | - | -
            80 | 35 | paracetamol | 1 g qds | dose! | -
            80 | 70 | citalopram | 40 mg daily | dose! | -
            - | - | ibuprofen | 400 mg tds | - | age is not known
            """
        for row in Self.rows(table) {
            let check = try check(years: Double(row[0]), kg: Double(row[1]))
            expect(check.report(medicine: .init(text: row[2], dose: row[3])), row, withDose: true)
        }
    }

    @Test func oddTextEndsInAReport() throws {
        var random = SystemRandomNumberGenerator()
        let huge = String(repeating: "9", count: 200)
        let words =
            "0 1 2 \(huge) / - x mg ml kg tablet every day max then of % , half aspirin"
            .split(separator: " ")
        let check = try check()
        for _ in 0..<100 {
            let text = (0..<8).compactMap { _ in words.randomElement(using: &random) }.joined(
                separator: " ")
            let report = check.report(medicine: .init(text: "paracetamol " + text, dose: text))
            #expect(report.checkedAs.first == "paracetamol", "\(text)")
        }
        let long = "aspirin" + String(repeating: " ", count: 100_000) + "warfarin"
        #expect(!check.report(medicine: .init(text: long)).recognised)
    }
}
