package import KeyValue

/// Runs a body against a key-value store and turns its errors into the vault's.
package func vaultErrors<Value>(_ body: () throws -> Value) throws -> Value {
    do { return try body() } catch let error as KeyValueError {
        switch error.code {
        case .full: throw VaultError.full(place: error.path)
        default:
            throw VaultError.damaged(place: error.path, reason: "\(error.code): \(error.detail)")
        }
    }
}

extension GroupCommit {
    /// Creates a group commit whose groups fit into one pack.
    package convenience init(
        delays: Bool = true, commit: @escaping @Sendable ([Job]) async throws -> Void
    ) {
        let limits = GroupLimits(
            bytes: Limits.packPlaintextBytes, jobs: Limits.packVersions,
            waitingBytes: Limits.waitingBytes, busy: VaultError.busy("too many writes are waiting"))
        self.init(limits, delays: delays, commit: commit)
    }
}
