import CairnKit

extension HTML {
    /// Results: a table of the values, then narrative findings and conclusions.
    ///
    /// - Parameter label: the catalogue's.
    mutating func parts(_ parts: [ResultPart], label: String) {
        let isNarrative = { (part: ResultPart) in
            part.isReport || part.resource["code"]?.hasCode([ResultEntry.findingsCode]) == true
        }
        let values = parts.filter { !isNarrative($0) }
        if !values.isEmpty {
            element("table", [("class", "values")]) { html in
                let columns = [localized("Test"), localized("Value"), localized("Reference")]
                html.element("thead") { html in
                    html.element("tr") { for name in columns { $0.element("th", name) } }
                }
                html.element("tbody") { html in
                    for value in values { html.row(value) }
                }
            }
        }
        let labels = values.compactMap {
            $0.interpretation.isFromCatalogue
                ? label : Catalogue.source(of: $0.resource).map(Catalogue.label)
        }
        for label in Set(labels).sorted() { paragraph(translated(label), style: "quiet") }
        let texts = parts.filter(isNarrative)
        for part in texts.filter({ !$0.isReport }) + texts.filter(\.isReport) {
            let text = part.isReport ? part.resource["conclusion"]?.filled : part.finding
            guard text != nil || part.isWithdrawn else { continue }
            element("h3") { html in
                html.text((part.isReport ? localized("Conclusion") : localized("Findings")) + " ")
                html.revision(part)
            }
            if let text { paragraph(text, style: "typed") }
        }
    }

    mutating func criticalAlert(_ advice: String?) {
        element("p", [("class", "alert order-alert"), ("id", "critical")]) { html in
            html.element("strong", localized("Critical result, not yet acknowledged."))
            if let advice { html.text(" " + advice) }
        }
    }

    private mutating func row(_ value: ResultPart) {
        let flag = value.isWithdrawn || value.flag == .normal ? nil : value.flag
        let style =
            value.isWithdrawn
            ? "withdrawn" : value.isCritical ? "flagged critical" : flag == nil ? "" : "flagged"
        element("tr", [("class", style)]) { html in
            html.element("th", [("scope", "row")], value.title)
            html.element("td") { html in
                html.element("span", [("class", "value")], value.finding ?? localized("No value"))
                html.text(" ")
                if let flag {
                    let badge = flag.isCritical ? "badge urgent" : "badge"
                    html.element("span", [("class", badge)], translated(value.interpretation.word))
                } else if value.flag == nil, value.interpretation.word != Interpretation().word {
                    html.element(
                        "span", [("class", "badge")], translated(value.interpretation.word))
                }
                html.revision(value)
            }
            html.element("td", [("class", "quiet figures")], value.range ?? localized("No range"))
        }
    }

    /// Marks what was changed or withdrawn after it was reported.
    private mutating func revision(_ part: ResultPart) {
        guard part.isWithdrawn || ResultPart.revisedStatuses.contains(part.status) else { return }
        element("span", [("class", "badge urgent")], Order.words(status: part.status))
    }
}

extension Order {
    /// A status such as `on-hold` as "On hold".
    static func words(status: String) -> String {
        let words = translatedTerm(
            status == "revoked" ? "cancelled" : status.replacing("-", with: " "))
        return words.prefix(1).uppercased() + words.dropFirst()
    }
}
