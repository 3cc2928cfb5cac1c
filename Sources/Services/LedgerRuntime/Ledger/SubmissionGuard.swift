package import LedgerCore

/// Holds back this node's transactions until the data that they depend on is safe.
package protocol SubmissionGuard: Sendable {
    /// Called before submission for ordering. If it throws, they are not submitted.
    func willSubmit(_ transactions: [UnverifiedTransaction]) async throws
}
