/// This machine cannot execute a transaction that others can. Never a refusal: the node halts.
package struct ExecutionFailure: Error, Sendable, CustomStringConvertible {
    package let message: String
    /// What the operator can do.
    package let hint: String

    package init(_ message: String, hint: String) {
        self.message = message
        self.hint = hint
    }

    package var description: String { "\(message); \(hint)" }
}
