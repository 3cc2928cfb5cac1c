/// A FHIR HumanName.
package struct HumanNameView: ElementView {
    package let json: JSONView
    package init(json: JSONView) { self.json = json }

    /// The family name.
    package var family: String? { json["family"]?.string }
    /// The given names, in order.
    package var given: [String] { json.strings("given") }
    /// The `text` element.
    package var text: String? { json["text"]?.filled }

    /// The name for display: its text, or else prefixes, given names and family name.
    package var displayText: String? {
        if let text { return text }
        let parts = (json.strings("prefix") + given + [family ?? ""]).filter { !$0.isEmpty }
        return parts.isEmpty ? nil : parts.joined(separator: " ")
    }

    /// `use` values in order of preference, current names first.
    private static let uses = [
        "official", "usual", "", "temp", "nickname", "anonymous", "maiden", "old",
    ]

    /// Lower is preferred. A name whose period has an end comes after all others.
    fileprivate var rank: Int {
        let rank = Self.uses.firstIndex(of: json["use"]?.string ?? "") ?? Self.uses.count
        return json["period"]?["end"] == nil ? rank : rank + Self.uses.count
    }
}

extension JSONView {
    /// The HumanNames in the `name` element, in order.
    package var names: [HumanNameView] { views("name") }

    /// Display text of this HumanName, or of the preferred one of several.
    package var humanName: String? {
        elementsOrSelf.compactMap { HumanNameView($0) }.filter { $0.displayText != nil }
            .min { $0.rank < $1.rank }?.displayText
    }
}
