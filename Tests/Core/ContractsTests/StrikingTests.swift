import Contracts
import LedgerCore
import Testing

@Suite struct StrikingTests {
    /// The majority removes one of three members. Its earlier signatures on pending proposals no
    /// longer count either.
    @Test func removedMemberCannotWriteOrVote() throws {
        let stage = try Stage()
        let home = stage.home
        let guest = try stage.guest()
        let third = try House(3)
        let both = [home.administrator, guest.administrator]
        try stage.accept(stage.versions(stage.admit(third), by: both))
        func pause(_ people: [Person]) throws -> RefusalReason? {
            try stage.submit(stage.versions(VersionCommands.pause("records"), by: people))
        }
        let waiting = stage.intent(
            third.administrator.id, "members", Wire.encode(VersionCommands.pause("records")),
            version: 2)
        try stage.accept(stage.propose(waiting, by: third.administrator), by: third)

        #expect(try stage.submit(stage.strike(third, by: [home.administrator])) == .policyNotMet)
        try stage.accept(stage.strike(third, by: both))
        #expect(try stage.roll() == [home.member, guest.member].sorted())
        let entry = try stage.ledger.state(.member(third.member), as: WireMemberState.self)
        #expect(entry?.until == stage.ledger.tip.height)
        #expect(entry?.untilMs == stage.ledger.tip.timeMs)
        #expect(try stage.submit(stage.strike(third, by: both)) == .unknownSubject)

        let write = try stage.records([stage.write(stage.draw())], by: third.doctor)
        #expect(try stage.submit(write, by: third) == .unknownNode)
        #expect(try stage.submit(stage.approve(waiting, by: home.administrator)) == .unknownAuthor)
        #expect(try pause([home.administrator, third.administrator]) == .policyNotMet)
        #expect(try pause(both) == nil)
    }

    /// One administrator's signature suffices; the remaining member then decides alone.
    @Test func memberCanLeaveUnilaterally() throws {
        let stage = try Stage()
        let guest = try stage.guest()
        #expect(
            try stage.submit(stage.strike(guest, by: [guest.doctor]), by: guest) == .policyNotMet)
        try stage.accept(stage.strike(guest, by: [guest.administrator]), by: guest)
        try stage.accept(stage.versions(VersionCommands.pause("records")))
    }
}

extension Stage {
    /// The end of a member's part, stamped by all of `people`; the first is its author.
    func strike(_ house: House, by people: [Person]) throws -> UnverifiedTransaction {
        var command = WireMembersCommand()
        command.strike.member = house.member.bytes.field
        let stamps = people.enumerated().map { index, person in
            (index == 0 ? StampPurpose.author : .approve, person.key)
        }
        return try transaction(
            intent(people[0].id, "members", Wire.encode(command), version: 3), stamps: stamps)
    }
}
