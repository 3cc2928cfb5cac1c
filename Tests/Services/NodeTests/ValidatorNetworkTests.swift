import ClientKit
import Contracts
import FeatureKit
import LedgerCore
import LedgerRuntime
@testable import NodeTestSupport
import Testing

@testable import Replication

/// Six members over mutual TLS, of which the first four are the validators.
@Suite(.features) struct ValidatorNetworkTests {
    private static let names = ["Hospital", "Clinic", "Pharmacy", "Insurer", "Hospice", "Surgery"]

    @discardableResult
    private func final(at member: TestMember) async throws -> Checkpoint {
        let leaf = member.node.engine.head.tip.log.size - 1
        return try #require(await member.node.finality.wait(covering: leaf, atMostMs: 60_000))
    }

    private func vote(_ command: [UInt8], by voters: [TestMember]) async throws {
        try await voters[0].administrator.stamp(
            "members", command, version: 7, approvedBy: voters.dropFirst().map(\.administrator))
    }

    private func expectUnconfirmed(_ command: [UInt8], by voters: [TestMember]) async {
        let refused = await #expect(throws: SharingParty.Refused.self) {
            try await vote(command, by: voters)
        }
        #expect(refused?.reason.contains("not-confirmed") == true)
    }

    @Test func onlyValidatorsCosignAndTheFormerOnesConfirmAChange() async throws {
        try await TestNetwork.with(Self.names) { network in
            let founder = network[0]
            let surgery = network[5]
            let ids = network.members.map(\.id)
            try await surgery.put("Patient", "1")
            let signers = try await final(at: surgery).signatures.map(\.name).joined()
            #expect(ids[4...].allSatisfy { !signers.contains("\($0)") })
            #expect(try await surgery.administrator.page("/network").contains("Not a validator"))

            // Four of six name themselves, while half of the validators are away.
            for away in network.members[2...3] { try await network.stop(away) }
            let named = [0, 1, 4, 5].map { network[$0] }
            await expectUnconfirmed(Act.nameValidators(named.map(\.id)), by: named)
            let change = founder.node.engine.head.tip
            try await founder.put("Patient", "2")
            try await network.eventually("the new validators have cosigned the change") {
                let open = founder.node.engine.head.tip.height - change.height
                let behind = try founder.node.finality.blocksBehind()
                return named.allSatisfy { behind[$0.id] ?? .max <= open }
            }
            for member in named {
                #expect(try member.node.finality.final()?.size ?? 0 < change.log.size)
            }

            try await network.start(network[2])
            for member in named { try await final(at: member) }
            try await network.stop(network[2])
            try await network.stop(network[1])
            try await surgery.put("Patient", "3")
            try await final(at: surgery)
        }
    }

    @Test func removingVanishedValidatorsRestoresFinality() async throws {
        try await TestNetwork.with(Self.names) { network in
            for away in network.members[2...3] { try await network.stop(away) }
            let voters = [0, 1, 4, 5].map { network[$0] }
            await expectUnconfirmed(Act.strike(network[2].id), by: voters)
            try await vote(Act.strike(network[3].id), by: voters)
            try await network[5].put("Patient", "1")
            try await final(at: network[5])
        }
    }
}
