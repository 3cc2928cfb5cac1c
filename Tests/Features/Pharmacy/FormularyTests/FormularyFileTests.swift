@testable import Formulary
import Testing

/// The file, and reading the texts of products with it.
@Suite struct FormularyFileTests {
    @Test func everyNameIsReadAsItselfAndNoLookAlikeAsAnother() throws {
        let starter = try DrugKnowledge.starter()
        for name in starter.names.values where name.kind == .medicine {
            let product = starter.product(name.display + " 10 mg tablets")
            #expect(product.isRecognised && product.ingredients == name.targets, "\(name.written)")
        }
        let others = """
            fosinopril nimodipine prednislone dapoxetine lormetazepam ganciclovir metolazone
            tiagabine azacitidine sufentanil betaxolol trandolapril
            """
        for name in Vocabulary.set(others) {
            #expect(starter.product(name).ingredients == [], "\(name)")
        }
    }

    @Test func packsAreComparedByIngredientStrengthAndForm() throws {
        let starter = try DrugKnowledge.starter()
        let table = """
            Insulin glargine 100 units/mL, 5 pens | Lantus 100 IU/ml pen |
            Insulin glargine 300 units/mL | Lantus 100 IU/ml pen | strength
            Insulin lispro | insulin glargine | ingredient
            Atorvastatin calcium 20 mg, 30 tablets | Lipitor 20 MG Oral Tablet |
            Salbutamol 100 µg inhaler, 200 doses | albuterol 0.1 mg/actuat inhaler |
            Salbutamol 100 µg inhaler | Lantus 100 units/mL pen | ingredient strength form
            amoxicillin 250 mg/5 mL syrup | amoxicillin 50 mg/mL suspension |
            amoxicillin 250 mg/5 mL syrup | amoxicillin 250 mg capsule | strength form
            co-codamol 30/500 | paracetamol 500 mg / codeine 30 mg |
            co-codamol 8/500 | paracetamol 500 mg / codeine 30 mg | strength
            hydrocortisone 1% cream, 30 g | hydrocortisone 10 mg/g cream |
            metoprolol tartrate | metoprolol succinate | ingredient
            morphine 30 mg MR tablets | morphine 30 mg tablets | form
            gentamicin eye drops | gentamicin ear drops | form
            zorblax 5 mg, 30 tablets | Zorblax 5 mg tablet |
            hydralazine 25 mg | hydroxyzine 25 mg | ingredient
            vitamin B12 1 mg | vitamin B6 1 mg | ingredient
            warfarin 5 tablets | warfarin 1 mg |
            MK-3475 100 mg | MK-7684 100 mg | ingredient
            MK-3475 100 mg 30 tablets | MK 3475 tablets |
            """
        for row in SafetyCheckTests.rows(table) {
            let found = starter.product(row[0]).differences(from: starter.product(row[1]))
            #expect(found.map(\.rawValue).joined(separator: " ") == row[2], "\(row)")
        }
        #expect(
            starter.product("warfrin").uncompared(with: starter.product("warfarin 1 mg tablet"))
                == [.ingredient, .strength, .form])
    }

    @Test func thePublishedListsAreCovered() throws {
        let starter = try DrugKnowledge.starter()
        #expect(
            DrugKnowledge.list(PublishedLists.essentialMedicines).filter {
                !starter.product($0).isRecognised
            } == [])
        for row in SafetyCheckTests.rows(PublishedLists.highPriority) {
            let sides = row.map {
                DrugKnowledge.list($0).flatMap { starter.product($0).substances }
            }
            for one in sides[0] {
                let missed = sides[1].filter {
                    $0.name != one.name
                        && !starter.interactions.joining(one, $0).contains {
                            $0.severity == .severe
                        }
                }
                #expect(missed.map(\.name) == [], "\(one.name)")
            }
        }
        #expect(
            (starter.interactions.map(\.origin) + starter.cautions.map(\.origin)).allSatisfy {
                $0.source != nil
            })
    }

    @Test func whatPeopleTypeMeansWhatItSays() throws {
        let file = """
            formulary | Ours
            Medicine | codeine; Codipar  # since March
            dose | codeine | PO | 0-12 years, 12-18 years | Avoid
            dose | codeine | PO/IV | 18+ years | 4,000 mg per day
            interaction | codeine | Codipar | Severe | sedation
            end
            """
        let knowledge = try DrugKnowledge(file: Array(file.utf8))
        for (years, dose, interrupts) in [
            (5.0, "1 mg", true), (15, "1 mg", true), (30, "4 g", false), (30, "5 g", true),
        ] {
            let check = SafetyCheck(
                knowledge: knowledge, patient: MedicationProfile(nowMs: 0, ageMonths: years * 12))
            #expect(
                check.report(medicine: .init(text: "Codipar", dose: dose + " po daily")).interrupts
                    == interrupts)
        }
        var site = knowledge
        let fault = #expect(throws: FormularyFault.self) {
            try site.extend(csv: Array("dose;codeine;oral;all;1,250 mg/dose".utf8))
        }
        #expect("\(String(describing: fault))".contains("write 1250 or 1.25"))
        var upgraded = knowledge
        try upgraded.extend(
            csv: Array("dose;codeine;oral;all;1,250 mg/dose".utf8), isInstalled: true)
        #expect(upgraded.fault?.contains("line 1: 1,250 can be read in two ways") == true)
        try site.extend(csv: Array("dose;codeine;oral;18+ years;3 g/day;\r\n".utf8))
        #expect(knowledge.weakened(in: site) == [])
        try site.extend(
            csv: Array("dose,codeine,oral,all,9 g/day\ninteraction,codeine,codeine,none,x".utf8))
        #expect(knowledge.weakened(in: site).map { $0.prefix(4) } == ["dose", "inte"])
    }

    @Test func aFaultyFileIsRefusedWithItsLine() {
        let faults = [
            "medicin | b": "line 3: unknown entry", "medicine | ONE": "declared twice",
            "medicine | b | nsaids": "declared above", "medicine | b,": "must be a name",
            "interaction | one | one | bad | x": "unknown severity", "cross | one": "4 fields",
            "dose | one | mail | all | 1 g/day": "unknown route",
            "dose | one | oral | 9-3 years | 1 g/day": "a range",
            "dose | one | oral | all | 1,5 g/day": "not a limit",
            "dose | one | oral | all | 0 g/day": "not a limit", "medicine | b": "complete",
        ]
        for (line, fault) in faults {
            let error = #expect(throws: FormularyFault.self) {
                try DrugKnowledge(
                    file: Array("\u{FEFF}formulary | Ours\r\nmedicine | one\r\n\(line)".utf8))
            }
            #expect(error?.description.contains(fault) == true, "\(line)")
        }
    }
}
