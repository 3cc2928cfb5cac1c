import BridgesContract
import CairnKit
import ChannelsContract

/// Requests and responses both carry messages and receipts. A proof must extend the last accepted
/// one, so relays race; this way the winner does the loser's work too.
extension BridgeRelay {
    /// One round learns the accepted log size, and three open a bridge. The rest allow for lost
    /// races.
    private static let roundsMax = 8

    /// Succeeds only on proof that the oldest message has ended, and that the other network knows
    /// this network's members. If a node claims so without proof, the next node is tried.
    func exchange(_ network: Digest, _ rival: WireFinalHeader?, _ url: String) async throws {
        let oldest = try ledger.outgoing(to: network).first
        var size = UInt64(0)
        var received = [Digest]()
        var isDone = false
        var rival = rival
        for _ in 0..<Self.roundsMax {
            let request = try await ledger.offer(to: network, receipts: received, since: size)
            let reply = try await transport.post(request, to: url, BridgeRoutes.relay)
            size = reply.acceptedSize
            guard let proof = try reply.decodedProof(), Digest(proof.network) == network else {
                continue
            }
            if try ledger.bridge(network).isFrozen { return }
            try await takeKeyChanges(of: reply)
            guard try await take(proof, from: network) else { continue }
            received = proof.ids(StateKey.bridgeMessage)
            if let head = rival, try await compare(head, network, since: size, url) { rival = nil }
            let waiting = try ledger.outgoing(to: network)
            isDone =
                try ledger.state.isInStep(ledger.bridge(network)) && rival == nil
                && (waiting.isEmpty || waiting.first != oldest)
            if isDone, waiting.isEmpty, received.isEmpty { return }
        }
        guard isDone else {
            throw NodeError(.unavailable, "the other network's node gives no up-to-date proof")
        }
    }

    /// Answers another network's relay. The proof is the credential.
    func answer(_ request: ProofExchange) async throws -> ProofExchange {
        try await takeKeyChanges(of: request)
        guard let proof = try request.decodedProof() else {
            guard request.keyChanges != nil else { throw ProofExchange.malformed }
            return ProofExchange(proof: nil, acceptedSize: 0)
        }
        let network = try ledger.bridge(Digest(proof.network)).id
        guard try await take(proof, from: network) else {
            return ProofExchange(proof: nil, acceptedSize: try ledger.bridge(network).size)
        }
        return try await ledger.offer(
            to: network, receipts: proof.ids(StateKey.bridgeMessage), since: request.acceptedSize)
    }

    /// A removed member can prove nothing any more, but can still give up its key.
    func resign(from bridge: WireBridgeState) async throws {
        let request = ProofExchange(
            proof: nil, acceptedSize: 0, keyChanges: try ledger.keyChanges())
        _ = try await transport.withURL(of: bridge) {
            try await transport.post(request, to: $0, BridgeRoutes.relay)
        }
    }

    private func takeKeyChanges(of exchange: ProofExchange) async throws {
        guard let text = exchange.keyChanges else { return }
        guard let list = Base64.decode(text).flatMap({ WireBridgeKeyChanges(command: $0) }) else {
            throw ProofExchange.malformed
        }
        _ = try ledger.bridge(Digest(list.network))
        try await ledger.submit(.changeKeys(list))
    }

    /// - Returns: `false` if the proof is stale; otherwise its entries have been checked.
    private func take(_ proof: WireBridgeProof, from network: Digest) async throws -> Bool {
        let isTaken = try await ledger.submit(.relay(Wire.encode(proof).field))
        let bridge = try ledger.bridge(network)
        guard !bridge.isFrozen else { throw NodeError.bridgeFrozen }
        if isTaken {
            guard bridge.doubted.isEmpty else { throw NodeError.untrustedProof }
        } else if let size = proof.head.unverifiedCheckpoint?.size, size < bridge.size {
            examine(proof.head, of: network)
        }
        return isTaken
    }

    /// Asks for the log's root at a shorter checkpoint's size. Another root freezes the bridge.
    ///
    /// - Returns: whether the node answered.
    private func compare(
        _ rival: WireFinalHeader, _ network: Digest, since size: UInt64, _ url: String
    ) async throws -> Bool {
        var request = try await ledger.offer(to: network, receipts: [], since: size)
        request.acceptedSize = rival.unverifiedCheckpoint?.size ?? 0
        let reply = try await transport.post(request, to: url, BridgeRoutes.relay)
        guard var proof = try reply.decodedProof() else { return false }
        proof.rival = rival
        proof.entries = []
        try await ledger.submit(.relay(Wire.encode(proof).field))
        return true
    }
}
