/// The end of a node's hash chain of deferred writes.
package struct OutboxHead: Hashable, Sendable {
    /// The number of the last entry.
    package var counter: UInt64
    /// The hash of the chain up to that entry.
    package var link: Digest

    /// The head before the first entry.
    package static let empty = OutboxHead(counter: 0, link: .zero)

    package init(counter: UInt64, link: Digest) {
        self.counter = counter
        self.link = link
    }
}

/// Marks a transaction that its node accepted while offline. The node's signature on the submission
/// covers it; the intent, and so the transaction's id, does not.
package struct Deferral: Hashable, Sendable {
    /// The entry's number in the node's outbox, from 1.
    package var counter: UInt64
    /// The link of the entry before.
    package var previous: Digest
    /// When the node claims to have accepted the write, in ms since 1970.
    package var claimedMs: UInt64

    /// The entry that follows `head`.
    package init(after head: OutboxHead, claimedMs: UInt64) {
        // An overflow gives 0, which no transaction can carry.
        counter = head.counter &+ 1
        previous = head.link
        self.claimedMs = claimedMs
    }

    init(_ wire: WireDeferral) throws(MalformedBytes) {
        guard wire.counter > 0 else { throw MalformedBytes("deferral", .badField) }
        counter = wire.counter
        previous = try Digest(field: wire.previous, of: "deferral")
        claimedMs = wire.claimedMs
    }

    var wire: WireDeferral {
        var wire = WireDeferral()
        wire.counter = counter
        wire.previous = previous.bytes.field
        wire.claimedMs = claimedMs
        return wire
    }

    /// Whether this is the next entry after `head`.
    package func follows(_ head: OutboxHead) -> Bool {
        counter == head.counter &+ 1 && previous == head.link
    }
}

extension UnverifiedTransaction {
    /// The outbox's head after this entry; `nil` without a deferral.
    ///
    /// The link does not cover the stamps, so a node can add a release or sign again without
    /// changing later entries.
    package var outboxHead: OutboxHead? {
        guard let deferral else { return nil }
        let numbers = [deferral.counter, deferral.claimedMs].flatMap { number in
            withUnsafeBytes(of: number.bigEndian) { [UInt8]($0) }
        }
        return OutboxHead(
            counter: deferral.counter,
            link: Domain.outboxLink.digest(
                deferral.previous.bytes, numbers, id.bytes, attachment.bytes))
    }

    /// The same transaction with another deferral, or with none.
    package func deferred(_ deferral: Deferral?) throws(MalformedBytes) -> UnverifiedTransaction {
        try UnverifiedTransaction(
            ReceivedIntent(bytes: intentBytes), stamps: stamps, attachment: attachment,
            deferral: deferral)
    }

    /// The same transaction with other stamps.
    package func stamped(_ stamps: [EStamp]) throws(MalformedBytes) -> UnverifiedTransaction {
        try UnverifiedTransaction(
            ReceivedIntent(bytes: intentBytes), stamps: stamps, attachment: attachment,
            deferral: deferral)
    }
}

extension Submission {
    /// Whether any of its transactions is deferred.
    package var hasDeferral: Bool { transactions.contains { $0.deferral != nil } }
}

extension Block {
    /// The submissions whose transactions have a position in the block.
    ///
    /// Execution skips those that do not decode and, until the ledger takes deferrals or sealed
    /// signers, all that have one. The header's counts show whether it did.
    package func executedSubmissions() throws(MalformedBytes) -> [Submission] {
        let all = Array(try Batch(bytes: batchBytes).decodedSubmissions)
        guard all.contains(where: { $0.hasDeferral || $0.hasSealedSigner }) else { return all }
        let header = try Header(bytes: headerBytes)
        let unsealed = all.filter { !$0.hasSealedSigner }
        return [all, unsealed].first { some in
            some.reduce(0) { $0 + $1.transactions.count }
                == header.acceptedCount + header.refusedCount
        } ?? unsealed.filter { !$0.hasDeferral }
    }
}
