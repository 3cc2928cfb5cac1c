package import FHIR
package import Identity
package import LedgerCore

/// Builds the value of the header `Cairn-Stamp`: the author's own stamp on a FHIR request.
///
/// Node and author derive the same intents from the stamp's seed and the request's content, as
/// ``StampedRequest`` says; the header carries the seed and one signature.
package struct StampBuilder: Sendable {
    package let network: Digest
    package let channel: String
    package let author: Identifier
    let key: WalletKey
    /// Whether resources are committed to by their elements, so that a part of one can be shown.
    let byElements: Bool
    let nowMs: @Sendable () -> UInt64

    /// How far a stamp reaches into the past: clocks of author and node differ by seconds.
    package static let beforeMs: UInt64 = 60_000
    /// How far it reaches into the future: a request with all its retries is done by then. Both
    /// together stay below a network's longest window, by default 10 minutes.
    package static let afterMs: UInt64 = 240_000
    /// How long one must hold at least, to be on the ledger by then.
    package static let leastMs: UInt64 = 5_000

    /// - Parameter byElements: the ledger must run version 2 of records.
    package init(
        wallet: Wallet, channel: String, byElements: Bool = false,
        nowMs: @escaping @Sendable () -> UInt64 = WallClock.nowMs
    ) {
        network = wallet.network
        self.channel = channel
        author = wallet.person
        key = wallet.defaultKey
        self.byElements = byElements
        self.nowMs = nowMs
    }

    /// What a stamped request sends, and what it speaks of.
    package struct Stamp: Hashable, Sendable {
        /// The value of `Cairn-Stamp`.
        package let header: String
        /// Ids of the stamped intents, in order: the transactions' ids.
        package let intents: [Digest]
    }

    /// Stamps one resource as it will be sent.
    ///
    /// - Parameters:
    ///   - isConditional: the request carries `If-None-Exist`.
    ///   - follows: the version that an update follows; `nil` creates.
    package func write(
        _ content: ArraySlice<UInt8>, isConditional: Bool = false,
        follows: StampedRequest.Follows? = nil
    ) throws -> Stamp {
        let pending = begin(follows: follows)
        let content = Array(content)
        let commitment = commitment(content, secret: pending.secret) {
            ElementLines.visit(content, $0)
        }
        return try pending.finish(commitment, isConditional: isConditional)
    }

    /// Stamps the deletion of a record's newest version.
    package func deletion(of follows: StampedRequest.Follows) throws -> Stamp {
        try write([], follows: follows)
    }

    /// Begins a stamp on content that passes by in pieces, such as a file.
    package func begin(follows: StampedRequest.Follows? = nil) -> Pending {
        Pending(builder: self, request: request(follows: follows))
    }

    /// Stamps a transaction (one intent) or a batch (one intent for each entry that writes).
    ///
    /// - Returns: `nil` where the author cannot stamp it and the node must on behalf: nothing in it
    ///   writes, more than one intent can hold, or it deletes, patches or updates by a condition,
    ///   which names a record that only a request of its own can follow.
    package func bundle(_ bundle: BundleReader) throws -> Stamp? {
        let writing = bundle.entries.filter(BundleWrites.writes)
        let isTransaction = bundle.kind == .transaction
        guard !writing.isEmpty, !writing.contains(where: BundleWrites.follows),
            !isTransaction || writing.count <= WireLimit.writesPerIntent
        else { return nil }
        let request = request(follows: nil)
        let writes = writing.enumerated().map { index, entry in
            StampedRequest.Write(
                commitment: commitment(
                    Array(entry.resource?.rawBytes ?? []), secret: request.secret(index)
                ) { take in entry.resource.map { ElementLines.visit($0, take) } ?? false },
                conditional: entry.request?.ifNoneExist != nil)
        }
        guard !isTransaction else { return try sign(request, [id(request, writes, first: 0)]) }
        return try sign(
            request, writes.indices.map { id(request, [writes[$0]], first: $0) })
    }

    /// Begins a stamp again whose seed is known: what is derived from that stays, the window starts
    /// now.
    package func begin(again stamp: StampedRequest) -> Pending {
        Pending(builder: self, request: request(seed: stamp.seed, follows: stamp.follows))
    }

    private func request(
        seed: Digest = Fresh.digest(), follows: StampedRequest.Follows?
    ) -> StampedRequest {
        let now = nowMs()
        var request = StampedRequest(
            seed: seed, author: author,
            notBeforeMs: now - min(now, StampBuilder.beforeMs),
            notAfterMs: now + StampBuilder.afterMs, follows: follows)
        request.byElements = byElements
        return request
    }

    private func id(
        _ request: StampedRequest, _ writes: [StampedRequest.Write], first: Int
    ) -> Digest {
        let intent = request.intent(
            network: network, channel: channel, writes: writes, first: first)
        return Intent.id(of: intent.bytes)
    }

    private func sign(_ request: StampedRequest, _ intents: [Digest]) throws -> Stamp {
        var signed = request
        signed.scheme = key.stampScheme
        signed.key = key.id
        signed.signature = try key.signature(over: intents)
        return Stamp(header: signed.header, intents: intents)
    }

    private func commitment(
        _ content: [UInt8], secret: Digest, elements: Commitment.Elements
    ) -> Commitment {
        byElements
            ? Commitment(content: content, secret: secret, elements: elements)
            : Commitment(content: content, secret: secret)
    }
}

extension StampBuilder {
    /// A stamp that waits for the commitment to content still being read.
    package struct Pending: Sendable {
        let builder: StampBuilder
        let request: StampedRequest

        /// The same with a window that starts now.
        package func again() -> Pending { builder.begin(again: request) }

        /// What the commitment is keyed with.
        package var secret: Digest { request.secret(0) }

        /// Stamps the commitment that `Commitment.Hasher(secret:)` gave.
        package func finish(_ commitment: Commitment, isConditional: Bool = false) throws -> Stamp {
            let write = StampedRequest.Write(commitment: commitment, conditional: isConditional)
            return try builder.sign(request, [builder.id(request, [write], first: 0)])
        }
    }
}

/// Which entries of a bundle write: both sides count them alike, from 0 in bundle order.
package enum BundleWrites {
    /// Whether the entry creates, updates or deletes. One that cannot be understood does not.
    package static func writes(_ entry: BundleEntry) -> Bool {
        entry.request?.interaction.writes ?? false
    }

    /// Whether the entry names a record that must exist already, or names one by a query.
    static func follows(_ entry: BundleEntry) -> Bool {
        switch entry.request?.interaction {
        case .delete, .conditionalDelete, .patch, .conditionalPatch, .conditionalUpdate: true
        default: false
        }
    }
}
