package import EtcdOrdering
package import LedgerCore
package import Ordering

/// How this node reaches the ordering node. The transport (TLS, HTTP) is injected, since this
/// target has no networking.
package struct PeerTransport: Sendable {
    /// Streams blocks from a height on, and goes on with new ones as they come: hands each message
    /// to `take` until that or the connection fails. An empty one says that a piece of the next
    /// has arrived.
    package var follow:
        @Sendable (_ from: UInt64, _ take: @Sendable ([UInt8]) async throws -> Void) async throws
            -> Void
    /// Throws unless the streaming peer is the ordering node, by the current local ledger. Until it
    /// has caught up, this node may not know the peer's newest key; blocks are signed anyway.
    package var confirm: @Sendable () async throws -> Void
    /// Sends a submission for ordering.
    package var submit: @Sendable (_ submission: [UInt8]) async -> FollowedOrdering.Forwarded
    /// The newest checkpoint and the newest final one, as signed notes.
    package var checkpoints: @Sendable () async throws -> (newest: String, final: String?)
    /// Sends a cosigned note.
    package var cosign: @Sendable (_ note: String) async throws -> Void
    /// Shows the node that orders a block that it signed and does not have any more.
    package var showLost: @Sendable (_ block: SignedHeader) async throws -> Void
    /// Whether the operator has declared the link slow.
    package var isSlow = false
    /// Gives the ordering node blocks that it has lost, as framed messages.
    package var returnBlocks: (@Sendable ([UInt8]) async throws -> Void)?

    package init(
        follow:
            @escaping @Sendable (UInt64, @Sendable ([UInt8]) async throws -> Void) async throws
            -> Void,
        confirm: @escaping @Sendable () async throws -> Void = {},
        submit: @escaping @Sendable ([UInt8]) async -> FollowedOrdering.Forwarded,
        checkpoints: @escaping @Sendable () async throws -> (newest: String, final: String?),
        cosign: @escaping @Sendable (String) async throws -> Void,
        showLost: @escaping @Sendable (SignedHeader) async throws -> Void = { _ in }
    ) {
        self.follow = follow
        self.confirm = confirm
        self.submit = submit
        self.checkpoints = checkpoints
        self.cosign = cosign
        self.showLost = showLost
    }

    /// Two notes and their framing.
    static let notesBytesMax = 2 * Checkpoint.noteBytesMax + 64

    /// Decodes the answer to a request for `checkpoints`.
    package static func notes(_ bytes: [UInt8]) throws -> (newest: String, final: String?) {
        let answer = try Wire.decode(
            WireCheckpointAnswer.self, from: bytes, what: "checkpoints", limitBytes: notesBytesMax)
        guard let newest = String(validating: answer.newest, as: UTF8.self),
            let final = String(validating: answer.final, as: UTF8.self)
        else { throw MalformedBytes("checkpoints", .badField) }
        return (newest, final.isEmpty ? nil : final)
    }
}

/// The node that orders, as this node reports about it.
package struct FollowStatus: Sendable {
    /// Whether its blocks arrive.
    package var isConnected = false
    /// The height of its newest block, as it last said.
    package var leaderHeight: UInt64 = 0
    /// The time of that block, milliseconds since 1970.
    package var leaderTimeMs: UInt64 = 0
    /// The height and time of the newest block that was applied here.
    package var height: UInt64 = 0
    package var timeMs: UInt64 = 0
    /// When it was last heard, milliseconds since 1970; 0: never since the start.
    package var heardMs: UInt64 = 0
    /// Why it cannot be followed at the moment; `nil` while all is well.
    package var problem: String?
    /// Whether its newest block was older than the network's drift bound when it arrived live; it
    /// is not cosigned meanwhile.
    package var isNewestMisdated = false
    /// Such blocks since the start.
    package var misdated = MisdatedBlocks()

    /// How many of the other node's blocks are not applied here, as far as it has said; `nil`
    /// while it has not been heard since the start.
    package var blocksBehind: UInt64? {
        heardMs == 0 ? nil : leaderHeight - min(height, leaderHeight)
    }

    /// By how many milliseconds the newest block here is older than the other node's newest; `nil`
    /// while that has not been heard since the start.
    package var msBehind: UInt64? {
        heardMs == 0 ? nil : leaderTimeMs - min(timeMs, leaderTimeMs)
    }
}

extension FollowStatus {
    /// The status when etcd orders.
    package init(_ status: ConsortiumStatus, height: UInt64) {
        self.init(
            isConnected: status.isConnected, leaderHeight: status.height ?? 0, height: height,
            heardMs: status.height == nil ? 0 : 1, problem: status.problem)
    }
}

/// Blocks that were dated too far back on arrival. They are remembered because a later checkpoint
/// covers them anyway.
package struct MisdatedBlocks: Sendable {
    package private(set) var count = 0
    /// The newest of them, and how old it was when it came.
    package private(set) var newest: (height: UInt64, ageMs: UInt64)?

    mutating func append(_ block: (height: UInt64, ageMs: UInt64)) {
        count += 1
        newest = block
    }
}
