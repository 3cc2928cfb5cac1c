/// The result that OBR-26 and OBR-29 point to. Its children keep this as an identifier, since it
/// may arrive after them.
package struct ParentKey: Hashable, Sendable {
    package let order: String
    package let code: String
    package let subID: String

    private static let system = "urn:cairn:hl7v2:parent"

    package init(order: String, code: String, subID: String) {
        self.order = order
        self.code = code
        self.subID = subID
    }

    /// The one that an Observation has.
    package init?(in result: FHIRValue) {
        let parts = result.identifiers(in: Self.system).first?
            .split(separator: "~", omittingEmptySubsequences: false).map(String.init)
        guard let parts, parts.count == 3 else { return nil }
        self.init(order: parts[0], code: parts[1], subID: parts[2])
    }

    package var text: String { "\(order)~\(code)~\(subID)" }
    package var identifier: FHIRValue { FHIRValue(texts: ["system": Self.system, "value": text]) }
}

/// What an Observation is in a culture.
extension FHIRValue {
    private static let notePrefix = "Parent result: "
    /// Characters of a parent result that each of its children repeats.
    private static let parentNameMax = 200
    private static let susceptibilities: Set = [
        "S", "I", "R", "MS", "NS", "SDD", "VS", "SYN-R", "SYN-S", "SUSCEPTIBLE", "SENSITIVE",
        "INTERMEDIATE", "RESISTANT",
    ]

    /// Its value, if that is a code or a text.
    package var finding: String? {
        self["valueCodeableConcept"]?.words ?? self["valueString"]?.text
    }

    /// OBX-4 as it was received; `nil` if the result did not come under an OBR.
    package var subID: String? {
        Reading(keys: identifiers(in: Draft.keySystem), amends: false)?.series
            .split(separator: "/", omittingEmptySubsequences: false).last.map(String.init)
    }

    /// What the sub-IDs of one isolate share: `1` of `1.2`, or the group of version 2.8's `^1^2`.
    package var isolate: String { String(subID?.split { ".^&".contains($0) }.first ?? "") }

    package var isSusceptibility: Bool {
        (all("interpretation.coding.code").map(\.text) + [finding]).contains {
            Self.susceptibilities.contains($0?.uppercased() ?? "")
        } || isNamed(["mic", "susceptibility"])
    }

    /// Whether its value names an organism.
    package func isOrganism(_ tables: MappingTables) -> Bool {
        guard finding != nil, !isSusceptibility else { return false }
        return all("code.coding.code").contains {
            tables.target($0.text ?? "", in: "organism-test") != nil
        }
            || isNamed(["identified", "isolate", "microorganism", "organism", "culture"])
                && !isNamed(["comment", "count", "growth", "quantity", "source", "stain", "status"])
    }

    private func isNamed(_ words: Set<Substring>) -> Bool {
        self["code"]?.words?.lowercased().split { !$0.isLetter }.contains(where: words.contains)
            == true
    }

    /// Names its parent result, and says so in a note, which every reader shows.
    package mutating func tie(to parent: FHIRValue?, named name: String?) {
        let name = name.map { String($0.prefix(Self.parentNameMax)) }
        var source = FHIRValue(texts: ["display": name, "type": "Observation"])
        source["reference"] = parent
        if parent != nil || name != nil { self["derivedFrom"] = .list([source]) }
        guard let name else { return }
        let others = all("note").filter { $0["text"]?.text?.hasPrefix(Self.notePrefix) != true }
        self["note"] = .list([FHIRValue(texts: ["text": Self.notePrefix + name])] + others)
    }
}
