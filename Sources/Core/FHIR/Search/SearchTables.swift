/// The types of search parameter.
package enum SearchKind: String, Sendable {
    case token, string, date, reference, number, quantity, uri, composite, special
}

/// A search parameter that R4 defines for one resource type.
package struct SearchParameterDefinition: Sendable {
    /// Where its values are.
    package enum Source: Sendable {
        case paths([SearchPath])
        /// A FHIRPath expression, and a JSON member that must be present for it to yield anything.
        case expression(String, member: String?)
        /// The values of these other parameters.
        case union([String])
    }

    /// A part of a composite.
    package struct Component: Sendable {
        package let kind: SearchKind
        /// The simple parameter that has the same values.
        package let code: String
        /// Paths relative to each value of the composite.
        package let paths: [SearchPath]
    }

    /// Its name in a query, such as `birthdate`.
    package let code: String
    /// What it compares.
    package let kind: SearchKind
    /// The canonical URL of its SearchParameter resource.
    package var url: String { "http://hl7.org/fhir/SearchParameter/" + id }
    /// The types that a reference may name; empty for any.
    package let targets: [String]
    package let source: Source
    package fileprivate(set) var components: [Component] = []
    /// Whether a resource has at most one value.
    package let isSingleValued: Bool
    /// Whether releases up to 0.4.0 indexed it.
    package let isInOldIndexes: Bool
    fileprivate let id: String
}

/// A path of property names from a resource to values of one datatype.
package struct SearchPath: Sendable {
    let steps: [[UInt8]]
    /// The datatype at the end, such as `CodeableConcept`.
    package let datatype: String
    /// Only references to this type count (`where(resolve() is Patient)`).
    package let target: String?
    /// The code system of a `code` element, known from its required binding.
    package let system: String?
    /// Of a component: whether it starts at the resource, not at the composite's value.
    package let isAbsolute: Bool

    /// Whether it ends at a part of a HumanName.
    package var isInName: Bool { steps.count > 1 && steps[0].elementsEqual("name".utf8) }

    /// Call `body` with every value that the path reaches; arrays are walked through.
    package func forEachValue(in view: JSONView, _ body: (JSONView) -> Void) {
        walk(view, from: 0, body)
    }

    private func walk(_ view: JSONView, from step: Int, _ body: (JSONView) -> Void) {
        guard step < steps.count else { return body(view) }
        let next = steps[step].withUnsafeBufferPointer { view.value(ofKey: $0) }
        guard let next else { return }
        for element in next.elementsOrSelf { walk(element, from: step + 1, body) }
    }
}

/// The search parameters and compartments of R4. The generator compiles expressions to paths where
/// it can, because those are several times as fast as FHIRPath.
package struct SearchTables: Sendable {
    /// The one set of tables, made at first use.
    package static let shared = SearchTables()

    private var parameters: [String: [SearchParameterDefinition]] = [:]
    private var compartment: [String: [SearchPath]] = [:]
    /// For each compartment type, such as `Patient`: its member types and their linking parameters.
    /// `{def}` stands for the compartment's own resource.
    package private(set) var compartments: [String: [String: [String]]] = [:]

    private init() {
        var reader = LineReader(EmbeddedTables.search)
        var type = ""
        while let words = reader.nextLine()?.map(reader.text) {
            switch words[0] {
            case "C": compartment[words[1]] = words.dropFirst(2).map(Self.path)
            case "M": compartments[words[1], default: [:]][words[2]] = Array(words.dropFirst(3))
            case "P":
                guard let kind = SearchKind(rawValue: words[1]),
                    let last = parameters[type]?.indices.last
                else { continue }
                parameters[type]?[last].components.append(
                    .init(kind: kind, code: words[2], paths: words.dropFirst(3).map(Self.path)))
            default:
                type = words[1]
                if let parameter = Self.parameter(words) {
                    parameters[type, default: []].append(parameter)
                }
            }
        }
    }

    /// The parameters of a type, by name; those of all types are under `Resource`.
    package func parameters(of type: String) -> [SearchParameterDefinition] {
        parameters[type] ?? []
    }

    /// The parameter of this name; nil where the type has none.
    package func parameter(_ code: String, of type: String) -> SearchParameterDefinition? {
        parameters(of: type).first { $0.code == code }
    }

    /// Where resources of a type name their patient, the likeliest first.
    func compartmentPaths(of type: String) -> [SearchPath] { compartment[type] ?? [] }

    /// `S type code kind flags id targets source…`
    private static func parameter(_ words: [String]) -> SearchParameterDefinition? {
        guard let kind = SearchKind(rawValue: words[3]) else { return nil }
        let rest = words.dropFirst(7)
        let source: SearchParameterDefinition.Source =
            switch words[7].first {
            case "=":
                .expression(
                    rest.dropFirst(2).joined(separator: " "),
                    member: words[8] == "-" ? nil : words[8])
            case "+": .union(rest.map { String($0.dropFirst()) })
            default: .paths(rest.map(path))
            }
        let targets = ["-", "*"].contains(words[6]) ? [] : words[6].split(separator: ",")
        return SearchParameterDefinition(
            code: words[2], kind: kind, targets: targets.map(String.init), source: source,
            isSingleValued: words[4].contains("s"), isInOldIndexes: words[4].contains("o"),
            id: words[5])
    }

    /// `participant.actor:Reference?Patient` or `gender:code=http://…`; `-` for no step.
    private static func path(_ word: String) -> SearchPath {
        let isAbsolute = word.hasPrefix("%")
        let parts = word.dropFirst(isAbsolute ? 1 : 0).split(separator: ":", maxSplits: 1)
        let steps = parts[0] == "-" ? [] : parts[0].split(separator: ".").map { Array($0.utf8) }
        let end = parts.count > 1 ? parts[1] : ""
        let system = end.split(separator: "=", maxSplits: 1)
        let target = (system.first ?? "").split(separator: "?", maxSplits: 1)
        return SearchPath(
            steps: steps, datatype: target.first.map(String.init) ?? "",
            target: target.count > 1 ? String(target[1]) : nil,
            system: system.count > 1 ? String(system[1]) : nil, isAbsolute: isAbsolute)
    }
}
