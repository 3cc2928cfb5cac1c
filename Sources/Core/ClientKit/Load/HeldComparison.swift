import FHIR

/// Compares a resource of a file with the one that a server holds under its id.
///
/// The order of members does not count, numbers are equal digit for digit, and what the server sets
/// itself is passed over: `id`, `meta.versionId` and `meta.lastUpdated`. So are the tags of a load.
struct HeldComparison {
    /// A conditional reference in the file, and the server's resolved reference.
    struct Conditional: Hashable {
        /// `Type?query`.
        let query: String
        let held: String
    }

    private(set) var isEqual = true
    /// References that differ only by resolution. A search must confirm that each still matches.
    private(set) var conditional: Set<Conditional> = []

    init(sent: JSONView, held: JSONView) {
        var own = HeldComparison.members(sent)
        var other = HeldComparison.members(held)
        own["id"] = nil
        other["id"] = nil
        isEqual = sameMeta(own.removeValue(forKey: "meta"), other.removeValue(forKey: "meta"))
        if isEqual { isEqual = same(own, other) }
    }

    private static func members(_ object: JSONView) -> [String: JSONView] {
        // A document with the same key twice does not parse.
        Dictionary(
            object.members.map { ($0.key.string ?? "", $0.value) },
            uniquingKeysWith: { first, _ in first })
    }

    private mutating func sameMeta(_ sent: JSONView?, _ held: JSONView?) -> Bool {
        var own = sent.map(HeldComparison.members) ?? [:]
        var other = held.map(HeldComparison.members) ?? [:]
        for name in ["versionId", "lastUpdated", "tag"] {
            own[name] = nil
            other[name] = nil
        }
        let tags = [sent, held].map(SourceVersion.otherTags)
        guard tags[0].count == tags[1].count else { return false }
        for (left, right) in zip(tags[0], tags[1]) where !same(left, right, name: "tag") {
            return false
        }
        return same(own, other)
    }

    private mutating func same(_ sent: [String: JSONView], _ held: [String: JSONView]) -> Bool {
        guard sent.count == held.count else { return false }
        for (name, value) in sent {
            guard let other = held[name], same(value, other, name: name) else { return false }
        }
        return true
    }

    private mutating func same(_ sent: JSONView, _ held: JSONView, name: String) -> Bool {
        guard sent.kind == held.kind else { return false }
        switch sent.kind {
        case .object: return same(HeldComparison.members(sent), HeldComparison.members(held))
        case .array:
            let own = Array(sent.elements)
            let other = Array(held.elements)
            guard own.count == other.count else { return false }
            for (left, right) in zip(own, other)
            where !same(left, right, name: name) { return false }
            return true
        case .string:
            return sent.utf8 == held.utf8 || isResolved(sent, held, name: name)
        case .number, .boolean, .null: return sent.rawBytes == held.rawBytes
        }
    }

    /// Whether the server may have put `held` in place of a conditional reference.
    private mutating func isResolved(_ sent: JSONView, _ held: JSONView, name: String) -> Bool {
        guard name == "reference", let query = sent.string, let text = held.string,
            case .conditional = ReferenceTarget(query)
        else { return false }
        conditional.insert(Conditional(query: query, held: text))
        return true
    }
}
