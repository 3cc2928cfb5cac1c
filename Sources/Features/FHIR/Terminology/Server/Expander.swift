import CairnKit

/// A code of a value set.
struct Member {
    let system: String
    let version: String?
    /// From the code system, or from the value set where the code system is not here.
    let concept: Concept
    /// As the value set lists it, possibly with a display of its own.
    var listed: Concept?

    var key: [String] { [system, concept.code] }
    var names: [String] { (listed?.names ?? []) + concept.names }

    func display(in language: String?) -> String? {
        listed?.designation(in: language) ?? concept.designation(in: language)
            ?? listed?.display(in: nil) ?? concept.display(in: nil)
    }
}

/// Works out the codes of a value set from its `compose`.
final class Expander {
    /// Value sets within value sets; published ones stay below five levels.
    static let depthMax = 16
    /// Concepts looked at for one request, which bounds its time and memory.
    static let stepsMax = 1_000_000

    private let library: TerminologyLibrary
    /// When validating, the code in question: other code systems then need not be here.
    private let sought: Coding?
    /// Whether abstract and deprecated codes are members, too.
    private let listsAll: Bool
    private var steps = 0
    private var expanded: [String: [Member]] = [:]
    /// The code systems that were used.
    private(set) var versions: Set<String> = []
    /// Whether one of them has more codes than its resource lists.
    private(set) var isUnclosed = false

    init(_ library: TerminologyLibrary, seeking sought: Coding? = nil, listsAll: Bool = false) {
        self.library = library
        self.sought = sought
        self.listsAll = listsAll || sought != nil
    }

    /// - Parameters:
    ///   - container: where `#id` is looked for, if the value set is contained itself.
    ///   - path: the references that led here.
    func members(
        of valueSet: JSONView, in container: JSONView? = nil, path: [String] = []
    ) async throws -> [Member] {
        guard let compose = valueSet["compose"] else {
            guard let stored = try storedExpansion(of: valueSet) else {
                throw NodeError.terminology(
                    .notSupported, "the value set has no compose and no complete expansion")
            }
            return stored
        }
        do {
            return try await evaluate(compose, in: container ?? valueSet, path: path)
        } catch let error as NodeError where error.issues.first?.code == .notFound {
            guard let stored = try storedExpansion(of: valueSet) else { throw error }
            return stored
        }
    }

    private func evaluate(
        _ compose: JSONView, in container: JSONView, path: [String]
    ) async throws -> [Member] {
        let inactive = compose["inactive"]?.bool
        var taken = Set<[String]>()
        for rule in compose.items("exclude") {
            taken.formUnion(try await select(rule, in: container, path: path).map(\.key))
        }
        var members: [Member] = []
        for rule in compose.items("include") {
            let isEnumerated = rule["concept"] != nil || rule["valueSet"] != nil
            let isWholeSystem = rule["filter"] == nil
            for member in try await select(rule, in: container, path: path) {
                let concept = member.concept
                if inactive == false, concept.isInactive { continue }
                // HL7's published expansions leave these out. They are still valid codes.
                let isOmitted =
                    concept.isAbstract && isWholeSystem || concept.isDeprecated && inactive != true
                if isOmitted, !isEnumerated, !listsAll { continue }
                if taken.insert(member.key).inserted { members.append(member) }
            }
        }
        return members
    }

    /// The codes that satisfy all parts of an include or exclude.
    private func select(
        _ rule: JSONView, in container: JSONView, path: [String]
    ) async throws -> [Member] {
        var selected: [Member]?
        if let system = rule["system"]?.string {
            guard sought?.system ?? system == system else { return [] }
            let version = rule["version"]?.string
            guard version == nil || sought?.version ?? version == version else { return [] }
            selected = try await select(
                rule, from: Canonical(system, version: version ?? sought?.version))
        }
        for reference in rule.items("valueSet").compactMap(\.string) {
            let nested = try await members(ofNested: reference, in: container, path: path)
            try spend(nested.count + (selected?.count ?? 0) + 1)
            let keys = Set(nested.map(\.key))
            selected = selected?.filter { keys.contains($0.key) } ?? nested
        }
        return selected ?? []
    }

