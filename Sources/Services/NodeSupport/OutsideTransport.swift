import CivilTime
package import Identity
package import LedgerCore

/// How this node reaches external services: witnesses, timestamp authorities and identity
/// providers. The client is injected because this target has no HTTP dependency.
package struct OutsideTransport: Sendable {
    /// A POST request; `authorization` is the optional `Authorization` header.
    package typealias Post =
        @Sendable (
            _ url: String, _ mediaType: String, _ body: [UInt8], _ limitBytes: Int,
            _ authorization: String?
        ) async throws -> OutsideAnswer

    /// Posts a body and gives whatever answer comes, at most `limitBytes` of it.
    package var post: Post
    /// Fetches at most `limitBytes` from a URL that an application's operator chose; `nil` disables
    /// this. The client guards against addresses inside the node operator's network.
    package var read: (@Sendable (_ url: String, _ limitBytes: Int) async throws -> OutsideAnswer)?
    /// Delivers notifications; `nil` disables them.
    package var notices: NoticeTransport?

    package init(post: @escaping Post) { self.post = post }
}

/// What a service answered.
package struct OutsideAnswer: Sendable {
    package let status: Int
    package let body: [UInt8]
    /// How long the response may be cached, if it says so.
    package let keptSeconds: UInt64?

    package init(status: Int, body: [UInt8], keptSeconds: UInt64? = nil) {
        self.status = status
        self.body = body
        self.keptSeconds = keptSeconds
    }
}

/// A witness that this node shows its checkpoints to (C2SP tlog-witness).
package struct OutsideWitness: Sendable, Hashable {
    /// Its submission prefix, without a slash at the end.
    package let url: String
    package let key: NoteKey

    package init(url: String, key: NoteKey) {
        self.url = url
        self.key = key
    }
}

/// Timestamps from outside over this node's checkpoints (RFC 3161).
package struct TimestampPlan: Sendable {
    package let url: String
    package let authority: TimestampAuthority
    /// How often a checkpoint is stamped, where the log has grown.
    package var intervalMs: UInt64
    /// How long a block may stand without a timestamp.
    package var windowMs: UInt64
    /// Whether writes are refused once that window is exceeded.
    package var isRequired: Bool
    /// Gives the same settings with the newest content of their files.
    package var reloaded: @Sendable () -> TimestampPlan? = { nil }

    /// Once an hour: public authorities ask for moderation.
    package static let intervalMsUsual = Duration.hours(1).ms
    /// Four hours, which tolerates a short outage of the authority.
    package static let windowMsUsual = Duration.hours(4).ms

    package init(
        url: String, authority: TimestampAuthority, intervalMs: UInt64 = intervalMsUsual,
        windowMs: UInt64 = windowMsUsual, isRequired: Bool = false
    ) {
        self.url = url
        self.authority = authority
        self.intervalMs = intervalMs
        self.windowMs = windowMs
        self.isRequired = isRequired
    }
}
