import CivilTime
package import FHIR
package import Identity
package import LedgerCore

/// Builds the value of the header `Cairn-Stamp`: the author's signature on a FHIR request.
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

    /// How long before now a signature is valid, to allow for clock skew.
    package static let beforeMs = Duration.minutes(1).ms
    /// How long after now a signature is valid: enough for a request and its retries. With
    /// `beforeMs`, it is below the maximum window, by default 10 minutes.
    package static let afterMs: UInt64 = 240_000
    /// The shortest validity that leaves time to reach the ledger.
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

    /// A request's signature header, and the intents that it covers.
    package struct Stamp: Hashable, Sendable {
        /// The value of `Cairn-Stamp`.
        package let header: String
        /// Ids of the signed intents, in order, which are the transaction ids.
        package let intents: [Digest]
    }

    /// Signs one resource as it will be sent.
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

    /// Signs the deletion of a record's newest version.
    package func deletion(of follows: StampedRequest.Follows) throws -> Stamp {
        try write([], follows: follows)
    }

    /// Begins a signature over streamed content, such as a file.
    package func begin(follows: StampedRequest.Follows? = nil) -> Pending {
        Pending(builder: self, request: request(follows: follows))
    }

    /// Signs a transaction (one intent) or a batch (one intent per writing entry).
    ///
    /// - Returns: `nil` if the node must sign instead: nothing writes, the writes exceed one
    ///   intent, or an entry is a delete, patch or conditional update, whose previous version only
    ///   a separate request can name.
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

    /// Restarts a signature with the same seed and derived values, and a window that starts now.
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
    /// A signature that awaits the commitment to content still being read.
    package struct Pending: Sendable {
        let builder: StampBuilder
        let request: StampedRequest

        /// The same with a window that starts now.
        package func again() -> Pending { builder.begin(again: request) }

        /// What the commitment is keyed with.
        package var secret: Digest { request.secret(0) }

        /// Signs the commitment from `Commitment.Hasher(secret:)`.
        package func finish(_ commitment: Commitment, isConditional: Bool = false) throws -> Stamp {
            let write = StampedRequest.Write(commitment: commitment, conditional: isConditional)
            return try builder.sign(request, [builder.id(request, [write], first: 0)])
        }
    }
}

/// Selects a bundle's writing entries, which client and node both number from 0 in bundle order.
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
