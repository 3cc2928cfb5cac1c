import CairnKit

/// One concept, as a CodeSystem defines it or a ValueSet lists it.
struct Concept {
    let code: String
    let view: JSONView

    init?(_ view: JSONView) {
        guard let code = view["code"]?.string else { return nil }
        self.code = code
        self.view = view
    }

    /// The concepts below an element that nests them under `name`, depth first.
    static func flattened(_ view: JSONView, by name: String) -> [Concept] {
        view.items(name).flatMap { (Concept($0).map { [$0] } ?? []) + flattened($0, by: name) }
    }

    var designations: [JSONView] { view.items("designation") }

    /// The display and all designations.
    var names: [String] {
        ([view["display"]] + designations.map { $0["value"] }).compactMap { $0?.string }
    }

    /// The designation in a language, such as `de` or `de-CH`; definitions do not count.
    func designation(in language: String?) -> String? {
        guard let language = language?.lowercased() else { return nil }
        let names = designations.filter { $0["use"]?["code"]?.string != "definition" }
        let tags = names.map { $0["language"]?.string?.lowercased() ?? "" }
        let primary = language.prefix { $0 != "-" }
        let index =
            tags.firstIndex(of: language) ?? tags.firstIndex { $0.prefix { $0 != "-" } == primary }
        return index.flatMap { names[$0]["value"]?.string }
    }

    func display(in language: String?) -> String? {
        designation(in: language) ?? view["display"]?.string
    }

    /// The values of a property as text; of a Coding its code.
    func values(of property: String) -> [String] {
        view.items("property").filter { $0["code"]?.string == property }.compactMap {
            $0.choiceValue.flatMap { $0.value.scalarText ?? $0.value["code"]?.string }
        }
    }

    var isAbstract: Bool {
        view["abstract"]?.bool ?? values(of: "notSelectable").contains("true")
    }

    var isDeprecated: Bool { values(of: "status").contains("deprecated") }

    var isInactive: Bool {
        view["inactive"]?.bool
            ?? (values(of: "inactive").contains("true") || values(of: "status").contains("retired"))
    }
}

/// The concepts of a CodeSystem resource and their hierarchy, which nesting and the properties
/// `parent`, `subsumedBy` and `child` define.
struct CodeSystem {
    let resource: JSONView
    let canonical: Canonical
    let concepts: [Concept]
    private let isCaseSensitive: Bool
    private var indices: [String: Int] = [:]
    private(set) var parents: [String: [String]] = [:]
    private(set) var children: [String: [String]] = [:]

    init(_ resource: JSONView) {
        self.resource = resource
        canonical = Canonical(of: resource)
        concepts = Concept.flattened(resource, by: "concept")
        isCaseSensitive = resource["caseSensitive"]?.bool ?? true
        var edges = Set<[String]>()
        for (index, concept) in concepts.enumerated() {
            indices[key(concept.code)] = index
            let nested = concept.view.items("concept").compactMap { $0["code"]?.string }
            let below = (nested + concept.values(of: "child")).map { [concept.code, $0] }
            let above = (concept.values(of: "parent") + concept.values(of: "subsumedBy")).map {
                [$0, concept.code]
            }
            for edge in below + above where edges.insert(edge).inserted {
                children[edge[0], default: []].append(edge[1])
                parents[edge[1], default: []].append(edge[0])
            }
        }
    }

    /// Whether the resource defines concepts at all, and is no mere placeholder or supplement.
    var hasContent: Bool { !["not-present", "supplement"].contains(resource["content"]?.string) }
    var isComplete: Bool { resource["content"]?.string == "complete" }

    subscript(code: String) -> Concept? { indices[key(code)].map { concepts[$0] } }

    private func key(_ code: String) -> String { isCaseSensitive ? code : code.lowercased() }

    /// A code and all that it subsumes.
    func descendants(of code: String) -> Set<String> { closure(code, children) }

    /// A code and all that subsume it.
    func ancestors(of code: String) -> Set<String> { closure(code, parents) }

    private func closure(_ code: String, _ edges: [String: [String]]) -> Set<String> {
        var pending = [self[code]?.code ?? code]
        var reached = Set<String>()
        while let next = pending.popLast() {
            if reached.insert(next).inserted { pending += edges[next] ?? [] }
        }
        return reached
    }

    /// The test that a `compose.include.filter` stands for.
    func predicate(_ filter: JSONView) throws -> (Concept) -> Bool {
        let property = filter["property"]?.string ?? ""
        let operation = filter["op"]?.string ?? ""
        let value = filter["value"]?.string ?? ""
        switch operation {
        case "is-a", "descendent-of", "is-not-a", "generalizes":
            guard ["concept", "code"].contains(property) else { break }
            guard let code = self[value]?.code else {
                throw NodeError.terminology(
                    .codeInvalid, "a filter names \(value), which is no code of \(canonical)")
            }
            var codes = closure(code, operation == "generalizes" ? parents : children)
            if operation == "descendent-of" { codes.remove(code) }
            return { [codes] in codes.contains($0.code) != (operation == "is-not-a") }
        case "=", "in", "not-in":
            guard let values = values(of: property) else { break }
            let wanted = Set(
                operation == "=" ? [value] : value.split(separator: ",").map(String.init))
            return { wanted.isDisjoint(with: values($0)) == (operation == "not-in") }
        case "exists":
            guard let values = values(of: property) else { break }
            return { values($0).isEmpty == (value == "false") }
        default: break
        }
        throw NodeError.terminology(
            .notSupported, "the filter \(property) \(operation) is not supported for \(canonical)")
    }

    /// How to read a property; `nil` where the code system has none of that name.
    private func values(of property: String) -> ((Concept) -> [String])? {
        switch property {
        case "concept", "code": return { [$0.code] }
        case "display": return { $0.display(in: nil).map { [$0] } ?? [] }
        case "parent": return { parents[$0.code] ?? [] }
        case "child": return { children[$0.code] ?? [] }
        default:
            let isKnown =
                resource.items("property").contains { $0["code"]?.string == property }
                || concepts.contains { !$0.values(of: property).isEmpty }
            return isKnown ? { $0.values(of: property) } : nil
        }
    }
}
