import Backup
import ClientKit
import FeatureKit
@testable import KeyEscrow
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import Testing

/// Members that keep another one's keys leave the network over the years.
@Suite("Holders that leave", .features, .timeLimit(.minutes(5)))
struct EscrowLeavingTests {
    /// It counts as a holder that returns no share.
    @Test func departedHolderDoesNotBlockEndingTheEscrow() async throws {
        let stage = try await EscrowStage()
        try await stage.set()
        stage.goesAway(2)
        let leaving = stage.holder(2)
        _ = try await TestNode.submit(
            "members", Act.strike(leaving.identity.member), version: 3, at: leaving)
        try await TwoNodes.eventually("the owner knows") {
            try stage.files.state()?.settled == 2
        }
        _ = try stage.files.plan([], threshold: 0, nowMs: TestNode.clock())
        try await TwoNodes.eventually("it has ended") { try stage.files.plan() == nil }
        try await stage.stopOwner()
        try await stage.stop()
    }

    /// The departed holder may keep its shares, which are useless with the new ones.
    @Test func emergencySetsAreReencryptedForRemainingHolders() {
        var plan = WireEscrowPlan()
        var state = WireSetsState()
        plan.threshold = 2
        plan.holders = ["a", "b", "c", "d"]
        state.follow(plan, through: 1)
        for index in state.holders.indices { state.holders[index].lacks = [] }
        plan.holders = ["a", "b", "c"]
        state.follow(plan, through: 2)
        #expect(state.holders.allSatisfy { $0.lacks == PatientGroup.all })
        // Once, however long that one is away.
        for index in 0..<3 { state.holders[index].lacks = [] }
        state.follow(plan, through: 3)
        #expect(state.holders.prefix(3).allSatisfy { $0.lacks.isEmpty })
    }
}
