import CairnKit

/// Refuses criteria that name a person. It reads what the index would be asked, so that no spelling
/// gets around it. Patients who can be singled out by other facts are protected by the noise.
extension Criterion {
    /// Names, contact details, numbers and free text, of any resource type.
    private static let identifying: Set<String> = [
        "_content", "_source", "_text", "accession", "address", "class-value", "dependent",
        "description", "email", "family", "given", "instance", "name", "phone", "phonetic",
        "requisition", "series", "telecom", "title", "udi-carrier", "udi-di", "url",
    ]
    private static let lifeDates = ["birthdate", "death-date"]
    /// The shortest month.
    private static let lifeDateSpanMinMs = Duration.days(28).signedMs

    static func requireImpersonal(_ clauses: [IndexClause], of type: String) throws {
        for clause in clauses.flatMap(\.leaves) {
            guard let name = identifyingParameter(in: clause, of: type) else { continue }
            throw namesPerson("\(type)?\(name) can")
        }
    }

    /// Refuses bounds on a date of birth or death that are less than a month apart, also where they
    /// stand in different criteria or exclusions.
    package static func requireCoarseLifeDates(in criteria: [Criterion]) throws {
        try requireCoarseBounds(in: criteria)
        // `ap` widens a day, but still names it.
        try requireCoarseBounds(
            in: criteria.map { criterion in
                let exact = criterion.parameters.filter { lifeDates.contains($0.name) }.map {
                    Parameter(name: $0.name, value: $0.value.replacing("ap", with: ""))
                }
                return Criterion(type: criterion.type, parameters: exact)
            })
    }

    private static func requireCoarseBounds(in criteria: [Criterion]) throws {
        let leaves = try criteria.flatMap { try $0.compiled().clauses }.flatMap(\.leaves)
        for name in lifeDates {
            var bounds = Set<Int64>()
            for case .date(name, let matches) in leaves {
                bounds.formUnion(matches.flatMap(\.bounds))
            }
            let sorted = bounds.sorted()
            guard zip(sorted, sorted.dropFirst()).allSatisfy({ $1 - $0 >= lifeDateSpanMinMs })
            else { throw namesPerson("a \(name) more exact than a month can") }
        }
    }

    private static func namesPerson(_ cause: String) -> NodeError {
        NodeError(
            .badRequest, "a criterion must not name a person, as \(cause)",
            hint: "select patients by codes, values, gender, region, or year or month of birth")
    }

    private static func identifyingParameter(in clause: IndexClause, of type: String) -> String? {
        switch clause {
        case .fhirId, .record, .subject: return "_id"
        case .reference(let name, let matches):
            let targets = SearchParameters.standard.parameter(name, of: type)?.targets ?? []
            let types = matches.flatMap { match in match.type.map { [$0] } ?? targets }
            let isOpen = targets.isEmpty && matches.contains { $0.type == nil }
            return isOpen || types.contains(where: isPersonal) ? name : nil
        case .token(let name, _, _), .string(let name, _), .text(let name, _), .group(let name, _):
            let parts = name.split(separator: ":").map(String.init)
            let isNumber = parts.contains {
                $0.hasSuffix("identifier") || $0.hasSuffix("-id") || $0 == "of-type"
            }
            return isNumber || identifying.contains(parts.first ?? "") ? parts.first : nil
        // A contained Medication has no id of its own, but its numbers and text are one patient's.
        case .chain(let link, let inner):
            return inner.leaves.compactMap { identifyingParameter(in: $0, of: link.type) }
                .first { $0 != "_id" }
        default: return nil
        }
    }

    /// Whether a resource of a type can be, or belong to, one patient.
    private static func isPersonal(_ type: String) -> Bool {
        ["Binary", "Bundle", "Group", "Patient"].contains(type)
            || ["patient", "subject"].contains {
                SearchParameters.standard.parameter($0, of: type) != nil
            }
    }
}

extension IndexClause {
    /// Without `not`, `any` and `all`. A chain, which leads to a Medication, stays whole.
    fileprivate var leaves: [IndexClause] {
        switch self {
        case .any(let clauses), .all(let clauses): clauses.flatMap(\.leaves)
        case .not(let inner): inner.leaves
        case .group(_, let inner): [self] + inner.leaves
        default: [self]
        }
    }
}

extension DateMatch {
    /// The moments at which it divides earlier from later dates.
    fileprivate var bounds: [Int64] {
        switch comparison {
        case .less, .endsBefore, .greaterOrEqual: [lowMs]
        case .greater, .startsAfter, .lessOrEqual: [highMs + 1]
        case .equal, .notEqual, .approximately: [lowMs, highMs + 1]
        }
    }
}
