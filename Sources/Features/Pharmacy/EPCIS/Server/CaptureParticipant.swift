package import Identity

/// A service that acts on captured events, and may refuse them.
package protocol CaptureParticipant: Sendable {
    /// Called before anything is stored, with the valid events that the repository does not have,
    /// in the order of their document.
    ///
    /// What it does must be repeatable: after a crash the client sends the document again, and two
    /// clients may send it at once. Under `rollback` one refusal stores nothing, so it checks all
    /// events before it acts on any.
    ///
    /// - Returns: the reason for each refusal, by position in `events`.
    func admit(
        _ events: [EPCISEvent], behaviour: CaptureErrorBehaviour, by caller: Caller
    ) async throws -> [Int: String]

    /// Called once events are durable. A crash may prevent the call.
    func captured(_ events: [EPCISEvent], by caller: Caller) async
}

extension CaptureParticipant {
    package func captured(_ events: [EPCISEvent], by caller: Caller) async {}
}
