package import LedgerCore

/// Holds this node's transactions back until what they rest on is safe.
package protocol SubmissionGuard: Sendable {
    /// Called before they are handed in for ordering. If it throws, they are not.
    func willSubmit(_ transactions: [UnverifiedTransaction]) async throws
}
