import ClinicalModel
import FHIRPath
import Localization
import Testing

@testable import ConsoleKit

@Suite struct FormFieldTests {
    @Test(arguments: [
        ("36.6", "36.6"), ("36,60", "36.60"), ("007", "7"), ("0", "0"), (",5", "0.5"),
        ("-0,125", "-0.125"), ("1,250", nil), ("1e3", nil), ("nan", nil), ("-", nil), ("1.", nil),
        ("٣", nil),
    ])
    func aDecimalKeepsItsPrecisionOrIsRefused(typed: String, json: String?) {
        #expect(ExactDecimal(typed: typed)?.description == json)
    }

    @Test(arguments: [
        ("50.000", "50000 or 50."), ("1,250", "1250 or 1.250."), ("1.250", nil), ("0.000", nil),
    ])
    func anEnglishFormAsksAboutThousands(typed: String, choice: String?) {
        let problem = Field("dose", "", .number(0...100_000)).problem(with: [typed])
        #expect(problem?.split(separator: "Enter ").last.map(String.init) == choice)
    }

    @Test func aSpanishDoseGainsNoZeroAndIsNeverGuessed() {
        Language.$current.withValue(.spanish) {
            let field = Field("dose", "", .number(0...10_000))
            let prefilled = DecimalText.editable("3.125")
            #expect(prefilled == "3.125 (decimal)")
            for typed in [prefilled, "3,125 Decimal"] {
                #expect(field.problem(with: [typed]) == nil)
                #expect(ExactDecimal(typed: typed)?.description == "3.125")
            }
            for typed in ["3.125", "3,125", "1.000 (decimal)", "1,250 decimal", "decimal"] {
                #expect(field.problem(with: [typed]) != nil, "\(typed)")
            }
        }
    }

    @Test(arguments: [
        (Field.Kind.date, "2024-02-29", "2023-02-29"),
        (.dateTime, "2024-03-03T14:02:00+01:00", "2024-03-03T14:02"),
        (.url, "https://meet.example/a?b=c", "javascript:alert(1)"),
        (.integer(3...15), "15", "16"), (.number(30...45), "45,0", "45.1"),
        (.select([("a", "A")]), "a", "b"), (.text, "<b>", "a\nb"), (.lines, "a\nb", "a\u{0}"),
        (.text, "a", String(repeating: "a", count: 501)),
    ])
    func aFieldTakesOnlyItsKind(kind: Field.Kind, good: String, bad: String) {
        let field = Field("name", "Label", kind, isRequired: true)
        #expect(field.problem(with: [good]) == nil)
        for values in [[bad], [], [good, good]] { #expect(field.problem(with: values) != nil) }
    }
}
