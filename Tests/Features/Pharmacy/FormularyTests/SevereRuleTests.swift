@testable import Formulary
import LedgerCore
import Testing

/// Examples of the starter set's severe rules, so that an edit cannot drop one unnoticed.
/// Like the rules, the examples are model-written.
struct SevereRuleTests {
    private static let interactions = """
        apixaban naproxen, warfarin fluconazole, rifampicin rivaroxaban, phenytoin levonorgestrel,
        rifampicin tacrolimus, apixaban itraconazole, ramipril losartan, enalapril sacubitril,
        spironolactone trimethoprim, bisoprolol verapamil, propranolol salbutamol,
        digoxin amiodarone, nitroglycerin sildenafil, atorvastatin clarithromycin,
        simvastatin erythromycin, rosuvastatin gemfibrozil, diltiazem colchicine,
        ketoconazole oxycodone, colchicine ciclosporin, sotalol azithromycin,
        methotrexate trimethoprim, methotrexate ibuprofen, azathioprine allopurinol,
        lithium furosemide, linezolid sertraline, phenelzine morphine, venlafaxine tramadol,
        morphine diazepam, metoclopramide haloperidol, valproate meropenem, valproate lamotrigine,
        phenytoin fluoxetine, ciprofloxacin tizanidine, theophylline erythromycin,
        gentamicin furosemide, itraconazole haloperidol, verapamil clarithromycin
        """
    private static let crossReactions = """
        amoxicillin cefalexin, flucloxacillin ceftriaxone, sulfamethoxazole celecoxib,
        aspirin sulfasalazine, ramipril sacubitril, carbamazepine phenytoin
        """

    @Test(arguments: [SafetyAlert.Kind.interaction, .allergy])
    func severeRulesAlertInBothDirections(kind: SafetyAlert.Kind) throws {
        let knowledge = try DrugKnowledge.starter()
        let isAllergy = kind == .allergy
        var random = SystemRandomNumberGenerator()
        for row in (isAllergy ? Self.crossReactions : Self.interactions).split(separator: ",") {
            let names = row.split(whereSeparator: \.isWhitespace).map(String.init)
            for (known, new) in zip(names, names.reversed()) {
                let entry = MedicationProfile.Entry(
                    item: .init(text: known), memberName: "", record: Identifier(using: &random))
                let patient = MedicationProfile(
                    nowMs: 0, allergies: isAllergy ? [entry] : [],
                    medicines: isAllergy ? [] : [entry])
                let report = SafetyCheck(knowledge: knowledge, patient: patient).report(
                    medicine: .init(text: new))
                #expect(
                    report.alerts.contains { $0.kind == kind && $0.severity == .severe },
                    "\(new) after \(known)")
            }
        }

    }
}
