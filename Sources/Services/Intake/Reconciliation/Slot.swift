package import FHIR

/// The unit in which a newer statement replaces an older one: an element, a member of a period or
/// a backbone element, or the extensions with one URL.
struct Slot {
    /// The same for all types of a choice, such as `value` or `period.end`.
    let key: String
    private let element: String
    private var member: String?
    /// `nil` removes it.
    var value: JSONValue?

    private static let unslotted: Set = ["id", "meta", "resourceType"]
    /// Type suffixes that reveal a choice element: each allows one of these beside any other type.
    private static let choices = [
        "String", "DateTime", "Boolean", "Reference", "CodeableConcept", "Period", "Integer",
    ]

    /// The slots of a resource, in which `null` asks for removal, as does an extension with
    /// nothing but its URL.
    static func all(of resource: JSONValue, _ layout: TypeLayout?) -> [Slot] {
        resource.pairs.filter { !unslotted.contains($0.name) }.flatMap { name, value -> [Slot] in
            if name == "extension" {
                return Dictionary(grouping: value.items) { $0["url"]?.string ?? "" }
                    .sorted { $0.key < $1.key }
                    .map { url, items in
                        let filled = items.filter { $0.pairs.count > 1 }
                        return Slot(
                            key: url, element: name, member: url,
                            value: filled.isEmpty ? nil : .array(filled))
                    }
            }
            let element = layout?.element(named: name)
            let key = key(of: name, element, layout)
            guard let element, key == name, !element.isList, value != .null,
                element.type.name == "Period" || element.type.name.contains(".")
            else { return [Slot(key: key, element: name, value: withoutNulls(value))] }
            return value.pairs.map {
                Slot(key: "\(name).\($0)", element: name, member: $0, value: withoutNulls($1))
            }
        }
    }

    private static func key(of name: String, _ element: TypeLayout.Element?, _ layout: TypeLayout?)
        -> String
    {
        guard let element, !element.isList, name.utf8.count > element.type.name.utf8.count,
            name.utf8.contains(where: { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) })
        else { return name }
        let base = String(name.dropLast(element.type.name.count))
        let isChoice = choices.contains {
            base + $0 != name && layout?.element(named: base + $0)?.position == element.position
        }
        return isChoice ? base : name
    }

    private static func withoutNulls(_ value: JSONValue) -> JSONValue? {
        guard case .object(let object) = value else { return value == .null ? nil : value }
        return .object(JSONObject(members: object.members.filter { $0.value != .null }))
    }

    /// The slot without a value.
    var emptied: Slot { Slot(key: key, element: element, member: member, value: nil) }

    func write(to resource: inout JSONValue, over old: Slot? = nil) {
        if let old, old.element != element { resource[old.element] = nil }
        guard let member else { return resource[element] = value }
        guard element == "extension" else {
            var group = resource[element] ?? [:]
            group[member] = value
            return resource[element] = group
        }
        var items = resource[element]?.items ?? []
        let place = items.firstIndex { $0["url"]?.string == member }
        items.removeAll { $0["url"]?.string == member }
        items.insert(contentsOf: value?.items ?? [], at: place ?? items.count)
        resource[element] = .array(items)
    }

    /// Whether an input may name only some of its items: identifiers, and a report's results.
    var accumulates: Bool { key == "identifier" || key == "result" }

    /// Its items together with the stored ones. Of two versions of an item, the newer stays.
    func joined(with stored: Slot?, isOlder: Bool) -> Slot {
        func identity(_ item: JSONValue) -> [String?] {
            // A placer and a filler may give an order the same number.
            ["system", "value", "reference"].map { item[$0]?.string }
                + [item["type"]?.firstCode == "FILL" ? "" : nil]
        }
        let lists = [stored?.value?.items ?? [], value?.items ?? []]
        var old = lists[isOlder ? 1 : 0]
        let new = lists[isOlder ? 0 : 1]
        let reassigned = Set(new.compactMap(\.studyNumberKind))
        old.removeAll { $0.studyNumberKind.map(reassigned.contains) == true && !new.contains($0) }
        let known = Set(old.map(identity))
        let replacements = Dictionary(grouping: new, by: identity)
        let items =
            old.map { replacements[identity($0)]?.first ?? $0 }
            + new.filter { !known.contains(identity($0)) }
        // Pages show the first identifier.
        let sorted = items.sorted { $0["use"] != "old" && $1["use"] == "old" }
        return Slot(key: key, element: element, value: .array(sorted))
    }
}

extension JSONValue {
    /// Whether an Identifier is an accession number or a study's UID, which may be reassigned.
    package var studyNumberKind: String? {
        [self["type"]?.firstCode, self["system"]?.string].compactMap { $0 }
            .first { $0 == "ACSN" || $0 == "urn:dicom:uid" }
    }
}
