import AccessAudit
package import FHIR
import FHIRSearch
import Identity
import NodeSupport
import RecordStore
import SearchIndex

/// Lists the profiles, security labels and tags in use, for `$meta`. A value appears only if the
/// caller may search a record that has it.
package struct MetaInventory: Sendable {
    private let reader: RecordReader

    package init(_ reader: RecordReader) { self.reader = reader }

    /// Of each kind. Every one takes a query.
    private static let labelsMax = 1_000

    /// The values as a `Meta`. Like a count, it names no patient.
    ///
    /// - Parameter type: `nil` for all types.
    package func meta(type: String?) throws -> JSONObject {
        reader.trail.add(AccessNote(.listing, of: nil, nil))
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
        _ = try reader.records.index.condition(
            type: "Basic", [(parameter + ":missing", "false")], base: nil)
        let scope = reader.doing(.search).scope
        let own: [IndexClause] =
            reader.isPatientOrGuardian ? [.subject(anyOf: try reader.ownSubjects())] : []
        var found = Set<[String]>()
        for type in types {
            let tokens = try reader.records.index.ask {
                try $0.distinctTokens(of: parameter, type: type)
            }
            for (system, code) in tokens where !found.contains([system ?? "", code]) {
                let match: TokenMatch =
                    system.map { .exact(system: $0, code: code) } ?? .noSystem(code: code)
                let query = IndexQuery(
                    type: type, clauses: own + [.token(parameter: parameter, anyOf: [match])],
                    limit: 1)
                guard try !reader.records.index.rows(query, in: scope).isEmpty else { continue }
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
