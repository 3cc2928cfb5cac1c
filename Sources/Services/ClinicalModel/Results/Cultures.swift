package import FHIR
package import NodeSupport

/// One organism's group of results within a culture.
package struct Isolate: Hashable, Sendable {
    /// As the laboratory numbers it, such as `2`.
    let number: String
    /// The same for all results of one culture.
    let culture: String

    package init(number: String, culture: String) {
        self.number = number
        self.culture = culture
    }
}

/// An importer that knows the isolate of results which it stored without `derivedFrom`.
package protocol IsolateSource: Sendable {
    /// `nil` for any other Observation.
    func isolate(of result: JSONView) -> Isolate?
}

/// Finds the organism that each susceptibility is about.
package struct Cultures: Sendable {
    /// The interpretation codes that make an Observation a susceptibility.
    package static let susceptibilities: Set<String> = ["S", "I", "R", "NS", "SDD"]

    private let sources: [any IsolateSource]

    package init(_ services: FeatureServices) { sources = services.all((any IsolateSource).self) }

    /// Whether an Observation says how an organism responds to a drug.
    package static func isSusceptibility(_ result: JSONView) -> Bool {
        result["interpretation"]?.hasCode(susceptibilities) == true
    }

    func isolate(of result: JSONView) -> Isolate? {
        sources.lazy.compactMap { $0.isolate(of: result) }.first
    }

    /// By a susceptibility's reference: the organism that it derives from or is a member of, if
    /// that is among the resources. A panel may stand between them.
    package func organisms(among resources: some Sequence<(key: String, value: JSONView)>)
        -> [String: String]
    {
        var parents = [String: String]()
        var findings = [String: String]()
        var tests = [String]()
        var isolates = [String: Isolate]()
        for (reference, resource) in resources {
            findings[reference] =
                resource["valueCodeableConcept"]?.concept ?? resource["valueString"]?.filled
            isolates[reference] = isolate(of: resource)
            if let source = resource.references("derivedFrom").first?.literal {
                parents[reference] = source
            }
            for member in resource.references("hasMember").compactMap(\.literal)
            where parents[member] == nil { parents[member] = reference }
            if Self.isSusceptibility(resource) { tests.append(reference) }
        }
        let others = Dictionary(grouping: Set(isolates.keys).subtracting(tests)) { isolates[$0] }
        return tests.reduce(into: [:]) { all, test in
            all[test] = parents[test].flatMap {
                findings[$0] ?? parents[$0].flatMap { findings[$0] }
            }
            guard all[test] == nil, let isolate = isolates[test] else { return }
            let names = (others[isolate] ?? []).compactMap { findings[$0] }.sorted()
            all[test] = (["isolate " + isolate.number] + names).joined(separator: ", ")
        }
    }
}
