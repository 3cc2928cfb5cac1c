import Localization
import RecordStore

/// What has changed since a form's page was written. Thrown, it brings the form back.
struct FormConflict: Error {
    /// The versions that it tells of.
    var versions: [VersionRow] = []
    /// The fields whose new initial values it tells of.
    var fields: [Field] = []
    var differences: [Difference] = []

    /// - Parameter refusal: why the form can no longer be sent, as a sentence.
    func write(_ html: inout HTML, refusal: String? = nil) {
        let attributes: [HTML.Attribute] = [
            ("class", "alert"), ("id", "changed"), ("role", "alert"), ("tabindex", "-1"),
        ]
        html.element("div", attributes) { html in
            html.element("strong", localized("Changed since you opened this page"))
            for difference in differences {
                for sentence in difference.sentences { html.element("p", sentence) }
                guard !difference.details.isEmpty else { continue }
                let rows = difference.details.map { detail -> [Cell] in
                    [.text(detail.label), .text(detail.before), .text(detail.now)]
                }
                html.table(
                    [localized("Detail"), localized("Before"), localized("Now")], rows: rows)
            }
            html.element(
                "p", refusal ?? localized("Not saved. Check the changes, then submit again."))
        }
    }
}
