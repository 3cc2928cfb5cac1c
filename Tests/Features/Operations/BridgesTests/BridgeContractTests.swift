@testable import BridgesContract
import ChannelsContract
import Contracts
import LedgerCore
import TestSupport
import Testing

@Suite("A relay can delay a bridge's messages, but not forge or repeat them")
final class BridgeContractTests {
    private var home: BridgedState
    private var abroad: BridgedState

    init() throws {
        home = try BridgedState("home")
        abroad = try BridgedState("abroad")
        try home.vote(abroad.trusted(as: "abroad"))
        try abroad.vote(home.trusted(as: "home"))
        for _ in 0..<2 { try relay([]) }
    }

    private func relay(_ ids: [Digest]) throws {
        try abroad.take(home.proof(ids.map(StateKey.bridgeMessage), for: abroad))
        try home.take(abroad.proof(ids.map(StateKey.bridgeReceipt), for: home))
    }

    private func send(_ byte: UInt8) throws -> Digest { try home.send(byte, to: abroad.id) }

    private func expect(_ reason: RefusalReason, _ body: () throws -> Any) {
        let refusal = #expect(throws: Refusal.self) { try body() }
        #expect(refusal?.reason == reason)
    }

    @Test func eachOutcomeIsReportedOnce() throws {
        let ids = try [1, 1, 0, 2].map(send)
        try relay(ids.dropLast())
        abroad.timeMs += 1_000
        for _ in 0..<2 { try relay(ids) }
        #expect(try abroad.log == ["[1]", "[1]"])
        let rest = [#"refused("unknown-subject")"#, "timedOut"]
        #expect(try home.log == ["acknowledged([1])", "acknowledged([1])"] + rest)
        #expect(try abroad.take(home.proof(for: abroad)) == .alreadyExists)
    }

    @Test(arguments: UInt64(1)...4)
    func proofsMayBeRepeatedReorderedAndLost(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var ids = [Digest]()
        var out = [WireBridgeProof]()
        var back = [WireBridgeProof]()
        for byte in UInt8(1)...20 {
            ids.append(try send(byte))
            let some = ids.shuffled(using: &random).prefix(3)
            out.append(try home.proof(some.map(StateKey.bridgeMessage), for: abroad))
            back.append(try abroad.proof(some.map(StateKey.bridgeReceipt), for: home))
            for proof in out.suffix(4).shuffled(using: &random).prefix(2) { try abroad.take(proof) }
            for proof in back.suffix(4).shuffled(using: &random).prefix(2) { try home.take(proof) }
            home.timeMs += 200
            abroad.timeMs += 200
        }
        try relay(ids)
        let received = try abroad.log
        let ended = try home.log
        #expect(Set(received).count == received.count && (1..<20).contains(received.count))
        let late = [String](repeating: "timedOut", count: 20 - received.count)
        #expect(ended.sorted() == received.map { "acknowledged(\($0))" }.sorted() + late)
    }

    @Test func onlyValidatorsProveButAllMembersAreKnown() throws {
        try home.setMembers([0, 1, 2, 3, 4, 5])
        try home.seat([0, 1, 2, 3])
        // A release without validators could not read the other members.
        #expect(try abroad.take(home.proof(for: abroad)) == .proofInvalid)
        try abroad.seat()
        #expect(try abroad.take(home.proof(for: abroad)) == nil)
        let bridge = try #require(try abroad.state.bridge(home.id))
        #expect(bridge.members.count == 6 && bridge.checkpointKeys.count == 4)
        #expect(bridge.members.allSatisfy { bridge.key(of: $0.id) != nil })

        let message = [StateKey.bridgeMessage(try send(1))]
        let outvoted = try home.proof(message, for: abroad, signers: [2, 3, 4, 5])
        #expect(try abroad.take(outvoted) == .proofInvalid)
        #expect(try abroad.take(home.proof(message, for: abroad, signers: [1, 2, 3])) == nil)
        #expect(try abroad.log == ["[1]"])
    }

    @Test func noAlteredProofHasAnEffect() throws {
        let proof = try home.proof([.bridgeMessage(send(1))], for: abroad, signers: [0, 1])
        let bytes = Wire.encode(proof)
        for place in stride(from: 0, to: bytes.count, by: 3) {
            var altered = bytes
            altered[place] ^= 0x10
            #expect(try abroad.run(.relay(altered.field)) != nil, "byte \(place)")
        }
        #expect(try abroad.take(proof) == nil)
        #expect(try abroad.take(proof) == .alreadyExists)
    }

    @Test func aRemovedMemberNoLongerCounts() throws {
        let before = try home.proof(for: abroad)
        try home.setMembers([0, 1, 3])
        #expect(try abroad.take(home.proof(for: abroad, signers: [0, 3])) == .proofInvalid)
        try relay([])
        #expect(try abroad.take(before) == .proofStale)
        let keys = [StateKey.bridgeMessage(try send(1))]
        for signers: [UInt8] in [[0, 2], [0, 0]] {
            let proof = try home.proof(keys, for: abroad, signers: signers)
            #expect(try abroad.take(proof) == .proofInvalid)
        }
        #expect(try abroad.take(home.proof(keys, for: abroad, signers: [0, 3])) == nil)
    }

    @Test func rotationsAreFollowedWithoutAQuorumOfOldKeys() throws {
        var thief = home
        for number: UInt8 in [0, 1, 2] { _ = try home.rotate(number) }
        let changes = try home.rotate(0)
        #expect(try abroad.take(home.proof(for: abroad)) == .proofInvalid)
        #expect(try abroad.run(changes) == nil)
        #expect(try abroad.take(thief.proof(for: abroad)) == .proofInvalid)
        try relay([send(1)])
        #expect(try home.log == ["acknowledged([1])"])
        #expect(try abroad.run(changes) == .alreadyExists)
        #expect(try abroad.run(thief.rotate(0)) == .alreadyExists)
        #expect(try abroad.state.bridge(home.id)?.keyChanges == [])
    }

    @Test(arguments: [false, true])
    func oneOfTwoMembersCannotTakeOverUntilTheOtherResignsOrAVote(resigns: Bool) throws {
        try home.setMembers([0, 1])
        try relay([])
        let before = try home.proof(for: abroad)
        #expect(try abroad.take(home.proof(for: abroad, signers: [0])) == .proofInvalid)
        try home.setMembers([0])
        let id = try send(1)
        #expect(try abroad.take(home.proof([.bridgeMessage(id)], for: abroad)) == nil)
        #expect(try abroad.take(before) == .proofStale)
        #expect(try abroad.run(home.resignation(of: 1, signedBy: 0)) == .proofInvalid)
        try relay([id])
        #expect(try abroad.log == [])
        expect(.bridgeClosed) { try abroad.send(1, to: home.id) }
        if resigns {
            #expect(try abroad.run(home.resignation(of: 1, signedBy: 1)) == nil)
        } else {
            try abroad.vote(home.trusted(as: "home"))
        }
        #expect(try abroad.take(home.proof(for: abroad, signers: [1])) == .proofInvalid)
        try relay([id])
        #expect(try abroad.log == ["[1]"] && abroad.state.bridge(home.id)?.isOpen == true)
    }

    @Test func anOldProofDoesNotUndoAResignation() throws {
        let before = try home.proof([.bridgeMessage(send(1))], for: abroad)
        #expect(try abroad.run(home.resignation(of: 2, signedBy: 2)) == nil)
        #expect(try abroad.take(before) == nil)
        #expect(try abroad.state.bridge(home.id)?.members.count == 2)
    }

    @Test(arguments: [false, true])
    func aShorterForkFreezesByItsTimeOrByAPath(isNewer: Bool) throws {
        var fork = abroad
        let honest = try abroad.proof(for: home)
        try relay([send(1)])
        try fork.send(9, to: home.id)
        if isNewer { fork.timeMs += 1 }
        var evidence = try fork.proof(for: home)
        if !isNewer {
            #expect(try home.take(evidence) == .proofStale)
            let rival = evidence.head
            let size = evidence.head.seal.leaf + 1
            evidence = try abroad.proof([], for: home.id, since: size)
            evidence.rival = honest.head
            #expect(try home.take(evidence) == .proofStale)
            evidence.rival = rival
        }
        #expect(try home.take(evidence) == nil)
        #expect(try home.state.bridge(abroad.id)?.isFrozen == true)

        // The evidence is on the ledger, so any member could repeat it after the vote.
        home.timeMs += 10
        abroad.timeMs += 10
        try home.vote(abroad.trusted(as: "abroad"))
        #expect(try home.take(evidence) == .proofStale)
        try relay([])
        #expect(try home.state.bridge(abroad.id)?.isOpen == true)
    }

    @Test func aMessageEndsAlthoughTheOtherSideClosedAndFellSilent() throws {
        _ = try send(1)
        try abroad.vote(BridgeCommand.remove("home"))
        try relay([])
        home.timeMs += Delivery.graceMs + 1_000
        try home.run(.abandon(abroad.id.bytes.field))
        #expect(try home.log == ["abandoned"])
    }

    @Test func pendingMessagesAreLimited() throws {
        var bridge = try #require(try home.state.bridge(abroad.id))
        bridge.pending = Array(repeating: bridge.network, count: BridgeMessage.pendingMax - 1)
        home.state.set(.bridge(abroad.id), bridge)
        let last = try send(1)
        expect(.bridgeFull) { try send(2) }
        try relay([last])
        _ = try send(2)
    }

    @Test func aFullProofFitsAnIntent() throws {
        let payload = [UInt8](repeating: 1, count: BridgeMessage.bytesMax)
        let member = try #require(Identifier(payload.prefix(16)))
        let context = home.context
        let keys = try (0..<2 * WireBridgeProof.batchMax).map { _ in
            StateKey.bridgeMessage(
                try home.state.send(
                    payload, from: Echo.self, by: member, to: abroad.id, deadlineMs: 2_000, context)
            )
        }
        // With paths as in a state of a billion entries, and in base64.
        let bytes = try Wire.encode(home.proof(keys, for: abroad)).count + keys.count * 30 * 34
        #expect(bytes * 4 / 3 < WireLimit.intentBytes)
    }

    @Test func anOldProofDoesNotUndoAVote() throws {
        let before = try home.proof(for: abroad)
        try home.setMembers([0])
        #expect(try abroad.take(home.proof(for: abroad)) == .proofInvalid)
        try abroad.vote(home.trusted(as: "home"))
        #expect(try abroad.take(before) == .proofInvalid)
        #expect(try abroad.take(home.proof(for: abroad)) == nil)
    }

    @Test func aThirdNetworkSpeaksOnlyForItself() throws {
        var third = try BridgedState("third")
        try third.vote(home.trusted(as: "home"))
        expect(.bridgeClosed) { try third.send(1, to: home.id) }
        var proof = try third.proof(for: home)
        #expect(try home.take(proof) == .unknownBridge)
        proof.network = abroad.id.bytes.field
        #expect(try home.take(proof) == .proofInvalid)

        expect(.alreadyExists) { try home.vote(third.trusted(as: "abroad")) }
        try home.vote(third.trusted(as: "third"))
        let id = try send(1)
        #expect(try third.take(home.proof([.bridgeMessage(id)], for: third)) == .proofInvalid)
        var receipt = WireBridgeReceipt()
        receipt.timedOut = true
        third.state.set(.bridgeReceipt(id), receipt)
        #expect(try home.take(third.proof([.bridgeReceipt(id)], for: home)) == .proofInvalid)
        let other = try abroad.send(1, to: home.id)
        third.state.set(.bridgeMessage(other), try #require(try abroad.state.message(other)).wire)
        #expect(try home.take(third.proof([.bridgeMessage(other)], for: home)) == .proofInvalid)
    }

    @Test(arguments: [0, 3])
    func aForkFreezesTheBridgeUntilAVote(longerBy blocks: Int) throws {
        var fork = abroad
        try relay([send(1)])
        _ = try send(2)
        for _ in 0..<blocks { _ = try fork.proof(for: home) }
        var minority = fork
        #expect(try home.take(minority.proof(for: home, signers: [0])) == .proofInvalid)
        #expect(try home.take(fork.proof(for: home)) == nil)
        #expect(try home.log == ["acknowledged([1])", "abandoned"])
        #expect(try home.take(abroad.proof(for: home)) == .bridgeFrozen)
        expect(.bridgeClosed) { try send(3) }
        try home.vote(abroad.trusted(as: "abroad"))
        try relay([])
        try relay([send(4)])
        #expect(try abroad.log == ["[1]", "[4]"])
    }

    @Test func aRemovedBridgeTakesReceiptsAndThenGivesUp() throws {
        let ids = try [1, 2, 3].map(send)
        let abandon = WireBridgesCommand.OneOf_Command.abandon(abroad.id.bytes.field)
        var stillOpen = home
        stillOpen.timeMs += 2 * Delivery.graceMs
        #expect(try stillOpen.run(abandon) == .alreadyExists)
        try home.vote(BridgeCommand.remove("abroad"))
        try relay([ids[0]])
        expect(.bridgeClosed) { try abroad.send(1, to: home.id) }
        try abroad.vote(BridgeCommand.remove("home"))
        try relay([ids[1]])
        home.timeMs += Delivery.graceMs
        #expect(try home.run(abandon) == .alreadyExists)
        home.timeMs += 1_000
        #expect(try home.run(abandon) == nil)
        #expect(try home.log == ["acknowledged([1])", #"refused("bridge-closed")"#, "abandoned"])
    }

    @Test func aPausedContractIsNotRun() throws {
        let id = try send(1)
        home.pauseEcho(true)
        abroad.pauseEcho(true)
        try relay([id])
        #expect(try home.log + abroad.log == [])
        home.pauseEcho(false)
        try relay([id])
        #expect(try home.log == [#"refused("contract-paused")"#])
    }
}
