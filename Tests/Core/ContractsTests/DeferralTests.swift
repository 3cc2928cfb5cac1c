import Contracts
import LedgerCore
import StandardContracts
import Testing

extension Stage {
    fileprivate func head() throws -> OutboxHead {
        let entries = ledger.entries
        return try Deferrals.head(
            of: home.node,
            StateOverlay(contracts: .standard, base: { entries[$0] }, members: { [] }))
    }

    /// The doctor creates a record.
    fileprivate func note() throws -> UnverifiedTransaction {
        try records([write(draw())], by: home.doctor)
    }

    /// Chains transactions after the ledger's head, each claimed for the start of its window.
    fileprivate func chained(
        _ transactions: UnverifiedTransaction..., change: (inout Deferral) -> Void = { _ in }
    ) throws -> [UnverifiedTransaction] {
        var head = try head()
        return try transactions.map { transaction in
            var deferral = Deferral(after: head, claimedMs: transaction.intent.notBeforeMs)
            change(&deferral)
            let entry = try transaction.deferred(deferral)
            head = try #require(entry.outboxHead)
            return try UnverifiedTransaction(bytes: entry.bytes)
        }
    }

    fileprivate func submitDeferred(
        _ transaction: UnverifiedTransaction, approvedBy approver: SigningKey? = nil,
        change: (inout Deferral) -> Void = { _ in }
    ) throws -> RefusalReason? {
        var stamps = transaction.stamps
        if let approver {
            stamps.append(
                try EStamp(intent: transaction.id, purpose: .approve, signingWith: approver))
        }
        return try submit(chained(transaction.stamped(stamps), change: change))[0]
    }

    fileprivate func waitNinetyDays() throws {
        try ledger.apply([], timeMs: ledger.tip.timeMs + 90 * 86_400_000)
    }
}

extension RefusedCase {
    static let deferrals: [RefusedCase] = [
        .init(.outboxMismatch, "a gap") { try $0.submitDeferred($0.note()) { $0.counter += 1 } },
        .init(.deferralEarly, "claimed for the future") {
            try $0.submitDeferred($0.note()) { $0.claimedMs += 1_001 }
        },
        .init(.outsideWindow, "claimed before the window") {
            try $0.submitDeferred($0.note()) { $0.claimedMs -= 1 }
        },
        .init(.outsideWindow, "claimed after the window") { stage in
            let note = try stage.note()
            try stage.waitNinetyDays()
            return try stage.submitDeferred(note) { $0.claimedMs = note.intent.notAfterMs + 1 }
        },
        .init(.malformed, "a deferred command about people") { stage in
            let grant = PeopleCommands.grant("auditor", to: stage.home.nurse.id)
            return try stage.submitDeferred(stage.people(grant, by: stage.home.administrator))
        },
        .init(.malformed, "a deferred write of no version") { stage in
            let existing = try stage.written()[0]
            let write = stage.write(stage.draw(), conditional: true)
            return try stage.submitDeferred(
                stage.records([write], by: stage.home.doctor) {
                    $0.writes[0].satisfiedBy = existing
                })
        },
        .init(.notCustodian, "deferred for another member's author") { stage in
            let guest = try stage.guest()
            try stage.appointOfficer()
            let note = try stage.records([stage.write(stage.draw())], by: guest.doctor)
            return try stage.submitDeferred(note, approvedBy: stage.home.nurse.key)
        },
    ]
}

@Suite struct DeferralTests {
    @Test func entriesAreAcceptedOnceAndInOrderHoweverLate() throws {
        let stage = try Stage()
        let note = try stage.note()
        let entries = try stage.chained(note, stage.note(), stage.note())
        try stage.waitNinetyDays()
        #expect(try stage.submit(note) == .outsideWindow)
        #expect(try stage.submit([entries[1], entries[0]]) == [.outboxMismatch, nil])
        #expect(try stage.submit(entries) == [.outboxMismatch, nil, nil])
        #expect(try stage.head() == entries[2].outboxHead)
        #expect(stage.ledger.accepted.contains(note.id))
    }