    private func select(_ rule: JSONView, from canonical: Canonical) async throws -> [Member] {
        let listed = rule.items("concept").compactMap(Concept.init)
        let filters = rule.items("filter")
        try spend(listed.count + 1)
        let stored = try await library.codeSystem(canonical)
        let imported = listed.isEmpty ? try await imported(canonical, filters) : nil
        guard let system = imported ?? stored, system.hasContent else {
            guard !listed.isEmpty, filters.isEmpty else {
                throw NodeError.terminology(
                    .notFound, "the value set needs the concepts of CodeSystem \(canonical)")
            }
            return listed.filter { sought?.code ?? $0.code == $0.code }.map {
                Member(system: canonical.url, version: canonical.version, concept: $0)
            }
        }
        versions.insert(system.canonical.description)
        func member(_ concept: Concept, listed: Concept? = nil) -> Member {
            Member(
                system: canonical.url, version: canonical.version, concept: concept, listed: listed)
        }
        var members = listed.compactMap { listed in
            (system[listed.code] ?? (system.isComplete ? nil : listed)).map {
                member($0, listed: listed)
            }
        }
        if listed.isEmpty {
            isUnclosed = isUnclosed || !system.isComplete
            try spend(system.concepts.count)
            members = system.concepts.map { member($0) }
        }
        if let sought {
            let code = system[sought.code]?.code ?? sought.code
            members.removeAll { $0.concept.code != code }
        }
        for filter in filters {
            try spend(system.concepts.count + 1)
            let holds = try system.predicate(filter)
            members.removeAll { !holds($0.concept) }
        }
        return members
    }

    /// As much of an imported terminology as decides the filters; `nil` if that is all of it.
    private func imported(_ canonical: Canonical, _ filters: [JSONView]) async throws -> CodeSystem?
    {
        guard filters.allSatisfy({ ["is-a", "descendent-of"].contains($0["op"]?.string) }) else {
            return nil
        }
        let roots = filters.compactMap { $0["value"]?.string }
        if let sought {
            return try await library.imported(canonical, around: roots + [sought.code])
        }
        return roots.isEmpty ? nil : try await library.imported(canonical, below: roots)
    }

    private func members(
        ofNested reference: String, in container: JSONView, path: [String]
    ) async throws -> [Member] {
        let isContained = reference.hasPrefix("#")
        let name = isContained ? "\(Canonical(of: container))\(reference)" : reference
        if let known = expanded[name] { return known }
        guard !path.contains(name) else {
            throw NodeError.terminology(.processing, "ValueSet \(name) includes itself")
        }
        guard path.count < Expander.depthMax else {
            throw NodeError.terminology(
                .tooCostly, "value sets are nested more than \(Expander.depthMax) levels deep")
        }
        let valueSet: JSONView?
        if isContained {
            valueSet = container.items("contained").first {
                "#\($0["id"]?.string ?? "")" == reference
            }
        } else {
            valueSet = try await library.find("ValueSet", Canonical(reference))
        }
        guard let valueSet else {
            throw NodeError.terminology(.notFound, "the value set needs ValueSet \(reference)")
        }
        let members = try await members(
            of: valueSet, in: isContained ? container : nil, path: path + [name])
        expanded[name] = members
        return members
    }

    /// The expansion that a value set was stored with, unless it may be a part only.
    static func completeExpansion(of valueSet: JSONView) -> [Concept]? {
        guard let expansion = valueSet["expansion"] else { return nil }
        let concepts = Concept.flattened(expansion, by: "contains")
        let marks =
            expansion.items("parameter").compactMap { $0["name"]?.string }
            + expansion.items("extension").compactMap { $0["url"]?.string }
        let total = expansion["total"]?.numberText.flatMap { Int($0) } ?? 0
        return total <= concepts.count && partialMarks.isDisjoint(with: marks) ? concepts : nil
    }

    private func storedExpansion(of valueSet: JSONView) throws -> [Member]? {
        guard let concepts = Expander.completeExpansion(of: valueSet) else { return nil }
        try spend(concepts.count)
        return concepts.compactMap { concept in
            guard let system = concept.view["system"]?.string, sought?.system ?? system == system,
                sought?.code ?? concept.code == concept.code
            else { return nil }
            return Member(
                system: system, version: concept.view["version"]?.string, concept: concept)
        }
    }

    static let unclosedExtension = "http://hl7.org/fhir/StructureDefinition/valueset-unclosed"

    private static let partialMarks: Set<String> = [
        "filter", "limitedExpansion", unclosedExtension,
        "http://hl7.org/fhir/StructureDefinition/valueset-toocostly",
    ]

    private func spend(_ count: Int) throws {
        steps += count
        guard steps <= Expander.stepsMax else {
            throw NodeError.terminology(
                .tooCostly,
                "the value set takes more than \(Expander.stepsMax) concepts to evaluate")
        }
    }
}
