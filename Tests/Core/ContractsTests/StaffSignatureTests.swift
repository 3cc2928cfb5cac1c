import Contracts
import LedgerCore
import StandardContracts
import Testing

/// Version 5 of people: staff enrol patients, and two of them restore access.
struct StaffSignatureTests {
    private let stage: Stage
    private var home: House { stage.home }

    init() throws { stage = try Stage() }

    private func enrol(_ person: Person, by author: Person, version: UInt32 = 5) throws
        -> RefusalReason?
    {
        try stage.submit(
            stage.act(
                .people, PeopleCommands.enrol(home.description(person)), by: author,
                version: version))
    }

    private func enrolled(_ number: UInt64, _ roles: String...) throws -> Person {
        let person = try Person(number, roles: roles)
        try #require(try enrol(person, by: home.administrator) == nil)
        return person
    }

    private func restore(_ person: Person, by first: Person, _ second: Person, version: UInt32 = 5)
        throws -> RefusalReason?
    {
        let command = try PeopleCommands.recover(signingKey(140), of: person.id)
        return try stage.submit(stage.act(.people, command, by: first, second, version: version))
    }

    @Test func twoCliniciansEnrolOnlyPatientsAndGuardians() throws {
        for roles in [[], ["nurse"], ["administrator", "patient"]] {
            #expect(try enrol(Person(150, roles: roles), by: home.nurse) == .policyNotMet)
        }
        let patient = try Person(150, roles: ["guardian", "patient"])
        #expect(try enrol(patient, by: enrolled(151, "auditor")) == .policyNotMet)
        #expect(try enrol(patient, by: enrolled(152, "nurse", "practitioner")) == .policyNotMet)
        let command = try PeopleCommands.enrol(home.description(patient))
        for (version, reason) in [(UInt32(4), RefusalReason?.some(.policyNotMet)), (5, nil)] {
            let both = try stage.act(
                .people, command, by: home.nurse, home.doctor, version: version)
            #expect(try stage.submit(both) == reason)
        }
    }

    private func pass(days: UInt64) throws {
        try stage.ledger.apply([], timeMs: stage.ledger.tip.timeMs + days * 86_400_000)
    }

    @Test func anAdministratorCannotMakeTheSecondSignerOnTheSpot() throws {
        let promoted = try enrolled(150, "patient")
        try pass(days: 4)
        try stage.accept(
            stage.people(PeopleCommands.grant("nurse", to: promoted.id), by: home.administrator))
        let new = try Person(151, roles: ["nurse"])
        try #require(try enrol(new, by: home.administrator, version: 1) == nil)
        try pass(days: 2)
        for second in [promoted, new] {
            #expect(try restore(home.doctor, by: home.administrator, second) == .policyNotMet)
        }
        try pass(days: 2)
        #expect(try restore(home.doctor, by: home.administrator, new) == nil)
    }

    @Test func theLostKeyEndsWithThePlanThatItSigned() throws {
        let plan = PeopleCommands.plan(home.doctor.id, [home.nurse.id], threshold: 1, delayMs: 1)
        try stage.accept(stage.act(.people, plan, by: home.doctor, version: 3))
        #expect(try restore(home.doctor, by: home.administrator, home.nurse) == nil)
        #expect(try stage.keyState(home.doctor.key)?.revoked == true)
        let doctor = try stage.ledger.state(.person(home.doctor.id), as: WirePersonState.self)
        #expect(doctor?.hasNextRecovery == false && doctor?.keys.count == 1)
    }

    @Test func noPairGainsARole() throws {
        let patient = try enrolled(150, "patient")
        let auditor = try enrolled(151, "auditor")
        let both = try enrolled(152, "auditor", "patient")
        let researcher = try enrolled(153, "researcher")
        try pass(days: 4)
        for (person, first, second) in [
            (home.administrator, home.doctor, home.nurse), (home.doctor, home.nurse, auditor),
            (both, home.doctor, home.nurse), (patient, auditor, researcher),
            (home.doctor, home.administrator, patient),
            (home.doctor, home.administrator, try stage.guest().administrator),
        ] {
            #expect(try restore(person, by: first, second) == .policyNotMet)
        }
        #expect(try restore(enrolled(154), by: home.administrator, auditor) == .noRecovery)
        #expect(try restore(patient, by: auditor, home.nurse, version: 4) == .noRecovery)
        #expect(try restore(patient, by: auditor, home.nurse) == nil)
    }

    @Test func theKeyIsValidAtOnceWithoutOthersAttributes() throws {
        let board = try stage.guest()
        for command in [
            PeopleCommands.authorities("licence", [board.member]),
            PeopleCommands.grantAttribute("licence", "opioids", to: home.doctor.id),
        ] {
            try stage.accept(
                stage.act(.people, command, by: home.administrator, board.administrator, version: 4)
            )
        }
        #expect(try restore(home.doctor, by: home.administrator, home.nurse) == nil)
        try stage.accept(
            stage.records(
                [stage.write(stage.draw())], author: home.doctor,
                stamps: [(.author, signingKey(140))]))
        #expect(
            try stage.ledger.state(.person(home.doctor.id), as: WirePersonState.self)?.vouched == []
        )
    }

    @Test func neitherOnePersonNorALongWindowSuffices() throws {
        let both = try enrolled(150, "administrator", "nurse")
        let intent = stage.waiting(
            try PeopleCommands.recover(signingKey(140), of: home.doctor.id), by: both,
            lastsMs: 3 * 86_400_000, version: 5)
        try stage.accept(stage.propose(intent, by: both))
        #expect(try stage.submit(stage.approve(intent, by: home.nurse)) == .windowTooLong)
        #expect(try stage.keyState(signingKey(140)) == nil)
    }

    @Test func staffDoNotOverrideAPlan() throws {
        let plan = PeopleCommands.plan(
            home.doctor.id, [try enrolled(150, "patient").id], threshold: 1, delayMs: 1)
        try stage.accept(stage.act(.people, plan, by: home.doctor, version: 3))
        try pass(days: 4)
        #expect(try restore(home.doctor, by: home.administrator, home.nurse) == .policyNotMet)
    }
}