    @Test func aRefusedEntryBlocksNothing() throws {
        let stage = try Stage()
        let stale = try stage.records([stage.write(stage.draw(), after: 1)], by: stage.home.doctor)
        #expect(try stage.submit(stage.chained(stale, stage.note())) == [.unknownRecord, nil])
    }

    @Test func anEarlyEntryKeepsItsPlace() throws {
        let stage = try Stage()
        let entries = try stage.chained(stage.note(), stage.note()) { $0.claimedMs += 2_000 }
        #expect(try stage.submit(entries) == [.deferralEarly, .outboxMismatch])
        #expect(try stage.submit(entries) == [nil, nil])
    }

    @Test func aSecondHistoryIsRefused() throws {
        let stage = try Stage()
        let first = try stage.note()
        let restored = try stage.chained(stage.note(), stage.note())
        let redated = try stage.chained(first, stage.note()) { $0.claimedMs += 1 }
        #expect(try stage.submitDeferred(first) == nil)
        let head = try stage.head()
        #expect(try stage.submit(restored + redated).allSatisfy { $0 == .outboxMismatch })
        #expect(try stage.head() == head)
    }

    /// A node that began from a snapshot does not know the ids of old transactions.
    @Test(arguments: [true, false]) func aRepeatIsJudgedByTheState(knowsIDs: Bool) throws {
        let stage = try Stage()
        let doctor = stage.home.doctor
        let existing = try stage.written()[0]
        let note = try stage.note()
        let record = stage.draw()
        let writes = [record, stage.draw()].map { stage.write($0, conditional: true) }
        let pair = try stage.records(writes, by: doctor) { $0.writes[1].satisfiedBy = existing }
        let update = try stage.records([stage.write(record, after: 1)], by: doctor)
        #expect(try stage.submit([note, pair, update]) == [nil, nil, nil])
        try stage.waitNinetyDays()
        if !knowsIDs { stage.ledger.accepted = [] }
        var attachment = pair.attachment
        attachment.writes.reverse()
        let disguised = try UnverifiedTransaction(
            intentBytes: pair.intentBytes, stamps: pair.stamps, attachment: attachment)
        #expect(
            try stage.submit(stage.chained(note, pair, disguised, stage.note()))
                == [.duplicate, .recordExists, .duplicate, nil])
    }

    @Test func theOriginalThatArrivesAfterItsDeferralIsADuplicate() throws {
        let stage = try Stage()
        let note = try stage.note()
        #expect(try stage.submit(stage.chained(note) + [note]) == [nil, .duplicate])
    }

    @Test(arguments: [RefusalReason.keyRevoked, .policyNotMet])
    func aRevokedAuthorNeedsTheirMembersOfficer(_ reason: RefusalReason) throws {
        let stage = try Stage()
        let home = stage.home
        let guest = try stage.guest()
        let note = try stage.note()
        let revoke =
            reason == .keyRevoked
            ? try PeopleCommands.revokeKey(home.doctor.key, of: home.doctor.id)
            : PeopleCommands.revoke("practitioner", of: home.doctor.id)
        try stage.accept(stage.people(revoke, by: home.administrator))
        let appoint = PeopleCommands.grant("privacy-officer", to: guest.nurse.id)
        try stage.accept(stage.people(appoint, by: guest.administrator), by: guest)
        try stage.waitNinetyDays()
        for approver in [nil, home.nurse.key, home.administrator.key, guest.nurse.key] {
            #expect(try stage.submitDeferred(note, approvedBy: approver) == reason)
        }
        try stage.appointOfficer()
        #expect(try stage.submitDeferred(note, approvedBy: home.nurse.key) == nil)
    }

    @Test func nobodyReleasesTheirOwnWriteOrOneThatIsNotDeferred() throws {
        let stage = try Stage()
        let home = stage.home
        let second = try signingKey(77)
        try stage.appointOfficer()
        for command in [
            try PeopleCommands.addKey(second, to: home.nurse.id),
            try PeopleCommands.revokeKey(home.nurse.key, of: home.nurse.id),
            try PeopleCommands.revokeKey(home.doctor.key, of: home.doctor.id),
        ] { try stage.accept(stage.people(command, by: home.administrator)) }
        let old = try stage.note()
        try stage.waitNinetyDays()
        let own = try stage.records([stage.write(stage.draw())], by: home.nurse)
        #expect(try stage.submitDeferred(own, approvedBy: second) == .keyRevoked)
        let plain = try stage.records(
            [stage.write(stage.draw())], author: home.doctor,
            stamps: [(.author, home.doctor.key), (.approve, second)])
        #expect(try stage.submit(plain) == .keyRevoked)
        #expect(try stage.submitDeferred(old, approvedBy: home.nurse.key) == .keyRevoked)
        #expect(try stage.submitDeferred(old, approvedBy: second) == nil)
    }

    @Test func aLateObjectionIsAcceptedOnce() throws {
        let stage = try Stage()
        let patient = try stage.enrol("patient", 110)
        let command = BasisCommands.open("objection", as: "patient", to: try stage.guest().member) {
            $0.handles = []
        }
        let objection = try stage.act(.basis, command, by: patient)
        let end = try stage.act(.basis, BasisCommands.end(objection.id), by: patient)
        try stage.waitNinetyDays()
        #expect(try stage.submit([objection, end, objection]) == [nil, nil, .duplicate])
    }

    @Test(arguments: [UInt32(3), 4]) func lateArrivalsNeedVersionFour(_ version: UInt32) throws {
        let records = VersionCommands.version("records", version, oldest: 1)
        let stage = try Stage(
            contracts: ContractRegistry.standard.versions.map {
                $0.contract == "records" ? records : $0
            })
        let patient = try stage.enrol("patient", 110)
        let consent = BasisCommands.open("consent", as: "patient", to: try stage.guest().member)
        let id = try stage.acceptedID(stage.act(.basis, consent, by: patient))
        let end = try stage.act(.basis, BasisCommands.end(id), by: patient)
        let home = stage.home
        let lostKey = try PeopleCommands.revokeKey(home.nurse.key, of: home.nurse.id)
        let late = try [
            end, end, stage.act(.basis, consent, by: patient),
            stage.people(lostKey, by: home.administrator),
        ]
        let submissions = try [stage.chained(stage.note()), late].map { try stage.submission($0) }
        try stage.waitNinetyDays()
        // Before version 4 the deferral has no outcome, as at a release that cannot decode it.
        let expected: [RefusalReason?] =
            version == 4
            ? [nil, nil, .basisOver, .outsideWindow, nil] : late.map { _ in .outsideWindow }
        let executed = try stage.ledger.apply(submissions)
        #expect(executed.outcomes.map(\.refusal) == expected)
        let read = try executed.block.executedSubmissions().flatMap(\.transactions)
        #expect(read.map(\.digest) == executed.outcomes.map(\.transaction.digest))
        #expect(try stage.head().counter == (version == 4 ? 1 : 0))
    }

    @Test func anIDThatWroteNothingIsAcceptedOnce() throws {
        let stage = try Stage()
        let existing = try stage.written()[0]
        let first = try stage.records(
            [stage.write(stage.draw(), conditional: true)], by: stage.home.doctor
        ) {
            $0.writes[0].satisfiedBy = existing
        }
        try stage.accept(first)
        try stage.waitNinetyDays()
        var attachment = first.attachment
        attachment.writes[0].satisfiedBy = nil
        let second = try UnverifiedTransaction(
            intentBytes: first.intentBytes, stamps: first.stamps, attachment: attachment)
        #expect(try stage.submitDeferred(second) == .duplicate)
    }

    @Test func aLateRevocationCannotUndoALaterGrant() throws {
        let stage = try Stage()
        func signed(_ command: WirePeopleCommand, _ version: UInt32) throws -> UnverifiedTransaction
        {
            try stage.act(.people, command, by: stage.home.administrator, version: version)
        }
        let revoke = PeopleCommands.revoke("practitioner", of: stage.home.doctor.id)
        let grant = PeopleCommands.grant("practitioner", to: stage.home.doctor.id)
        let late = try [signed(revoke, 4), signed(revoke, 5), signed(grant, 5)]
        try stage.waitNinetyDays()
        #expect(try stage.submit(late) == [.outsideWindow, nil, .outsideWindow])
        #expect(try stage.submit([signed(grant, 5), late[1]]) == [nil, .duplicate])
    }
}
