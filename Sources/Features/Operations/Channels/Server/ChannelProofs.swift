package import CairnKit
import ChannelsContract

/// Anchors channels on main, and proves entries of one ledger to the contracts of another.
package struct ChannelProofs: Sendable {
    let main: ChannelLedger
    /// Milliseconds since 1970.
    let clock: @Sendable () -> UInt64

    /// Each refusal means that another member's anchor came first.
    private static let attemptsMax = 4

    package init(main: ChannelLedger, clock: @escaping @Sendable () -> UInt64) {
        self.main = main
        self.clock = clock
    }

    /// Proves main's present entries, for `StateOverlay.provenOnMain`.
    package func ofMain(_ keys: [StateKey]) async throws -> [UInt8] {
        let head = try await main.currentFinalHead()
        var proof = WireEntriesProof()
        proof.head = head.wire
        proof.entries = try main.engine.state.proofs(of: keys, at: head.height)
        return Wire.encode(proof)
    }

    /// Anchors a channel and proves its present entries, for `StateOverlay.proven`.
    package func ofChannel(_ channel: ChannelLedger, _ keys: [StateKey]) async throws -> [UInt8] {
        try await anchored(channel, keys, at: anchor(channel).height)
    }

    /// Proves entries under the anchor of that height. It needs no other member.
    package func anchored(_ channel: ChannelLedger, _ keys: [StateKey], at height: UInt64) throws
        -> [UInt8]
    {
        var proof = WireEntriesProof()
        proof.height = height
        proof.entries = try channel.engine.state.proofs(of: keys, at: height)
        return Wire.encode(proof)
    }

    /// An anchor that covers all that this node has applied, recorded now if there is none.
    @discardableResult
    package func anchor(_ channel: ChannelLedger) async throws -> WireAnchorState {
        let anchor = try await record(channel.currentFinalHead(), of: channel)
        // Another member's anchor can be ahead of this node.
        if channel.engine.head.tip.log.size < anchor.size {
            _ = try await channel.finality.wait(
                covering: anchor.size - 1, atMostMs: channel.finalWaitMs)
        }
        return anchor
    }

    /// Anchors what is already final. It needs no other member of the channel.
    package func anchorFinal(_ channel: ChannelLedger) async throws {
        guard let final = try channel.finality.final() else { return }
        _ = try await record(channel.finalHead(in: final), of: channel)
    }

    func lastAnchor(_ channel: ChannelLedger) throws -> WireAnchorState {
        guard let last = try main.engine.state.overlay.lastAnchor(of: channel.name) else {
            throw NodeError(.notFound, "main has no channel \(channel.name)")
        }
        return last
    }

    private func record(_ head: ChannelLedger.FinalHead, of channel: ChannelLedger) async throws
        -> WireAnchorState
    {
        for _ in 0..<ChannelProofs.attemptsMax {
            let last = try lastAnchor(channel)
            if let own = try channel.finality.root(size: last.size), own != Digest(last.root) {
                throw NodeError(
                    .damaged, "the history of channel \(channel.name) differs from its anchor",
                    hint: "keep this node's files as evidence, and tell the other members")
            }
            if last.height >= head.height { return last }
            guard let anchor = try command(head, after: last, channel) else { break }
            let done = try await main.engine.act(
                .channels, ChannelCommand.bytes(channel.name, .anchor(anchor)), nowMs: clock())
            if let refusal = done.refusal, refusal != .proofStale {
                throw NodeError(.conflict, "main refused an anchor of \(channel.name): \(refusal)")
            }
        }
        throw NodeError(
            .unavailable, "channel \(channel.name) has no checkpoint that main would accept yet",
            hint: "a quorum of its members must cosign with the keys that main lists")
    }

    /// `nil` if main would refuse it, which every member would have to store.
    private func command(
        _ head: ChannelLedger.FinalHead, after last: WireAnchorState, _ channel: ChannelLedger
    ) throws -> WireAnchorChannel? {
        let state = main.engine.state.overlay
        let name = channel.name
        let signers = try state.validators(among: state.channel(name)?.memberIDs ?? [])
        guard (try? signers.verify(head.wire, network: main.engine.network, channel: name)) != nil,
            let path = try channel.reader.tiles(size: head.logSize).consistency(from: last.size)
        else { return nil }
        var anchor = WireAnchorChannel()
        anchor.head = head.wire
        anchor.since.size = last.size
        anchor.since.path = path.map { $0.bytes.field }
        return anchor
    }
}

extension ChannelProofs: ChannelProofSource {
    package func proof(ofState key: [UInt8], on channel: ChannelLedger, main maker: ProofMaker)
        async throws -> [UInt8]
    {
        let height = try await anchor(channel).height
        var proof = WireChannelProof()
        proof.entry = try channel.engine.state.proofs(of: [StateKey(bytes: key)], at: height)[0]
        guard proof.entry.present else {
            throw NodeError(
                .notFound, "channel \(channel.name) has no such entry",
                hint: "a channel proves no absence, because that would reveal another entry")
        }
        _ = try await main.currentFinalHead()
        let anchor = StateKey.anchor(channel.name, height: height)
        proof.anchor = try await maker.proof(ofState: anchor.bytes).field
        return proof.file
    }
}
