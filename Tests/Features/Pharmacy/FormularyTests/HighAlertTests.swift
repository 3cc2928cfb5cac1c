import FHIR
import LedgerCore
import Testing

@testable import Formulary

/// ISMP's high-alert medicines, the NHS's never events, and their everyday counterparts. Like the
/// rules, the examples are model-written.
struct HighAlertTests {
    private func severeAlerts(_ medicine: String, _ dose: String, taking: [String] = []) throws
        -> [SafetyAlert]
    {
        var random = SystemRandomNumberGenerator()
        let record = Identifier(using: &random)
        let entries = taking.map { text in
            let parts = DrugKnowledge.split(text, at: ":")
            return MedicationProfile.Entry(
                item: .init(text: parts[0], dose: parts[1]), memberName: "Clinic", record: record)
        }
        let patient = MedicationProfile(
            nowMs: 0, medicines: entries, ageMonths: 600, weight: (70, 0, record))
        return SafetyCheck(knowledge: try .starter(), patient: patient)
            .report(medicine: .init(text: medicine, dose: dose)).alerts
            .filter { $0.severity == .severe }
    }

    /// The medicine, a usual dose, a dangerous one, and words of its alert.
    private static let doses = """
        heparin | 5000 units iv bolus | 250,000 units iv | above the limit
        heparin | 18 units/kg/h iv | 180 units/kg/h iv | above the limit
        insulin | 20 units sc at night | 500 units | above the limit
        insulin aspart | 6 units sc tds | 6U sc tds | in full
        midazolam | 2 mg iv stat | 50 mg | above the limit
        midazolam 5 mg/mL | 10 mg im stat | 2 mg iv stat | in each mL
        noradrenaline | 0.1 mcg/kg/min iv | 0.1 mg/kg/min iv | above the limit
        metoprolol | 5 mg iv stat | 50 mg iv stat | above the limit
        propofol | 140 mg iv stat | 1400 mg iv stat | above the limit
        amiodarone | 300 mg iv over 1 hour | 3 g iv over 1 hour | above the limit
        alteplase | 63 mg iv once | 630 mg iv once | above the limit
        cisplatin | 130 mg iv once | 1300 mg iv once | above the limit
        milrinone | 0.5 mcg/kg/min iv | 5 mcg/kg/min iv | above the limit
        rocuronium | 50 mg iv stat | 500 mg iv stat | above the limit
        magnesium sulfate | 4 g iv over 10 minutes | 40 g iv over 10 minutes | above the limit
        oxytocin | 10 units im stat | 100 units im stat | above the limit
        morphine | 0.2 mg intrathecally once | 5 mg intrathecally once | above the limit
        morphine | 10 mg po bd | 60 mg po bd | No earlier treatment
        fentanyl patch | 12 mcg/h every 72 hours | 100 µg/h every 72 hours | No earlier treatment
        potassium chloride | 40 mmol in 1000 mL iv over 8 hours | 20 mmol iv | must be diluted
        potassium chloride | 10 mmol/h iv infusion | 20 mmol iv push | Fatal route
        vincristine | 2 mg iv once | 2 mg intrathecally | Fatal route
        potassium chloride | 20 mmol iv over 2 hours | 20 mmol IV over 2 minutes | Fatal route
        potassium chloride | 10 mmol iv infusion, never as a bolus | 40 mmol iv over 15 minutes | an hour
        vincristine | 2 mg IV once. Not for intrathecal use | 2 mg IT once | Fatal route
        vinorelbine | 30 mg iv. Fatal if given intrathecally | 30 mg via lumbar puncture | Fatal route
        vinblastine | 10 mg iv once | 10 mg via reservoir | state how
        amiodarone | 900 mg IV over 23 hours once | 9 g IV over 23 hours once | above the limit
        diazepam 2 mg tablet | 2 mg tds for muscle spasm | 2 mg into a muscle | Fatal route
        apixaban 5 mg tablet | 5 mg bd for deep vein thrombosis | 5 mg bd for stage IV cancer | Route
        sevoflurane | 2% inhaled | 20 mL iv | Fatal route
        enteral feed | 500 mL po daily | 500 mL iv daily | Fatal route
        parenteral nutrition | 2000 mL iv daily | 2000 mL sc daily | Route
        hypertonic saline | 150 mL iv once | 150 mL im once | Route
        cardioplegic solution | 1000 mL once | 1000 mL iv once | Route
        peritoneal dialysis solution | 2000 mL qds | 2000 mL iv qds | Route
        bupivacaine | 10 mg epidural | 50 mg iv | Fatal route
        phenytoin 100 mg capsule | 100 mg po tds | 100 mg iv tds | Fatal route
        """

