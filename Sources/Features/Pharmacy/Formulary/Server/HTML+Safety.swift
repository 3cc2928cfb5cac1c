package import ConsoleKit

extension HTML {
    /// The alerts, what was not checked, and whose formulary it is.
    package mutating func safetyReport(_ report: SafetyReport) {
        styleSheet("safety.css")
        element("section", [("class", "safety"), ("aria-label", "Safety check")]) { html in
            for alert in report.alerts {
                let role = alert.severity == .severe ? "alert" : "note"
                html.element("p", [("class", "alert \(alert.severity.rawValue)"), ("role", role)]) {
                    $0.element("strong", alert.severity.label + ". ")
                    $0.text(alert.text)
                }
            }
            if !report.notChecked.isEmpty {
                html.element("div", [("class", "alert unchecked")]) { html in
                    html.element("strong", "Not checked")
                    html.element("ul") { html in
                        for gap in report.notChecked { html.element("li", gap) }
                    }
                }
            }
            html.element("p", report.summary)
            html.paragraph("Formulary: \(report.source). \(report.scope)", style: "quiet")
        }
    }
}
