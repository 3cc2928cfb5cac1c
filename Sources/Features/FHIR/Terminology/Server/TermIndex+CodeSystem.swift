import CairnKit

extension TermIndex {
    /// Concepts that one request may load below a code.
    private static let descendantsMax = 20_000

    /// All that the operations need to know about some codes: these, their children and their
    /// ancestors, and everything below `roots`.
    func excerpt(around codes: [String], below roots: [String]) throws -> CodeSystem {
        // A product is not a kind of its ingredient.
        let isHierarchy = system != .rxNorm
        var entries = try (codes + roots).flatMap(ancestors)
        for code in codes where isHierarchy { entries += try children(of: code) }
        for root in roots where isHierarchy {
            guard let below = try descendants(of: root, atMost: Self.descendantsMax) else {
                throw NodeError.terminology(
                    .tooCostly, "\(root) has more than \(Self.descendantsMax) descendants")
            }
            entries += try below.compactMap(entry)
        }
        var seen = Set<String>()
        let concepts = entries.filter { seen.insert($0.code).inserted }.map { entry in
            let links = entry.parents.map {
                JSONObject(["code": isHierarchy ? "parent" : "ingredient", "valueCode": $0])
            }
            return JSONObject([
                "code": entry.code, "display": entry.display,
                "designation": entry.names.dropFirst().map { JSONObject(["value": $0]) },
                "property": links + [
                    JSONObject(["code": "inactive", "valueBoolean": !entry.isActive])
                ],
            ])
        }
        let resource = JSONObject([
            "url": system.rawValue, "version": summary.version, "name": system.title,
            "content": "complete", "concept": concepts,
        ])
        return CodeSystem(try resource.parsed())
    }
}
