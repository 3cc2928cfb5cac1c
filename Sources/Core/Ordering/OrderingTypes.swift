/// Which state root a batch asks for.
package enum SealMark: Int, Sendable {
    case none = 0
    /// A root of the state as it is after this batch.
    case now = 1
    /// Starts computing this batch's root, and publishes any root that was started earlier.
    case begin = 2
}

/// An ordered batch of opaque entries, as the single consumer gets it.
package struct OrderedBatch: Sendable, Equatable {
    /// The height of the block that the batch becomes.
    package let height: UInt64
    /// When it was cut, milliseconds since 1970 by this node's clock; the consumer makes block time
    /// of it (never earlier than the previous block's).
    package let timeMs: UInt64
    package let seal: SealMark
    /// In the order of submission. Empty only in a batch cut to publish a state root.
    package let entries: [[UInt8]]
    /// The header that another node built from this batch, which the consumer must reproduce; `nil`
    /// if there is none yet.
    package let header: [UInt8]?
    /// Whether it was decided elsewhere: then the consumer MUST make a block of it, whatever its
    /// time, and wait if the disk is full.
    package let isDecided: Bool

    package init(
        height: UInt64, timeMs: UInt64, seal: SealMark, entries: [[UInt8]],
        header: [UInt8]? = nil, isDecided: Bool = false
    ) {
        self.height = height
        self.timeMs = timeMs
        self.seal = seal
        self.entries = entries
        self.header = header
        self.isDecided = isDecided || header != nil
    }
}

/// What the check says of an entry before it is queued.
package enum OrderingVerdict: Sendable, Equatable {
    case accept
    /// A reason for the submitter; it MUST NOT carry content.
    case refuse(reason: String)
}

/// Why an entry was not queued. Nothing of it is kept.
package enum OrderingError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The queue is at its bound; try again after the given time.
    case full(retryAfterMs: UInt64)
    /// The check refused it.
    case refused(reason: String)
    /// Longer than a batch may be.
    case tooLong(bytesMax: Int)
    /// The service is shutting down.
    case closed
    /// The node that orders cannot be reached; the entry has not left this node.
    case unreachable

    package var description: String {
        switch self {
        case .full(let retryAfterMs): "the ordering queue is full; retry after \(retryAfterMs) ms"
        case .refused(let reason): "refused: \(reason)"
        case .tooLong(let bytesMax): "an entry may have at most \(bytesMax) bytes"
        case .closed: "the ordering service is closed"
        case .unreachable: "the ordering node is not reachable"
        }
    }
}

/// The bounds of the queue and of one batch.
package struct OrderingLimits: Sendable, Equatable {
    /// Queued entries: some seconds of work at full load, then load is shed.
    package var queueEntriesMax = 16_384
    /// Queued bytes: memory is bounded by this.
    package var queueBytesMax = 64 << 20
    /// Entries of a batch; a block's own limit.
    package var batchEntriesMax = 4_096
    /// Bytes of a batch: below the chain's longest record with room for a header.
    package var batchBytesMax = 8 << 20

    package init() {}

    /// Bounds below one would never let anything through.
    var usable: OrderingLimits {
        var limits = self
        limits.queueEntriesMax = max(1, queueEntriesMax)
        limits.batchEntriesMax = max(1, batchEntriesMax)
        limits.batchBytesMax = max(1, batchBytesMax)
        limits.queueBytesMax = max(limits.batchBytesMax, queueBytesMax)
        return limits
    }
}

/// When a batch asks for a state root.
package enum SealRule {
    /// The longest gap between roots while blocks arrive, and before a last one. A root costs a
    /// pass over the changed paths, so it is cheaper when many blocks share it.
    package static let intervalMs: UInt64 = 1_000
    /// A batch this small gets its root at once: it is cheap, and submitters wait for the proof.
    package static let smallBatchEntriesMax = 64
    /// With more bytes ordered since the last root, the root is deferred to a later batch.
    package static let smallBytesMax = 24 << 10
}

/// What an operator sees.
package struct OrderingStatus: Sendable, Equatable {
    package let queuedEntries: Int
    package let queuedBytes: Int
    /// The height of the next batch.
    package let nextHeight: UInt64
    package let isClosed: Bool
}
