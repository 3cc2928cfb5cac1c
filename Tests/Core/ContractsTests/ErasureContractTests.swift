import Contracts
import LedgerCore
import StandardContracts
import Testing

@Suite("The contract erasure") struct ErasureContractTests {
    @Test func whatIsAskedForIsDecidedDestroyedAndReported() throws {
        let stage = try Stage()
        try stage.appointOfficer()
        let records = try stage.written(2)
        try stage.accept(
            stage.records([stage.write(records[0], after: 1)], by: stage.home.doctor) {
                $0.claims = [
                    .init(id: leaf(70), kind: .name, write: 0),
                    .init(id: leaf(71), kind: .condition, write: 0),
                ]
            })
        let id = try stage.acceptedID(
            stage.erasure(ErasureCommands.request(records), by: stage.home.doctor))
        #expect(try stage.erasureState(id)?.standing == .asked)
        // While it waits, care goes on.
        try stage.accept(
            stage.records([stage.write(records[1], after: 1)], by: stage.home.doctor))
        try stage.accept(stage.erasure(ErasureCommands.decide(id, true), by: stage.home.nurse))
        let decided = try #require(try stage.erasureState(id))
        #expect(decided.standing == .approved && decided.reason == "granted")
        #expect(Identifier(decided.officer) == stage.home.nurse.id)
        #expect(decided.holders.map { Identifier($0.member) } == [stage.home.member])
        for record in records {
            #expect(try stage.record(record)?.erasure == id.bytes.field)
            #expect(try stage.isFree(record))
        }
        // Claims go first, in parts; the receipt ends it.
        try stage.accept(
            stage.report(ErasureCommands.report(id, claims: [leaf(70)], receipt: nil)))
        #expect(try stage.erasureState(id)?.standing == .approved)
        try stage.accept(stage.report(ErasureCommands.report(id, claims: [leaf(71), leaf(72)])))
        let done = try #require(try stage.erasureState(id))
        #expect(done.standing == .done)
        #expect(done.holders.map { Digest($0.receipt) } == [leaf(90)])
        #expect(done.holders.map { Identifier($0.node) } == [stage.home.node])
        for claim in [leaf(70), leaf(71)] {
            #expect(
                try stage.ledger.state(
                    .claim(claim, of: stage.home.member), as: WireClaimState.self) == nil)
        }
        #expect(
            try stage.ledger.rebuiltRoot()
                == StateTree.root(read: { stage.ledger.pages[$0] }).hash)
    }

    @Test func refusalCanBeAppealedAndIsDecidedBySomebodyElse() throws {
        let stage = try Stage()
        try stage.appointOfficer()
        let records = try stage.written()
        let id = try stage.acceptedID(
            stage.erasure(ErasureCommands.request(records), by: stage.home.doctor))
        try stage.accept(stage.erasure(ErasureCommands.decide(id, false), by: stage.home.nurse))
        #expect(try stage.erasureState(id)?.reason == "still-needed")
        #expect(try stage.isFree(records[0]))
        #expect(try stage.record(records[0])?.erasure.isEmpty == true)
        try stage.accept(stage.erasure(ErasureCommands.appeal(id), by: stage.home.doctor))
        #expect(try !stage.isFree(records[0]))
        try stage.accept(
            stage.erasure(ErasureCommands.decide(id, true), by: stage.home.administrator))
        #expect(try stage.erasureState(id)?.standing == .approved)
    }

    @Test func aLegalHoldStopsErasureUntilItIsLifted() throws {
        let stage = try Stage()
        try stage.appointOfficer()
        let records = try stage.written(2)
        let hold = try stage.acceptedID(
            stage.erasure(ErasureCommands.hold(records), by: stage.home.nurse))
        let request = ErasureCommands.request([records[0]], "unlawful", reason: "wrong-patient")
        #expect(
            try stage.submit(stage.erasure(request, by: stage.home.nurse)) == .legalHold)
        #expect(try stage.record(records[0])?.erasure.isEmpty == true)
        // A hold does not stop care.
        try stage.accept(
            stage.records([stage.write(records[0], after: 1)], by: stage.home.doctor))
        try stage.accept(stage.erasure(ErasureCommands.lift(hold), by: stage.home.nurse))
        let lifted = try #require(try stage.ledger.state(.hold(hold), as: WireHoldState.self))
        #expect(Identifier(lifted.officer) == stage.home.nurse.id)
        #expect(Identifier(lifted.liftedBy) == stage.home.nurse.id)
        #expect(lifted.liftedBecause == "settled")
        try stage.accept(stage.erasure(request, by: stage.home.nurse))
    }

    @Test func theNearestRuleOfAScheduleCounts() throws {
        let stage = try Stage()
        try stage.appointOfficer()
        try stage.accept(
            stage.erasure(
                ErasureCommands.retention([
                    ("", "", "change", 30), ("", "DE", "change", 10),
                    ("diagnosticreport", "", "birth", 28), ("imagingstudy", "FR", "death", 20),
                ]), by: stage.home.nurse))
        let schedule = try #require(
            try stage.ledger.state(
                .retention(of: stage.home.member), as: WireRetentionState.self))
        func years(_ type: String, _ place: String) -> UInt32? {
            Retention.rule(for: type, in: place, of: schedule)?.years
        }
        #expect(years("observation", "DE") == 10)
        #expect(years("observation", "CH") == 30)
        #expect(years("diagnosticreport", "DE") == 28)
        #expect(years("imagingstudy", "DE") == 10)
        #expect(years("imagingstudy", "FR") == 20)
        #expect(Retention.rule(for: "patient", in: "DE", of: .init()) == nil)
    }

    /// What others' proofs carry does not grow with erasures.
    @Test func erasuresAreNoMembership() {
        #expect(!Contracts.Name.erasure.isMembership && !Contracts.Name.records.isMembership)
        #expect(Contracts.Name.members.isMembership && Contracts.Name.approvals.isMembership)
    }

    /// A ledger of an earlier version refuses the contract until it is activated.
    @Test func erasureBeginsByActivation() throws {
        let before = ContractRegistry.standard.versions.filter { $0.contract != "erasure" }
        let stage = try Stage(contracts: before)
        let request = try stage.erasure(
            ErasureCommands.request(stage.written()), by: stage.home.doctor)
        #expect(try stage.submit(request) == .unknownContract)
        let height = stage.next + 1
        try stage.accept(
            stage.versions(
                VersionCommands.activate([VersionCommands.version("erasure", 1)], at: height)))
        try stage.wait(for: height)
        try stage.accept(
            stage.erasure(ErasureCommands.request(stage.written()), by: stage.home.doctor))
    }
}
