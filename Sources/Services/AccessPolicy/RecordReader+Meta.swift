import AccessAudit
package import FHIR
import FHIRSearch
import Identity
import NodeSupport
import RecordStore
import SearchIndex

extension RecordReader {
    /// Of each kind. Every one takes a query.
    private static let labelsMax = 1_000

    /// A `Meta` with the profiles, security labels and tags of the records that the caller may
    /// search. Like a count, it names no patient.
    ///
    /// - Parameter type: `nil` for all types.
    package func metaInUse(type: String?) throws -> JSONObject {
        trail.add(AccessNote(.listing, of: nil, nil))
        let types = type.map { [$0] } ?? FHIRDefinitions.shared.resourceTypes
        var meta = JSONObject(["profile": try tokensInUse("_profile", types).map { $0[1] }])
        for kind in ["security", "tag"] {
            let tokens = try tokensInUse("_" + kind, types)
            meta.add(kind, tokens.map { JSONObject(["system": $0[0], "code": $0[1]]) })
        }
        return meta
    }

    /// Each as its system, which may be empty, and its code.
    private func tokensInUse(_ parameter: String, _ types: [String]) throws -> [[String]] {
        // Refuses while an earlier release's index lacks the parameter.
        _ = try records.index.condition(
            type: "Basic", [(parameter + ":missing", "false")], base: nil)
        let scope = doing(.search).scope
        let own: [IndexClause] = isPatientOrGuardian ? [.subject(anyOf: try ownSubjects())] : []
        var found = Set<[String]>()
        for type in types {
            let tokens = try records.index.ask { try $0.distinctTokens(of: parameter, type: type) }
            for (system, code) in tokens where !found.contains([system ?? "", code]) {
                let match: TokenMatch =
                    system.map { .exact(system: $0, code: code) } ?? .noSystem(code: code)
                let query = IndexQuery(
                    type: type, clauses: own + [.token(parameter: parameter, anyOf: [match])],
                    limit: 1)
                guard try !records.index.rows(query, in: scope).isEmpty else { continue }
                found.insert([system ?? "", code])
                guard found.count <= Self.labelsMax else {
                    let text = "more than \(Self.labelsMax) values of \(parameter) are in use"
                    throw NodeError(.unprocessable, text, issues: [Issue(.tooCostly, text)])
                }
            }
        }
        return found.sorted { $0.lexicographicallyPrecedes($1) }
    }
}
