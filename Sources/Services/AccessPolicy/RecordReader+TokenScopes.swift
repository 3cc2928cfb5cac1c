import Contracts
import AccessAudit
package import FHIR
package import FHIRSearch
package import Identity
import NodeSupport
import SearchIndex

/// An application must not take "not allowed" for "none". These answers depend only on its token
/// and its request, so they reveal no record.
extension RecordReader {
    /// Refuses a type of which the caller's token reaches nothing.
    package func requireScope(_ interactions: TokenScope.Interactions, _ type: String) throws {
        guard let scope = request.caller.scope, steps.contains(.scope),
            !scope.allows(type, interactions, matches: { _ in true })
        else { return }
        let act = interactions == .search ? "searching" : "reading"
        throw NodeError.insufficientScope(
            "the token's scopes do not allow \(act) \(type)",
            hint: "request a scope such as \(scope.grants.first?.context ?? "patient")/\(type).rs")
    }

    /// A warning if the token's scopes leave out all or some records of any of these types.
    ///
    /// - Parameter covers: whether a scope's filter admits all that was asked for.
    package func scopeWarnings(_ types: Set<String>, covers: (String) -> Bool = { _ in false })
        -> [Issue]
    {
        guard let scope = request.caller.scope else { return [] }
        let limited = types.filter { !scope.allows($0, .search, matches: covers) }.sorted()
        guard !limited.isEmpty else { return [] }
        let rest = types.subtracting(limited).sorted()
        let named =
            limited.count <= 10 || limited.count <= rest.count
            ? limited.joined(separator: ", ")
            : "all types" + (rest.isEmpty ? "" : " but " + rest.joined(separator: ", "))
        return [
            Issue(
                .suppressed, severity: .warning,
                "records outside the token's scopes are withheld, which affects \(named)")
        ]
    }

    /// Refuses a search outside the scopes, and finds the supporting resources that it may reach.
    ///
    /// - Returns: warnings of what the scopes leave out.
    @discardableResult package func prepare(_ queries: [SearchQuery]) async throws -> [Issue] {
        guard request.caller.scope != nil || !request.own.isEmpty, let first = queries.first else {
            return []
        }
        var types = Set(queries.map(\.type))
        if !types.contains(where: { (try? requireScope(.search, $0)) != nil }) {
            try requireScope(.search, first.type)
        }
        types.formUnion(first.criteria.flatMap(\.clause.chainedTypes))
        for include in first.includes {
            types.formUnion(include.links.flatMap { include.isReverse ? [$0.source] : $0.targets })
        }
        if !first.includes.isEmpty || !types.isDisjoint(with: Self.supportingTypes) {
            try await findSupporting()
        }
        let asked = Set(first.indexQuery.clauses)
        let warnings = scopeWarnings(types) { filter in
            let granted = try? SearchQuery(type: first.type, parameters: QueryString.pairs(filter))
            return types.count == 1
                && granted.map { asked.isSuperset(of: $0.indexQuery.clauses) } == true
        }
        return warnings + launchWarnings(first)
    }

    /// A warning if a search may name a patient whom `patient` scopes do not reach.
    private func launchWarnings(_ query: SearchQuery) -> [Issue] {
        guard let scope = request.caller.scope,
            !scope.allows(query.type, .search, isPatients: false, matches: { _ in true }),
            query.indexQuery.clauses.contains(where: {
                $0.mayNamePatient(but: scope.patient, in: query.type)
            })
        else { return [] }
        return [
            Issue(
                .suppressed, severity: .warning,
                "the token is for one patient; other patients' records are withheld")
        ]
    }
}

extension IndexClause {
    fileprivate var chainedTypes: [String] {
        switch self {
        case .chain(let link, let inner), .reverseChain(let link, let inner):
            [link.type] + inner.chainedTypes
        case .not(let inner): inner.chainedTypes
        case .any(let clauses), .all(let clauses): clauses.flatMap(\.chainedTypes)
        default: []
        }
    }

    fileprivate func mayNamePatient(but own: String?, in type: String) -> Bool {
        switch self {
        case .reference(let parameter, let targets):
            targets.contains {
                $0.id != own
                    && ($0.type == "Patient" || SearchPlan.personParameters.contains(parameter))
            }
        case .token(let parameter, _, _):
            SearchPlan.personParameters.contains { parameter.hasPrefix($0) }
        case .fhirId(let ids): type == "Patient" && ids.contains { $0 != own }
        case .chain(let link, _): link.type == "Patient"
        case .any(let clauses), .all(let clauses):
            clauses.contains { $0.mayNamePatient(but: own, in: type) }
        default: false
        }
    }
}