    @Test(arguments: SafetyCheckTests.rows(doses))
    func onlyTheDangerousDoseInterrupts(_ row: [String]) throws {
        #expect(try severeAlerts(row[0], row[1]) == [])
        let alerts = try severeAlerts(row[0], row[2])
        #expect(alerts.contains { $0.text.contains(row[3]) }, "\(alerts)")
        #expect(alerts.contains(where: \.isFatal) == (row[3] == "Fatal route"))
    }

    @Test(arguments: SafetyCheckTests.rows(doses))
    func theRoutesAloneFindWhatTheWholeCheckCallsFatal(_ row: [String]) throws {
        let check = SafetyCheck(knowledge: try .starter(), patient: MedicationProfile(nowMs: 0))
        let medicines = [
            ProposedMedicine(text: row[0], dose: row[1]),
            ProposedMedicine(text: row[0], dose: row[2]),
            ProposedMedicine(text: "\(row[0]) \(row[2])"),
        ]
        for medicine in medicines {
            let isFatal = check.report(medicine: medicine).alerts.contains(where: \.isFatal)
            #expect(check.hasFatalRoute(medicine) == isFatal)
        }
    }

    @Test(arguments: [("", true), (#""sequence":NUMBER,"#, false)])
    func dosagesAddUpUnlessOneFollowsTheOther(sequence: String, interrupts: Bool) throws {
        let steps = ["oral", "iv"].enumerated().map { place, route in
            "{" + sequence.replacing("NUMBER", with: "\(place)") + #""text":"1 g \#(route) qds"}"#
        }
        let order =
            #"{"medicationCodeableConcept":{"text":"Paracetamol"},"#
            + #""dosageInstruction":[\#(steps.joined(separator: ","))]}"#
        let medicine = ProposedMedicine(resource: try JSONDocument(parsing: Array(order.utf8)).root)
        let check = SafetyCheck(knowledge: try .starter(), patient: MedicationProfile(nowMs: 0))
        #expect(check.report(medicine: medicine).interrupts == interrupts)
    }

    /// What she takes, the new order, and whether that interrupts.
    private static let pairs = """
        morphine modified release: 30 mg po bd | morphine | 10 mg po q4h prn | no
        morphine modified release: 30 mg po bd | Oramorph | 30 mg po bd | yes
        morphine: 60 mg po bd | fentanyl 50 mcg/h patch | 1 patch every 72 hours | no
        morphine: 10 mg po bd | fentanyl 100 mcg/h patch | 1 patch every 72 hours | yes
        oxycodone: 20 mg po bd | fentanyl 25 mcg/h patch | 1 patch every 72 hours | no
        oxycodone: 20 mg po bd | fentanyl 100 mcg/h patch | 1 patch every 72 hours | yes
        fentanyl 12 mcg/h patch: 1 patch every 72 hours | oxycodone | 40 mg po bd | yes
        fentanyl 75 mcg/h patch: 1 patch every 72 hours | oxycodone | 40 mg po bd | no
        codeine: 30 mg po qds | fentanyl 100 mcg/h patch | 1 patch every 72 hours | yes
        oxycodone: 5 mg po q6h prn | fentanyl 100 mcg/h patch | 1 patch every 72 hours | yes
        heparin: 5000 units IV bolus once | heparin | 1200 units/hour IV infusion | no
        lithium carbonate: 400 mg at night | lithium carbonate | 200 mg at night | no
        enoxaparin: 70 mg sc bd | warfarin | 5 mg daily | no
        enoxaparin: 70 mg sc bd | apixaban | 5 mg bd | yes
        enoxaparin: 70 mg sc bd | dalteparin | 5000 units sc daily | yes
        warfarin 3 mg tablet: 1 tablet daily | warfarin 1 mg tablet | 1 tablet daily | no
        warfarin 3 mg tablet: 1 tablet daily | warfarin 3 mg tablet | 1 tablet daily | yes
        warfarin 5 mg tablet: 3 tablets daily | warfarin 3 mg tablet | 1 tablet daily | yes
        warfarin: 5 mg daily | ciprofloxacin 0.3% eye drops | 1 drop qds | no
        warfarin: 5 mg daily | ciprofloxacin | 500 mg bd | yes
        simvastatin: 40 mg nocte | ketoconazole 2% shampoo | apply twice a week | no
        simvastatin: 40 mg nocte | ketoconazole | 200 mg daily | yes
        """

    @Test(arguments: SafetyCheckTests.rows(pairs))
    func intendedCombinationsDoNotInterrupt(_ row: [String]) throws {
        let alerts = try severeAlerts(row[1], row[2], taking: [row[0]])
        #expect(alerts.isEmpty == (row[3] == "no"), "\(alerts)")
    }
}
