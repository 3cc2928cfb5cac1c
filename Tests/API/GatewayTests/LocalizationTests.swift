import ClinicalModel
import FHIRPath
import Foundation
import Testing

@testable import ConsoleKit
@testable import Localization

@Suite struct LocalizationTests {
    private func written<Value>(in language: Language, _ body: () -> Value) -> Value {
        Language.$current.withValue(language, operation: body)
    }

    @Test(arguments: ["\n", "\r\n"]) func readsWhatTranslatorsToolsWrite(lineEnd: String) {
        let po = #"""
            #: page.js
            msgid ""
            "Say \"yes\""
            msgstr "Diga "
            "\"sí\"\n\\"
            #, fuzzy
            msgid "Stop"
            msgstr "Siga"

            #, fuzzy
            #~ msgid "Old"
            #~ msgstr "Viejo"

            msgctxt "verb"
            msgid "Order"
            msgstr "Pedir"

            msgid "day"
            msgid_plural "days"
            msgstr[0] "día"
            msgstr[1] ""
            """#
        let catalog = Catalog(po: po.replacing("\n", with: lineEnd))
        #expect(catalog.forms == ["Say \"yes\"": ["Diga \"sí\"\n\\"], "verb\u{4}Order": ["Pedir"]])
        let script = String(decoding: catalog.scriptMessages, as: UTF8.self)
        #expect(script.contains("Diga") && !script.contains("Pedir"))
    }

    @Test(arguments: [
        (0, "لا أعضاء"), (1, "عضو واحد"), (2, "عضوان"), (3, "# أعضاء"), (110, "# أعضاء"),
        (11, "# عضوًا"), (99, "# عضوًا"), (100, "# عضو"), (102, "# عضو"),
    ])
    func arabicHasSixPluralForms(count: Int, expected: String) {
        let text = written(in: .arabic) {
            localized("\(count) member", plural: "\(count) members", count: count)
        }
        #expect(text == expected.replacing("#", with: "\u{2068}\(count)\u{2069}"))
    }

    @Test func valuesAreMovedButNeverReadAsPlaceholdersOrLinks() {
        #expect(written(in: .hindi) { localized("\("{1}") at \("<a>é")") } == "<a>é में {1}")
        #expect(written(in: .spanish) { localized("Unheard of \(5)") } == "Unheard of 5")
        #expect(written(in: .spanish) { inEnglish { localized("Save") } } == "Save")
        let html = HTML.fragment { $0.localizedText("\("<a>") or <a>this</a>.", links: "/x") }
        #expect(html == #"&lt;a&gt; or <a href="/x">this</a>."#)
    }

    @Test(arguments: [
        (Language.english, "3 March 2021, 14:02|March 2021|2021|soon|1234.50"),
        (.spanish, "3 de marzo de 2021, 14:02|marzo de 2021|2021|soon|1234,50"),
        (.hindi, "3 मार्च 2021, 14:02|मार्च 2021|2021|soon|1234.50"),
        (.arabic, "\u{200f}3 مارس 2021، 14:02|مارس 2021|2021|soon|1234.50"),
    ])
    func datesAndNumbersAreLocal(language: Language, expected: String) {
        let parts = written(in: language) {
            ["2021-03-03T14:02:00+01:00", "2021-03", "2021", "soon"].map(Local.date)
                + [Local.number("1234.50")]
        }
        #expect(parts.joined(separator: "|") == expected)
    }

    @Test(arguments: [
        ("٣٦٫٦", "36.6"), ("۳۶", "36"), ("३६.६", "36.6"), ("36,6", "36.6"), ("١٬٢٥٠", nil),
        ("१,२५०", nil), ("1,00,000", nil), ("1.250,5", nil), ("2²", nil), ("½", nil),
    ])
    func aTypedNumberIsRightOrRefused(typed: String, json: String?) {
        let fields = [Field("dose", "Dose", .number(0...1e6)), Field("note", "Note")]
        let values = FormValues(["dose": [typed], "note": [typed]]).withASCIIDigits(in: fields)
        #expect(values.number("dose")?.description == json && values["note"] == typed)
        #expect(values.errors(in: fields).isEmpty == (json != nil))
    }
}
