package import FHIR

/// An error that a node reports to its caller: a stable code, what happened, and what to do next.
///
/// ```swift
/// guard let id = Digest(hex: text) else {
///     throw NodeError(.notFound, "invalid release id", hint: "expected 64 hexadecimal digits")
/// }
/// ```
///
/// When a handler throws one, the code determines the HTTP status. The body is an OperationOutcome
/// on FHIR routes, and a JSON error object on the other API routes. Match on ``code``, never on the
/// text.
///
/// The message and hint may name elements, limits and ids of the request. They must never contain
/// record content or keys.
package struct NodeError: Error, Sendable {
    package let code: Code
    package let message: String
    package let hint: String?
    /// What validation found, for FHIR's OperationOutcome.
    package let issues: [Issue]
    /// The existing record and version that a signed write conflicted with.
    package var existing: (record: String, version: UInt32)?
    /// Whether a token with other scopes would be allowed (RFC 6750 section 3.1).
    package private(set) var isInsufficientScope = false

    /// What kind of failure it is; each has one HTTP status.
    package enum Code: String, Sendable, CaseIterable {
        case badRequest = "bad-request"
        case unauthorized = "unauthorized"
        case forbidden = "forbidden"
        case notFound = "not-found"
        case methodNotAllowed = "method-not-allowed"
        case notAcceptable = "not-acceptable"
        case conflict = "conflict"
        case gone = "gone"
        /// The log does not contain the history that a checkpoint commits to.
        case rolledBack = "rolled-back"
        case preconditionFailed = "precondition-failed"
        case tooLarge = "too-large"
        case unsupportedMediaType = "unsupported-media-type"
        case rangeNotSatisfiable = "range-not-satisfiable"
        case unprocessable = "unprocessable"
        case busy = "busy"
        case damaged = "damaged"
        case unavailable = "unavailable"
        /// A decision is on this node's ledger, but no final checkpoint covers it yet.
        case notConfirmed = "not-confirmed"
        /// The request needs a member that was removed from the network.
        case memberLeft = "member-left"
        case halted = "halted"
        case storageFull = "storage-full"
        case refusedByLedger = "refused-by-ledger"
    }

    package init(
        _ code: Code, _ message: String, hint: String? = nil, issues: [Issue] = []
    ) {
        self.code = code
        self.message = message
        self.hint = hint
        self.issues = issues
    }

    /// The refusal of a request that the token's scopes do not cover.
    package static func insufficientScope(_ message: String, hint: String? = nil) -> NodeError {
        var error = NodeError(.forbidden, message, hint: hint)
        error.isInsufficientScope = true
        return error
    }

    /// How long a read of several records keeps skipping unreadable ones. It is limited because
    /// each failure may take 30 seconds.
    private static let unreadFor = Duration.seconds(10)

    /// Whether a read of several records may skip this one, which is damaged or unreachable.
    ///
    /// - Parameter start: when the read began.
    package func isOfOne(since start: ContinuousClock.Instant) -> Bool {
        [.damaged, .unavailable].contains(code)
            && ContinuousClock.now < start + NodeError.unreadFor
    }
}
