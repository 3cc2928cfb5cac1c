@testable import Bridges
import BridgesContract
import ChannelsContract
import Contracts
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import ChannelTestSupport
@testable import NodeTestSupport
import Testing

@Suite("Nodes of two networks keep a bridge", .features)
struct BridgeNetworkTests {
    private struct Greeter: BridgeCallHandler {
        func answer(_ call: BridgeCall) throws -> (any Encodable)? {
            guard ["greet", "farewell"].contains(call.name) else { return nil }
            return "\(try call.question(as: String.self)) from \(call.member) in \(call.network)"
        }

        func outlastsBridge(_ name: String) -> Bool { name == "farewell" }
    }

    private func post(_ body: some Encodable, _ route: String, to member: TestMember) async throws
        -> TestReply
    {
        try await member.administrator.send(
            "POST", "/api/v1/bridges/\(route)", body: [UInt8](JSONEncoder().encode(body)))
    }

    @Test func membersCallEachOtherUntilTheyOrTheBridgeAreRemoved() async throws {
        try await TestNetwork.bridged(["Hospital", "Insurer", "Lab"], ["Clinic"]) { home, abroad in
            let clinic = abroad[0]
            for member in [home[1], clinic] {
                member.node.services.add(Greeter(), as: (any BridgeCallHandler).self)
            }
            func ask(_ name: String) async throws -> String {
                try await clinic.node.bridgeCalls.ask(home[1].id, in: home.id, name, "Ada")
            }
            #expect(try await ask("greet") == "Ada from \(clinic.id) in \(abroad.id)")
            let unknown = await #expect(throws: NodeError.self) { try await ask("other") }
            #expect(unknown?.code == .notFound)

            let lab = home[2].node.services[BridgeLedger.self]
            let own = WireBridgeEnvelope(to: clinic.id.bytes.field, in: abroad.id.bytes.field, lab)
            var borrowed = own
            var old = own
            borrowed.sender = home[0].id.bytes.field
            old.timeMs -= 600_000
            for (envelope, status) in [(own, 200), (borrowed, 403), (old, 403)] {
                #expect(try await post(envelope.signed(lab), "call", to: clinic).status == status)
            }

            let remove = BridgeCommand.remove("abroad")
            await #expect(throws: SharingParty.Refused.self) {
                try await home[0].administrator.stamp("bridges", remove)
            }
            try await home.vote(remove)
            try await clinic.administrator.wait("/api/v1/bridges", for: "closed", "Insurer")
            let closed = await #expect(throws: NodeError.self) { try await ask("greet") }
            #expect(closed?.code == .conflict)
            #expect(try await ask("farewell").hasPrefix("Ada"))

            let last = try own.signed(lab)
            try await home.stop(home[2])
            var command = WireMembersCommand()
            command.strike.member = home[2].id.bytes.field
            try await home[0].administrator.stamp(
                "members", Wire.encode(command), version: 3, approvedBy: [home[1].administrator])
            try await abroad.untilBridges("the removal is followed") { $0.members.count == 2 }
            #expect(try await post(last, "call", to: clinic).status == 403)
        }
    }

    @Test func oneOfTwoIsRemovedWhileItsNodeIsDownAndThenAShorterForkAppears() async throws {
        try await TestNetwork.bridged(["Hospital", "Lab"], ["Clinic"]) { home, abroad in
            let clinic = abroad[0]
            let lab = home[1].node.services[BridgeLedger.self]
            let call = try WireBridgeEnvelope(
                to: clinic.id.bytes.field, in: abroad.id.bytes.field, lab
            ).signed(lab)
            #expect(try await post(call, "call", to: clinic).status == 200)
            let ledger = clinic.node.services[BridgeLedger.self]
            let early = try await ledger.offer(to: home.id, receipts: [], since: 0)
            try await home.stop(home[1])
            var command = WireMembersCommand()
            command.strike.member = home[1].id.bytes.field
            try await home[0].administrator.stamp(
                "members", Wire.encode(command), version: 3, approvedBy: [home[1].administrator])
            try await clinic.administrator.wait("/readyz", for: "a bridge is outdated")
            #expect(try await post(call, "call", to: clinic).status == 403)
            try await abroad.bridge(to: home, named: "home")
            try await abroad.untilBridges("the vote reopens it") { $0.isOpen }
            let hospital = home[0].node.services[BridgeLedger.self]
            try await home.eventually("the hospital knows") {
                try hospital.state.isInStep(hospital.bridge(abroad.id))
            }

            // The clinic signs the same header in a log with other leaves before it.
            var fork = try required(early.decodedProof())
            let honest = try required(fork.head.unverifiedCheckpoint)
            let path = fork.head.seal.path.map { _ in Digest.zero }
            let root = MerkleTree.root(
                leaf: BlockHash.of(header: [UInt8](fork.head.seal.header)),
                index: fork.head.seal.leaf, size: honest.size, path: path)
            var rival = try Checkpoint(
                origin: honest.origin, size: honest.size, root: required(root))
            let signer = CheckpointSigner(
                channel: "main", keys: clinic.node.engine.keys, clock: ledger.clock)
            rival.signatures = [try signer.witness(rival)]
            fork.head.checkpoint = Array(rival.note.utf8).field
            fork.head.seal.path = path.map { $0.bytes.field }
            let request = ProofExchange(proof: Base64.encode(Wire.encode(fork)), acceptedSize: 0)
            try await home.eventually("the relay proves the fork") {
                try await post(request, "relay", to: home[0]).status == 409
            }
            #expect(try hospital.bridge(abroad.id).size > rival.size)
        }
    }

    @Test func aNodeProvesOnlyReceiptsAndFreezesOnAFork() async throws {
        try await TestNetwork.with(["Clinic"]) { network in
            let clinic = network[0]
            var other = try BridgedState("other")
            other.timeMs = network.nowMs + 600_000
            var terms = WireBridgeTerms()
            terms.name = "clinic"
            terms.network = network.id.bytes.field
            terms.validators = try clinic.node.engine.state.overlay.validators()
            try other.vote(BridgeCommand.bytes(.add(terms)))
            var size: UInt64 = 0
            func relay(_ keys: [StateKey]) async throws -> Int {
                let proof = try other.proof(keys, for: network.id, since: size)
                let request = ProofExchange(
                    proof: Base64.encode(Wire.encode(proof)),
                    acceptedSize: try other.state.bridge(network.id)?.size ?? 0)
                let reply = try await post(request, "relay", to: clinic)
                guard reply.status == 200 else { return reply.status }
                let answer = try JSONDecoder().decode(ProofExchange.self, from: Data(reply.bytes))
                let bytes = try required(answer.proof.flatMap(Base64.decode))
                let receipts = try required(WireBridgeProof(command: bytes))
                #expect(receipts.entries.map(\.present) == proof.entries.map(\.present))
                size = answer.acceptedSize
                try other.take(receipts)
                return reply.status
            }
            #expect(try await relay([]) == 404)
            // The other network has no node, so the clinic's relay gets a 404 from its own.
            try await network.vote(other.trusted(as: "other", url: clinic.url))
            #expect(try await relay([]) == 200)
            let fork = other
            let id = try other.send(1, to: network.id)
            #expect(try await relay([.bridgeMessage(id)]) == 200)
            #expect(try other.log == [#"refused("unknown-contract")"#])
            other = fork
            #expect(try await relay([]) == 409)
            try await clinic.administrator.wait("/readyz", for: "a bridge is frozen")
        }
    }
}
