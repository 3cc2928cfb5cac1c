import Contracts
import LedgerCore
import ReleasesContract
import StandardContracts
import Testing

/// A ledger below version 4 of the members contract keeps its old results, although most contracts
/// have since become stricter.
@Suite("Rules from before they became stricter") struct FormerRulesTests {
    private let stage: Stage

    init() throws {
        let home = try House(1)
        let contracts = ContractRegistry.standard.versions.map { version in
            VersionCommands.version(
                version.contract, version.contract == "members" ? 3 : version.version, oldest: 1)
        }
        stage = try Stage(home: home, genesis: home.genesis(contracts: contracts))
    }

    @Test func firstRecoveryPlanTakesEffectAtOnce() throws {
        let doctor = stage.home.doctor
        let nurse = stage.home.nurse
        let plan = PeopleCommands.plan(doctor.id, [nurse.id], threshold: 1, delayMs: 60_000)
        try stage.accept(stage.act(.people, plan, by: doctor, version: 3))
        let recover = try PeopleCommands.recover(signingKey(140), of: doctor.id)
        try stage.accept(stage.act(.people, recover, by: nurse, version: 3))

        // What counts later stays, though the key is revoked that said it.
        let next = PeopleCommands.plan(doctor.id, [], threshold: 0, delayMs: 0)
        try stage.accept(stage.act(.people, next, by: doctor, version: 3))
        try stage.accept(
            stage.people(
                PeopleCommands.revokeKey(doctor.key, of: doctor.id), by: stage.home.administrator))
        let person = try #require(
            try stage.ledger.state(.person(doctor.id), as: WirePersonState.self))
        #expect(person.recovery == plan.plan && person.hasNextRecovery)
        #expect(person.nextRecoveryKeys.isEmpty)
    }

    @Test func othersMayCosignAnOfficersCommand() throws {
        let home = stage.home
        let nurse = stage.home.nurse
        let id = try stage.acceptedID(
            stage.act(.emergency, EmergencyCommands.glass(atMs: 1), by: home.administrator))
        try stage.accept(
            stage.act(.emergency, EmergencyCommands.review(id), by: nurse, home.administrator))
        try stage.appointOfficer()
        let request = try ErasureCommands.request(stage.written(), "order", reason: "court")
        try stage.accept(stage.act(.erasure, request, by: home.doctor, nurse))
    }

    @Test func releaseCannotBeReapprovedWithANewKey() throws {
        let asker = stage.home.administrator
        let other = try stage.enrol("administrator", 120)
        let both = ReleaseCommands.policy(
            .outOf(2, [.role(.administrator), .role(.administrator)]))
        try stage.accept(stage.act(.release, both, by: asker))
        let ask = ReleaseCommands.ask(stage.home.member, untilMs: stage.ledger.tip.timeMs + 600_000)
        let id = try stage.acceptedID(stage.act(.release, ask, by: asker))
        try stage.accept(stage.act(.release, ReleaseCommands.answer(id), by: other))
        let key = try signingKey(130)
        try stage.add(key, to: other)
        try stage.accept(stage.people(PeopleCommands.revokeKey(other.key, of: other.id), by: asker))
        let anew = try stage.transaction(
            stage.intent(other.id, "release", Wire.encode(ReleaseCommands.answer(id))),
            stamps: [(.author, key)])
        #expect(try stage.submit(anew) == .releaseClosed)
    }

    @Test func duplicateIsReportedBeforeExpiry() throws {
        let administrator = stage.home.administrator
        let intent = stage.waiting(
            PeopleCommands.grant("auditor", to: stage.home.nurse.id), by: administrator,
            lastsMs: 300_000)
        try stage.accept(stage.transaction(intent, stamps: [(.author, administrator.key)]))
        try stage.ledger.apply([], timeMs: intent.notAfterMs)
        #expect(try stage.submit(stage.propose(intent, by: administrator)) == .duplicate)
    }

    @Test func nodeCommandSignedWithARetiredKeyIsAccepted() throws {
        let home = stage.home
        let second = try signingKey(900)
        try stage.accept(stage.replace { $0.stamp = try second.publicKey().wire })
        try stage.accept(stage.end { $0.stamp = try home.nodeKey.publicKey().wire })
        let word = try stage.act(.access, AccessCommands.commit(1), byNodeOf: home)
        let submission = try Submission(
            network: stage.ledger.genesis.digest, node: home.node, transactions: [word],
            signingWith: second)
        #expect(try stage.ledger.apply([submission]).outcomes[0].refusal == nil)
    }

    /// Programs that lack it cannot read it: they refuse it as malformed.
    @Test func rolesComeWithTheVersion() throws {
        let administrator = stage.home.administrator
        var command = WireMembersCommand()
        command.role.name = "midwife"
        command.role.like = "nurse"
        func role(_ version: UInt32) throws -> RefusalReason? {
            try stage.submit(stage.act(.members, command, by: administrator, version: version))
        }
        #expect(try role(3) == .malformed)
        #expect(try role(4) == .versionNotActive)
        let height = stage.next + 2
        try stage.accept(
            stage.versions(
                VersionCommands.activate([VersionCommands.version("members", 4)], at: height)))
        try stage.wait(for: height)
        #expect(try role(4) == nil)
    }
}
