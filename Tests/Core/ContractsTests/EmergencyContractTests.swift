import Contracts
import LedgerCore
import StandardContracts
import Testing

@Suite("The contract emergency") struct EmergencyContractTests {
    /// Whatever can be paused is, the doctor has no role, and nobody shares anything: it is noted,
    /// and the other member is asked.
    @Test func aPausedLedgerTakesABrokenGlass() throws {
        let stage = try Stage()
        let guest = try stage.guest()
        let home = stage.home
        try stage.accept(
            stage.people(
                PeopleCommands.revoke("practitioner", of: home.doctor.id), by: home.administrator))
        for name in ContractRegistry.standard.names where ![.members, .emergency].contains(name) {
            try stage.accept(
                stage.versions(
                    VersionCommands.pause(name.rawValue),
                    by: [home.administrator, guest.administrator]))
        }
        let atMs = stage.ledger.tip.timeMs
        let id = try stage.acceptedID(
            stage.onBehalf(
                of: home.doctor, .emergency, EmergencyCommands.glass(guest.member, atMs: atMs)))
        let entry = try #require(try stage.emergency(id))
        #expect(Identifier(entry.person) == home.doctor.id && entry.reviewer.isEmpty)
        let share = try #require(try stage.share(id))
        #expect(Identifier(share.custodian) == guest.member && share.purpose == "etreat")
        #expect(Identifier(share.grantee) == home.member)
        #expect(share.untilMs == atMs + Emergencies.lastsMs)
        // The member that is asked cannot shut it.
        try stage.accept(
            stage.versions(
                VersionCommands.resume("sharing"), by: [home.administrator, guest.administrator]))
        let end = try stage.sharing(ShareCommands.end(id), by: guest.doctor)
        #expect(try stage.submit([end], by: guest) == [.basisHolds])
    }

    /// Its node was alone for a week: the event counts as of then, once.
    @Test func anEventThatArrivesLateCounts() throws {
        let stage = try Stage()
        let guest = try stage.guest()
        let atMs = stage.ledger.tip.timeMs
        let event = try stage.onBehalf(
            of: stage.home.doctor, .emergency, EmergencyCommands.glass(guest.member, atMs: atMs))
        try stage.ledger.apply([], timeMs: atMs + 7 * Emergencies.lastsMs)
        try stage.accept(event)
        // What it opened is over, and the copies are asked about.
        #expect(try #require(try stage.share(event.id)).isOver(atMs: stage.ledger.tip.timeMs))
        // Once, also where somebody's snapshot says that there was no such transaction.
        stage.ledger.accepted.remove(event.id)
        #expect(try stage.submit(event) == .duplicate)
        // A clock that is ahead opens nothing for longer.
        let ahead = try stage.acceptedID(
            stage.onBehalf(
                of: stage.home.doctor, .emergency,
                EmergencyCommands.glass(guest.member, atMs: .max)))
        #expect(
            try stage.share(ahead)?.untilMs == stage.ledger.tip.timeMs + Emergencies.lastsMs)
    }

    /// Own records alone, or a member that nobody knows: noted, and nobody is asked.
    @Test func whereNobodyIsAskedNothingIsShared() throws {
        let stage = try Stage()
        for custodian in [nil, stage.home.member, stage.draw()] {
            let id = try stage.acceptedID(
                stage.act(
                    .emergency, EmergencyCommands.glass(custodian, atMs: 1), by: stage.home.nurse))
            #expect(try stage.emergency(id) != nil)
            #expect(try stage.share(id) == nil)
        }
    }

    @Test func somebodyElseReviewsIt() throws {
        let stage = try Stage()
        let id = try stage.acceptedID(
            stage.act(.emergency, EmergencyCommands.glass(atMs: 1), by: stage.home.doctor))
        try stage.accept(
            stage.act(
                .emergency, EmergencyCommands.review(id, "not-justified"),
                by: stage.home.administrator))
        let entry = try #require(try stage.emergency(id))
        #expect(entry.finding == "not-justified")
        #expect(Identifier(entry.reviewer) == stage.home.administrator.id)
    }
}

@Suite("The contract access") struct AccessContractTests {
    @Test func aNodeCommitsToWhatWasRead() throws {
        let stage = try Stage()
        func root() throws -> WireAccessRootState? {
            try stage.ledger.state(
                .accessRoot(of: stage.home.node), as: WireAccessRootState.self)
        }
        func commit(_ command: WireAccessCommand) throws -> RefusalReason? {
            try stage.submit(stage.act(.access, command, byNodeOf: stage.home))
        }
        #expect(try commit(AccessCommands.commit(7)) == nil)
        let first = try #require(try root())
        #expect(first.receipts == 7 && Identifier(first.member) == stage.home.member)
        // Nobody read anything since: that is worth saying, too.
        #expect(try commit(AccessCommands.commit(7)) == nil)
        #expect(try #require(try root()).atMs > first.atMs)
        #expect(try commit(AccessCommands.commit(9, leaf(84))) == nil)
        // A journal from a backup: it shows.
        #expect(try commit(AccessCommands.commit(8, leaf(85), restarted: true)) == nil)
        let last = try #require(try root())
        #expect(last.receipts == 8 && last.restarts == 1 && Digest(last.root) == leaf(85))
    }
}
