import CLIKit
import ClientKit
import Channels
import ChannelsContract
import Contracts
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import Proofs
import Testing

@Suite("Verifying a private channel offline", .features)
struct OfflineProofTests {
    @Test func mainVouchesForProofsAndFolders() async throws {
        try await TestNetwork.with(["Maker"]) { network in
            let maker = network[0]
            try await maker.administrator.stamp(
                "channels", ChannelCommand.create("trade", members: [maker.id], challengeMs: 1_000))
            try await network.eventually("the worker anchors the first staff") {
                try maker.mainState.lastAnchor(of: "trade")?.height ?? 0 > 0
            }
            let first = try await maker.channelProofs.anchor(maker.tradeLedger)
            try await prove(maker)
            #expect(try maker.mainState.lastAnchor(of: "trade") == first, "idle, yet anchored")
            #expect(try maker.tradeLedger.engine.state.overlay.value(.salt) != Digest.zero.bytes)
            try await verifyFolder(network)
        }
    }

    private func prove(_ maker: TestMember) async throws {
        let admin = maker.administrator
        let path = "/api/v1/ledger/trade/state-proof/person/"
        #expect(try await admin.get(path + "\(maker.id)").status == 404)
        let file = try await admin.get(path + "\(admin.id)").bytes
        let verifier = ProofVerifier(
            trust: .genesis(maker.node.identity.genesis.bytes), contracts: Installation.contracts)
        let report = try verifier.verify(ofAnyChannel: file)
        #expect(report.channel == "trade" && report.state?.key == StateKey.person(admin.id).bytes)
        // Erasure certificates and access lists must not rest on a channel's word.
        #expect(throws: ProofRefusal.self) { try verifier.verify(file) }

        let proof = try #require(WireChannelProof(file: file))
        var altered = proof
        var unanchored = proof
        altered.entry.value.append(0)
        unanchored.anchor = try await maker.node.proofs.proof(
            ofState: StateKey.lastAnchor("trade").bytes
        ).field
        let bad: [([UInt8], ProofRefusal.Reason)] = [
            (altered.file, .stateMismatch), (unanchored.file, .stateMismatch),
            (file.dropLast(), .damaged), (WireChannelProof.magic, .damaged),
        ]
        for (bytes, reason) in bad {
            let no = #expect(throws: ProofRefusal.self) { try verifier.verify(ofAnyChannel: bytes) }
            #expect(no?.reason == reason)
        }
        #expect(throws: ProofRefusal.self) {
            try ProofVerifier(trust: .genesis([1]), contracts: Installation.contracts).verify(
                ofAnyChannel: file)
        }
    }

    /// Two copies of the node go separate ways, and one is given the other's channel.
    private func verifyFolder(_ network: TestNetwork) async throws {
        let maker = network[0]
        let files = FileManager.default
        let path = maker.directory.path
        let folder = maker.directory.channel("trade").path
        try await network.stop(maker)
        try files.copyItem(atPath: path, toPath: path + "-before")
        try await grow(network, staff: 2)
        try files.moveItem(atPath: folder, toPath: path + "-fork")
        try files.removeItem(atPath: path)
        try files.moveItem(atPath: path + "-before", toPath: path)
        try await grow(network, staff: 1)
        let sound = try await DataVerifier(maker.directory).run()
        #expect(sound.isSound, "\(sound.findings)")

        try files.removeItem(atPath: folder)
        let missing = try await DataVerifier(maker.directory).run()
        #expect(missing.findings.contains { $0.place == folder })
        #expect(missing.blocks < sound.blocks)
        try files.moveItem(atPath: path + "-fork", toPath: folder)
        let damage = try await DataVerifier(maker.directory).run().findings
            .filter { $0.severity == .damage }
        #expect(damage.map(\.reason) == ["the chain differs from its anchor on main"])
    }

    private func grow(_ network: TestNetwork, staff: Int) async throws {
        try await network.start(network[0])
        let trade = try await network.value("it opens") { network[0].node.ledgers["trade"] }
        for _ in 0..<staff {
            let person = try await network[0].enrol(.auditor)
            try await network.eventually("relayed") {
                try trade.engine.state.person(person.id) != nil
            }
            try await network[0].channelProofs.anchor(trade)
        }
        try await network.stop(network[0])
    }
}
