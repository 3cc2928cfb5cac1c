import LedgerCore
import Vault

/// What the indexer needs to know at a node that takes its keys from another one.
package protocol KeyFollower: Sendable {
    /// Whether the primary has indexed the block at hand: keys that are missing were erased since.
    var isBehindPrimary: Bool { get }
    /// Called when a version does not open, perhaps because its pack was merged just now. Returns
    /// after a pause whether to try again.
    func shouldRetry() async -> Bool
}

extension Indexer {
    /// Reads a version that the primary has indexed; `nil` where it was erased since.
    func follow(_ locator: Identifier, _ follower: any KeyFollower) async throws -> IndexedVersion?
    {
        while try vault.keystore.keeps(locator) {
            do {
                return try await read(locator)
            } catch let error as VaultError {
                guard await follower.shouldRetry() else { throw error }
            }
        }
        return nil
    }
}
