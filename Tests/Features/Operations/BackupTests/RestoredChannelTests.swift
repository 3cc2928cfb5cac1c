import Backup
import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import Proofs
import Testing

/// The clinic follows `main` and orders the channel, so only the channel itself can stop a fork.
@Suite("A restored node forks no private channel", .timeLimit(.minutes(5)))
struct RestoredChannelTests {
    @Test func itOrdersOnlyFromTheNewestBlock() async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let (hospital, clinic) = (network[0], network[1])
            try backUp(clinic, as: "before")
            try await network.channel("trade", [clinic, hospital])
            try await network.channel("followed", [hospital, clinic])
            try await addBlock(network)
            try backUp(clinic, as: "old")
            try backUp(hospital, as: "follower")
            #expect(try await orders(hospital, on: "followed"))
            try await addBlock(network)
            try await network.stop(clinic)

            for (backup, isVolumeSnapshot) in [("before", false), ("old", false), ("old", true)] {
                try restore(clinic, from: backup)
                if isVolumeSnapshot {
                    try FileManager.default.removeItem(
                        atPath: clinic.directory.channel("trade").restored)
                }
                try await network.start(clinic)
                try await addBlock(network)
                #expect(hospital.node.ledgers["trade"]?.engine.halted == nil)
                // The other ledgers catch up and go on.
                _ = try await clinic.enrol(.patient)
                try await network.settle("followed", [hospital, clinic])
                try await network.stop(clinic)
            }

            #expect(
                try await DataVerifier(clinic.directory).run().findings.allSatisfy {
                    !$0.place.contains("channel")
                })
            try backUp(clinic, as: "new")
            try restore(clinic, from: "new")
            try await network.start(clinic)
            try await addBlock(network)

            // A lost folder must not take the channel out of the backup too.
            try await network.stop(hospital)
            try FileManager.default.removeItem(atPath: hospital.directory.channel("trade").path)
            let error = #expect(throws: NodeError.self) { try backUp(hospital, as: "follower") }
            #expect(error?.message.hasSuffix("channels/trade/chain is missing") == true)
        }
    }

    /// Whether a transaction gets into a block, which a refused one does too.
    private func orders(_ member: TestMember, on channel: String = "trade") async throws -> Bool {
        let refused = await #expect(throws: SharingParty.Refused.self) {
            try await member.administrator.stamp("channels", [0], on: channel)
        }
        return refused?.reason == RefusalReason.malformed.rawValue
    }

    private func addBlock(_ network: TestNetwork) async throws {
        try await network.settle("trade", network.members)
        #expect(try await orders(network[1]))
        try await network.eventually("both have the same block") {
            Set(network.members.map { $0.node.ledgers["trade"]?.engine.head.tip.hash }).count == 1
        }
    }

    private func backUp(_ member: TestMember, as name: String) throws {
        let path = "\(member.directory.path)-\(name)"
        _ = try BackupWriter(
            of: member.directory, to: path, keys: path + ".keys", clock: { member.clock.now() }
        )
        .run(passphrase: "long", cost: .minimum)
    }

    private func restore(_ member: TestMember, from name: String) throws {
        let path = "\(member.directory.path)-\(name)"
        try FileManager.default.removeItem(atPath: member.directory.path)
        _ = try Restore(from: path, keys: path + ".keys", to: member.directory).run(
            passphrase: "long")
    }
}
