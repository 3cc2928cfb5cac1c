import CairnKit

/// The XHTML of a summary's sections, for readers who see nothing else of a document.
enum SummaryNarrative {
    static func paragraph(_ text: String) -> JSONObject { narrative("<p>\(escaped(text))</p>") }

    /// One row of a table.
    struct Item {
        let resource: JSONView
        /// The member that keeps it; `nil` if all items are this member's.
        let source: String?
        /// Whether another item contradicts it.
        let isDisputed: Bool
        /// Whether it is a current medicine that a clinician has reported as stopped.
        let isReportedStopped: Bool
        /// A susceptibility's organism, where other records of the document name it.
        let organism: String?
        /// Its `StoredVersion.gap`.
        var gap: String?
        /// A medicine's directions at the document's time; without them, all its steps are shown.
        var dosage: String?
    }

    /// Name, details, status, date and source.
    ///
    /// - Parameter resolve: gives the resource of the document that a reference names.
    static func cells(of item: Item, resolve: (String) -> JSONView?) -> [String] {
        let resource = item.resource
        var status = ["clinicalStatus", "verificationStatus", "status"].compactMap {
            let code = Language.current == .english ? nil : resource.codes($0).first
            return (code ?? words(resource[$0])).map(translatedTerm)
        }
        if resource.resourceType == "MedicationDispense" {
            status = [localized("dispensed instead of the medicine above")]
        }
        if item.isReportedStopped { status.append(translatedTerm("reported stopped")) }
        if item.isDisputed { status.append(localized("conflicts with another statement")) }
        return [
            name(of: resource, resolve) ?? resource.resourceType ?? "",
            Local.joined(details(of: item), separator: "; "), Local.joined(status),
            resource.clinicalDate.map { Local.date($0.text) } ?? "", item.source ?? "",
        ]
    }

    /// - Parameter notes: sentences below the table.
    static func table(_ rows: [[String]], hasSources: Bool, notes: [String]) -> JSONObject {
        var html = "<table><tr><th>Item</th><th>Details</th><th>Status</th><th>Date</th>"
        html += hasSources ? "<th>Source</th></tr>" : "</tr>"
        for row in rows {
            let cells = row.dropLast(hasSources ? 0 : 1)
            html += "<tr>" + cells.map { "<td>\(escaped($0))</td>" }.joined() + "</tr>"
        }
        return narrative(html + "</table>" + notes.map { "<p>\(escaped($0))</p>" }.joined())
    }

    private static func narrative(_ html: String) -> JSONObject {
        JSONObject([
            "status": "generated",
            "div": #"<div xmlns="http://www.w3.org/1999/xhtml">\#(html)</div>"#,
        ])
    }

    private static func name(of resource: JSONView, _ resolve: (String) -> JSONView?) -> String? {
        if let own = ownName(of: resource) { return own }
        guard let link = resource.reference("medicationReference") ?? resource.reference("device")
        else { return nil }
        return (resource.contained(link) ?? link.literal.flatMap(resolve)).flatMap(ownName)
            ?? link.display
    }

    private static func ownName(of resource: JSONView) -> String? {
        let elements = [
            "code", "medicationCodeableConcept", "vaccineCode", "type", "title", "deviceName",
        ]
        let names = elements.compactMap {
            Reading(resource: resource).name(of: resource[$0]) ?? words(resource.items($0).first)
        }
        let isPlan = resource.resourceType == "CarePlan"
        return names.first ?? (isPlan ? words(resource.items("category").last) : nil)
    }

    private static func details(of item: Item) -> [String] {
        let resource = item.resource
        var parts = [words(resource.choiceValue?.value), words(resource["conclusion"])]
        parts += resource.items("conclusionCode").map { words($0) }
        for component in resource.items("component") {
            let value = words(component.choiceValue?.value)
            parts.append(value.map { "\(words(component["code"]) ?? ""): \($0)" })
        }
        parts += resource.items("interpretation").map { words($0).map(translatedTerm) }
        parts.append(item.organism ?? Reading(resource: resource).parentResult)
        parts.append(
            words(resource["criticality"]).map { localized("criticality \(translatedTerm($0))") })
        parts += resource.items("reaction").flatMap { $0.items("manifestation") }.map(words)
        parts += [item.dosage ?? DosageText.shown(resource), item.gap]
        return parts.compactMap { $0 }
    }

    /// A primitive, a CodeableConcept, a Quantity or a device's name as text.
    private static func words(_ value: JSONView?) -> String? {
        guard let value else { return nil }
        if let text = value.scalarText ?? (value["text"] ?? value["name"])?.string { return text }
        if let quantity = QuantityView(value)?.displayText { return quantity }
        let codings = CodeableConceptView(value)?.codings ?? []
        return (codings.compactMap(\.display) + codings.compactMap(\.code)).first
    }

    private static func escaped(_ text: String) -> String {
        var html = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "&": html += "&amp;"
            case "<": html += "&lt;"
            case ">": html += "&gt;"
            // XML has no way to write most of these.
            case "\0"..."\u{1f}", "\u{fffe}", "\u{ffff}": html += " "
            default: html.unicodeScalars.append(scalar)
            }
        }
        return html
    }
}
