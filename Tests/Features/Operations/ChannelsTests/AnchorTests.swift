import ChannelsContract
import Contracts
import FeatureKit
import LedgerCore
import LedgerRuntime
@testable import NodeTestSupport
import Testing

/// A history of the channel `trade` that its members make up, from its true block 0.
private struct History {
    private var header: Header
    private var log: LogTree
    private var tile: [Digest]

    init(_ member: TestMember) throws {
        let block = try #require(try member.mainState.founding(of: "trade")).block(
            Execution(
                contracts: ContractRegistry([]), network: member.node.engine.network,
                channel: "trade", ordering: .local, entry: { _ in nil }, page: { _ in nil },
                isAccepted: { _ in false }, members: { [] }))
        header = block.header
        log = block.tip.log
        tile = block.tiles[0].hashes
    }

    /// With one more block, after which the state is this one value.
    func adding(_ value: UInt8) -> History {
        var next = self
        next.header.height = header.height + 100
        next.header.logSize = log.size
        next.header.stateRoot = Self.proof(value).root(of: StateTree.path(of: StateKey.roll.bytes))
        next.tile = next.log.append([BlockHash.of(header: next.header.bytes)])[0].hashes
        return next
    }

    private static func proof(_ value: UInt8) -> StateProof {
        StateProof(place: .present(value: [value]), siblings: [])
    }

    func proof(_ value: UInt8) -> [UInt8] {
        var proof = WireEntriesProof()
        proof.height = header.height
        proof.entries = [WireProvenState(key: StateKey.roll.bytes, proof: Self.proof(value))]
        return Wire.encode(proof)
    }

    func anchor(since size: UInt64, by signers: [TestMember], as channel: String = "trade") throws
        -> WireAnchorChannel
    {
        let origin = Checkpoint.origin(network: header.network, channel: channel)
        var checkpoint = Checkpoint(origin: origin, size: log.size, root: log.root)
        for signer in signers { try signer.cosign(&checkpoint) }
        let tiles = TileReader(size: log.size) { [tile] _, _ in tile }
        var anchor = WireAnchorChannel()
        anchor.head.checkpoint = Array(checkpoint.note.utf8).field
        anchor.head.seal.header = header.bytes.field
        anchor.head.seal.leaf = header.logSize
        anchor.head.seal.path = try (tiles.inclusion(of: header.logSize) ?? []).map(\.bytes.field)
        anchor.since.size = size
        anchor.since.path = try (tiles.consistency(from: size) ?? []).map(\.bytes.field)
        return anchor
    }
}

@Suite("Anchors", .features)
struct AnchorTests {
    @Test func notEvenAllMembersCanRewriteAnAnchoredHistory() async throws {
        try await TestNetwork.with(["Maker", "Pharmacy", "Rival"]) { network in
            let maker = network[0]
            let rival = network[2]
            let both = [network[0], network[1]]
            let create = ChannelCommand.create("trade", members: both.map(\.id))
            for member in both { try await member.administrator.stamp("channels", create) }
            let start = try History(maker)
            let first = start.adding(1)
            let second = start.adding(1).adding(2)
            let good = try first.anchor(since: 1, by: both)
            #expect(try await maker.refusal(of: .anchor(good)) == nil)
            let next = try second.anchor(since: 2, by: both)
            var swapped = next
            swapped.head.seal = try first.adding(9).anchor(since: 2, by: both).head.seal
            let fork = start.adding(9).adding(2)
            let bad: [(WireAnchorChannel, RefusalReason)] = try [
                (second.anchor(since: 2, by: [maker, maker]), .proofInvalid),
                (second.anchor(since: 2, by: [maker, rival]), .proofInvalid),
                (second.anchor(since: 2, by: both, as: "main"), .proofInvalid),
                (swapped, .proofInvalid), (first.anchor(since: 2, by: both), .proofStale),
                (fork.anchor(since: 1, by: both), .proofStale),
                (fork.anchor(since: 2, by: both), .historyDiffers),
            ]
            for (step, (anchor, reason)) in bad.enumerated() {
                #expect(try await maker.refusal(of: .anchor(anchor)) == reason, "step \(step)")
            }
            #expect(try await rival.refusal(of: .anchor(next)) == .policyNotMet)
            #expect(try await maker.refusal(of: .anchor(next)) == nil)

            let state = maker.mainState
            let old = try state.proven(first.proof(1), inChannel: "trade")
            #expect(try old.height == 100 && old.value(.roll) == [1])
            let invalid = Refusal(.proofInvalid)
            #expect(throws: invalid) { try old.value(.parameters) }
            #expect(throws: invalid) { try old.value(.roll, as: WireMembersRoll.self) }
            #expect(throws: invalid) { try state.proven(second.proof(2), inChannel: "other") }
            for proof in [second.proof(1), second.adding(3).proof(3), [0xff]] {
                #expect(throws: invalid) { try state.proven(proof, inChannel: "trade") }
            }
        }
    }
}
