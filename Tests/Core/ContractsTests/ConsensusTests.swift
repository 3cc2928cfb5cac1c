import Contracts
import LedgerCore
import StandardContracts
import Testing

@Suite struct ConsensusTests {
    private func overlay(_ stage: Stage) -> StateOverlay {
        let entries = stage.ledger.entries
        return StateOverlay(contracts: .standard, base: { entries[$0] }, members: { [] })
    }

    @Test func etcdOrdersFromTheBlockAfterTheVote() throws {
        let stage = try Stage()
        let vote = try stage.ledger.apply([stage.submission([stage.vote(.etcd())])])
        #expect(vote.outcomes.map(\.refusal) == [nil] && vote.header.ordering == .local)
        #expect(try stage.ledger.apply([]).header.ordering == .etcd)

        // New endpoints do not move the height.
        let moved = ["http://[::1]:2379", "https://etcd-1.example.org"]
        try stage.accept(stage.vote(.etcd(moved)))
        let etcd = try #require(try Consensus.etcd(overlay(stage)))
        #expect(etcd.since == vote.header.height + 1 && etcd.endpoints == moved)
    }

    @Test func eachQuorumHoldsFromTheBlockThatDecidedIt() throws {
        let stage = try Stage()
        for quorum in [WireFinalityQuorum.twoThirds, .majority] {
            try stage.ledger.apply([])
            try stage.accept(stage.vote(.quorum(quorum)))
        }
        let found = try (1...4).map { (height: UInt64) in
            try Consensus.quorum(overlay(stage)) { $0 <= height }
        }
        #expect(found == [.majority, .twoThirds, .twoThirds, .majority])
        #expect((1...7).map(WireFinalityQuorum.majority.required) == [1, 2, 2, 3, 3, 4, 4])
        #expect((1...7).map(WireFinalityQuorum.twoThirds.required) == [1, 2, 3, 3, 4, 5, 5])
    }

    @Test(arguments: [true, false]) func founderIsRemovableOnlyOnceEtcdOrders(leaves: Bool) throws {
        let stage = try Stage()
        let home = stage.home
        let guest = try stage.guest()
        let third = try House(3)
        try stage.accept(stage.vote(stage.admit(third), with: [guest.administrator]))
        let voters = leaves ? [home] : [guest, third]
        func strike() throws -> RefusalReason? {
            try stage.submit(stage.strike(home, by: voters.map(\.administrator)), by: voters[0])
        }
        #expect(try strike() == .memberOrders)
        try stage.accept(stage.vote(.etcd(), with: [guest.administrator]))
        #expect(try strike() == nil)
        #expect(try stage.roll() == [guest.member, third.member].sorted())
        let write = try stage.records([stage.write(stage.draw())], by: home.doctor)
        #expect(try stage.submit(write) == .unknownNode)
        let admission = try stage.versions(
            stage.admit(House(4)), by: [guest.administrator, third.administrator])
        try stage.accept(admission, by: guest)
    }
}
