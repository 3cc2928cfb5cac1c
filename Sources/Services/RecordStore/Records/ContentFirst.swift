import NodeSupport

/// The order of a commit: content is durable in the vault before the ledger names it.
package enum ContentFirst {
    /// Stores the content, then submits its transaction.
    ///
    /// - Parameters:
    ///   - seal: returns once the content is durable; if it throws, nothing is submitted.
    ///   - submit: submits the transaction.
    package static func commit<Sealed, Outcome>(
        seal: () async throws -> Sealed, submit: (Sealed) async throws -> Outcome
    ) async throws -> Outcome {
        CrashPoint.beforeVault.pass()
        let sealed = try await seal()
        CrashPoint.afterVault.pass()
        return try await submit(sealed)
    }
}
