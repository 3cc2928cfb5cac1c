package import CairnKit

/// A FHIR search in canonical form. A patient meets it by having a resource that matches.
///
/// It follows no reference to patient data: one patient's records could otherwise decide about many
/// others, and the noise would not hide them.
package struct Criterion: Hashable, Comparable, Codable, Sendable {
    /// A search parameter, unescaped.
    package struct Parameter: Hashable, Codable, Sendable {
        package let name, value: String
    }

    /// `SearchCriterion.termsMax` codes with their systems.
    private static let textBytesMax = 16 * 1_024
    /// Several steps of a chain.
    private static let nameBytesMax = 200
    /// Well below what the index refuses, which a member would find out only after the payment.
    private static let valuesMax = 1_000

    package let type: String
    /// Sorted, as are the alternatives of each.
    package let parameters: [Parameter]

    init(type: String, parameters: [Parameter]) {
        self.type = type
        self.parameters = Set(parameters).sorted { ($0.name, $0.value) < ($1.name, $1.value) }
    }

    package static func < (left: Criterion, right: Criterion) -> Bool {
        left.words.lexicographicallyPrecedes(right.words)
    }

    private var words: [String] { [type] + parameters.flatMap { [$0.name, $0.value] } }

    /// The criteria that together mean a search as somebody typed it. Chains to the patient and
    /// `_has` become criteria of their own.
    static func all(of text: String) throws -> [Criterion] {
        guard text.utf8.count <= textBytesMax else {
            throw NodeError(.tooLarge, "a criterion exceeds \(textBytesMax) bytes")
        }
        let text = text.trimmedBlanks
        let path = text.prefix { $0 != "?" }
        // Anything else before the type, such as `not` or `Patient/1/`, would change the meaning.
        let start = /(?:GET )?(?:https?:\/\/[^\/\s]+)?\/?(?:fhir\/)?(\w+)\/?/
        let type = path.wholeMatch(of: start).map { String($0.1) } ?? ""
        // A unit such as % is seldom escaped by hand.
        let query = text.dropFirst(path.count + 1).replacing(/%(?![0-9A-Fa-f]{2})/, with: "%25")
        do {
            return try split(type, try QueryString.pairs(String(query)))
        } catch let failure as QueryString.Failure {
            throw NodeError(.badRequest, failure.description)
        }
    }

    private static func split(_ type: String, _ pairs: SearchQuery.Pairs) throws -> [Criterion] {
        _ = try parse(type, [])
        var own = [Parameter]()
        var others = [Criterion]()
        for (name, value) in pairs {
            guard name.utf8.count <= nameBytesMax else {
                throw NodeError(.badRequest, "a parameter's name exceeds \(nameBytesMax) bytes")
            }
            // `_count`, `_sort` and their like select no patients.
            guard try !parse(type, [(name, value)]).criteria.isEmpty else { continue }
            if let chain = name.wholeMatch(of: /(?:patient|subject)(?::Patient)?\.(.+)/) {
                others += try split("Patient", [(String(chain.1), value)])
            } else if type == "Patient",
                let has = name.wholeMatch(of: /_has:(\w+):(?:patient|subject):(.+)/)
            {
                others += try split(String(has.1), [(String(has.2), value)])
            } else {
                own.append(.canonical(name, value, of: type))
            }
        }
        return [Criterion(type: type, parameters: own)] + others
    }

    /// The same, with a criterion for each parameter of a Patient, since a patient has only one.
    var parts: [Criterion] {
        type == "Patient" ? parameters.map { Criterion(type: type, parameters: [$0]) } : [self]
    }

    /// For a negation about the Patient, the criterion that exactly the other patients meet.
    var opposite: Criterion? {
        guard type == "Patient", parameters.count == 1 else { return nil }
        return parameters[0].opposite.map { Criterion(type: type, parameters: [$0]) }
    }

    /// Whether each patient who meets this also meets the other.
    func implies(_ other: Criterion) -> Bool {
        type == other.type
            && other.parameters.allSatisfy { wide in parameters.contains { $0.implies(wide) } }
    }

    /// A conjunction in canonical form: sorted, with one criterion on the Patient at most, and
    /// without what follows from the rest.
    static func conjunction(_ criteria: [Criterion]) -> [Criterion] {
        let patient = criteria.filter { $0.type == "Patient" }.flatMap(\.parameters)
        let merged = patient.isEmpty ? [] : [Criterion(type: "Patient", parameters: patient)]
        return (criteria.filter { $0.type != "Patient" } + merged).map {
            Criterion(type: $0.type, parameters: $0.parameters.dropping { $1.implies($0) })
        }.dropping { $1.implies($0) }.sorted()
    }

    /// What the index is asked, and the resource types that this looks at. Only records that count
    /// match, unless it asks for a status by name.
    package func compiled() throws -> (clauses: [IndexClause], types: Set<String>) {
        guard parameters.flatMap({ $0.value.split(separator: ",") }).count <= Self.valuesMax else {
            throw NodeError(.badRequest, "a criterion can have at most \(Self.valuesMax) values")
        }
        let query = try Self.parse(type, parameters.map { ($0.name, $0.value) })
        guard query.codeSets.isEmpty else {
            throw NodeError(
                .badRequest, "a criterion cannot name a value set or a hierarchy of codes",
                hint: "list the codes, separated by commas")
        }
        let clauses = query.criteria.map(\.clause)
        let chains = clauses.filter(\.followsReferences)
        guard chains.allSatisfy(\.leadsToMedicationOnly) else {
            throw NodeError(
                .badRequest,
                "a criterion can follow references only to the patient or a Medication",
                hint: "give the other resource type a criterion of its own")
        }
        try Self.requireImpersonal(clauses, of: type)
        let counted = IndexClause.counted(type) { name, code in
            parameters.contains { parameter in
                parameter.name == name
                    && parameter.value.split(separator: ",").contains {
                        $0.split(separator: "|").last == code[...]
                    }
            }
        }
        return (
            clauses.map(\.withSubtypes) + counted, chains.isEmpty ? [type] : [type, "Medication"]
        )
    }

    /// With R4's parameters alone, so that a criterion means the same at every member.
    private static func parse(_ type: String, _ pairs: SearchQuery.Pairs) throws -> SearchQuery {
        // `_filter` has no canonical form, which is needed to give equal questions the same noise.
        guard !pairs.contains(where: { $0.name == "_filter" }) else {
            throw NodeError(
                .badRequest, "a criterion cannot use _filter",
                hint: "use plain parameters, with commas for alternatives, and exclusions")
        }
        do { return try SearchQuery(type: type, parameters: pairs) } catch {
            guard error.reason == .unknownType else {
                throw NodeError(.badRequest, error.diagnostics)
            }
            throw NodeError(
                .badRequest, "a criterion must start with a FHIR R4 resource type",
                hint: "write it as a search, such as Condition?code=44054006")
        }
    }
}

extension Array where Element: Hashable {
    /// Each element once and in any order, without those that another makes redundant.
    func dropping(_ isRedundant: (Element, _ other: Element) -> Bool) -> [Element] {
        let all = Set(self)
        return all.filter { one in !all.contains { $0 != one && isRedundant(one, $0) } }
    }
}

extension IndexClause {
    /// With each code such as `E11*` as a prefix.
    fileprivate var withSubtypes: IndexClause {
        switch self {
        case .token(let parameter, let matches, let negated):
            let wide = matches.map { match -> TokenMatch in
                guard case .anySystem(let code) = match, CodeCriterion.isCategory(code) else {
                    return match
                }
                return .prefix(String(code.dropLast()))
            }
            return .token(parameter: parameter, anyOf: wide, negated: negated)
        case .any(let clauses): return .any(clauses.map(\.withSubtypes))
        default: return self
        }
    }

    fileprivate var leadsToMedicationOnly: Bool {
        switch self {
        case .chain(let link, let inner): link.type == "Medication" && !inner.followsReferences
        case .any(let clauses): clauses.allSatisfy(\.leadsToMedicationOnly)
        default: false
        }
    }
}
