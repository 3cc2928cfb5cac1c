package import FHIR
package import NodeSupport

/// A service that refuses resources which clients write, beyond the rules of R4.
package protocol WriteRuleSource: Sendable {
    /// The rule for one request; `nil` if there is nothing to check.
    func writeRule() async throws -> WriteRules.Rule?
    /// The resource types that its rule is about; `nil` for all. Others are not parsed for it.
    var resourceTypes: Set<String>? { get }
}

extension WriteRuleSource {
    package var resourceTypes: Set<String>? { nil }
}

/// The rules of the request that is being answered. The node's own writes have none: a relabelling
/// or a merge must not fail because a record predates a rule.
package enum WriteRules {
    /// Throws to refuse a resource, which it gets as it would be served.
    package typealias Rule = @Sendable (JSONView) throws -> Void

    @TaskLocal fileprivate static var current: [(types: Set<String>?, rule: Rule)] = []

    static func check(_ write: PlannedWrite) throws {
        guard write.satisfiedBy == nil, write.sidecar.form == .fhirJSON else { return }
        for (types, rule) in current where types?.contains(write.sidecar.type) != false {
            try rule(try write.served())
        }
    }
}

extension FeatureServices {
    /// Runs a client's writes under the rules of every `WriteRuleSource`.
    package func withWriteRules<Result>(_ body: () async throws -> Result) async rethrows -> Result
    {
        var rules: [(types: Set<String>?, rule: WriteRules.Rule)] = []
        for source in all((any WriteRuleSource).self) {
            do {
                if let rule = try await source.writeRule() {
                    rules.append((source.resourceTypes, rule))
                }
            } catch {
                // Fails closed, but only for writes: the request may also read, or revoke a key.
                rules.append((nil, { _ in throw error }))
            }
        }
        guard !rules.isEmpty else { return try await body() }
        return try await WriteRules.$current.withValue(rules, operation: body)
    }
}
