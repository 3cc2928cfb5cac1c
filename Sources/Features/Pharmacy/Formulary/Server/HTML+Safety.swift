package import CairnKit

extension HTML {
    /// The alerts, what was not checked, and whose formulary it is.
    package mutating func safetyReport(_ report: SafetyReport) {
        safetyReport(report) { translated($0.text) }
    }

    /// The same, with the caller's words for each alert.
    package mutating func safetyReport(_ report: SafetyReport, words: (SafetyAlert) -> String) {
        styleSheet("safety.css")
        element("section", [("class", "safety"), ("aria-label", localized("Safety check"))]) {
            html in
            for alert in report.alerts {
                let role = alert.severity == .severe ? "alert" : "note"
                html.element("p", [("class", "alert \(alert.severity.rawValue)"), ("role", role)]) {
                    $0.element("strong", translatedTerm(alert.severity.label) + ". ")
                    $0.text(words(alert))
                    if let source = alert.source {
                        $0.element("small", [("lang", "en")], " (\(source))")
                    }
                }
            }
            if !report.notChecked.isEmpty {
                html.element("div", [("class", "alert unchecked")]) { html in
                    html.element("strong", localized("Not checked"))
                    html.element("ul") { html in
                        for gap in report.notChecked { html.element("li", translated(gap)) }
                    }
                }
            }
            html.element("p", translated(report.summary))
            if let note = report.note { html.element("p", translated(note)) }
            html.paragraph(
                localized(
                    "Formulary: \(translatedTerm(report.source)). \(translated(report.scope))"),
                style: "quiet")
        }
    }
}
