/// A verification failure: a stable reason and a one-line message.
package struct VerifierRefusal<Fault: Hashable & Sendable>: Error, Hashable, Sendable {
    package typealias Reason = Fault

    package let reason: Reason
    package let message: String

    init(_ reason: Reason, _ message: String) {
        self.reason = reason
        self.message = message
    }
}
