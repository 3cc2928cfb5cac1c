import Contracts
import AccessAudit
package import FHIR
import FHIRSearch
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
        throw NodeError(
            .forbidden,
            "the token's scopes do not allow \(interactions == .read ? "reading" : "searching") \(type)",
            hint: "request a scope such as \(scope.grants.first?.context ?? "patient")/\(type).rs")
    }

    /// A warning if the token's scopes leave out all or some records of any of these types.
    package func scopeWarnings(_ types: Set<String>) -> [Issue] {
        guard let scope = request.caller.scope else { return [] }
        let limited = types.filter { !scope.allows($0, .search, matches: { _ in false }) }.sorted()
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
    @discardableResult func prepare(_ queries: [SearchQuery]) async throws -> [Issue] {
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
        return scopeWarnings(types) + launchWarnings(first)
    }

    /// A warning if a search names a patient whom `patient` scopes do not reach.
    private func launchWarnings(_ query: SearchQuery) -> [Issue] {
        guard let scope = request.caller.scope,
            !scope.allows(query.type, .search, isPatients: false, matches: { _ in true })
        else { return [] }
        for case .reference(let parameter, let targets) in query.criteria.map(\.clause)
        where SearchPlan.personParameters.contains(parameter)
            && targets.contains(where: { $0.id != scope.patient })
        {
            return [
                Issue(
                    .suppressed, severity: .warning,
                    "the token is for one patient; other patients' records are withheld")
            ]
        }
        return []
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
}
