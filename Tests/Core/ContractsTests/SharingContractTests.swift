import Contracts
import LedgerCore
import Testing

@Suite("The contract sharing") struct SharingContractTests {
    @Test func aShareIsOpenedEndedAndPurged() throws {
        let stage = try Stage()
        let guest = try stage.guest()
        let id = try stage.shared(with: guest)
        let open = try #require(try stage.share(id))
        #expect(Identifier(open.custodian) == stage.home.member)
        #expect(Identifier(open.grantee) == guest.member)
        #expect(!open.isOver(atMs: stage.ledger.tip.timeMs) && open.receipt.isEmpty)
        #expect(try stage.holders() == [guest.member])

        try stage.accept(stage.sharing(ShareCommands.end(id), by: stage.home.doctor))
        let ended = try #require(try stage.share(id))
        #expect(ended.isOver(atMs: 0) && Identifier(ended.endedBy) == stage.home.doctor.id)
        // Copies are there until the grantee's node says otherwise.
        #expect(try stage.holders() == [guest.member])
        let purge = try stage.purge(ShareCommands.purge(id), by: guest)
        #expect(try stage.submit([purge], by: guest) == [nil])
        #expect(try Digest(#require(try stage.share(id)).receipt) == leaf(91))
        #expect(try stage.holders() == [])
        #expect(
            try stage.ledger.rebuiltRoot()
                == StateTree.root(read: { stage.ledger.pages[$0] }).hash)
    }

    @Test func theGranteeMayGiveItBack() throws {
        let stage = try Stage()
        let guest = try stage.guest()
        let id = try stage.shared(with: guest)
        let end = try stage.sharing(ShareCommands.end(id), by: guest.doctor)
        #expect(try stage.submit([end], by: guest) == [nil])
        #expect(try Identifier(#require(try stage.share(id)).endedBy) == guest.doctor.id)
    }

    /// An end that was agreed on needs nobody.
    @Test func aShareEndsByItself() throws {
        let stage = try Stage()
        let guest = try stage.guest()
        let untilMs = stage.ledger.tip.timeMs + 5_000
        let id = try stage.shared(with: guest, untilMs: untilMs)
        let share = try #require(try stage.share(id))
        #expect(!share.isOver(atMs: untilMs - 1) && share.isOver(atMs: untilMs))
    }

    /// The ledger does not know which records are shared, so whoever may have copies is asked.
    @Test func anErasureWaitsForEveryMemberThatMayHaveCopies() throws {
        let stage = try Stage()
        try stage.appointOfficer()
        let guest = try stage.guest()
        let records = try stage.written()
        _ = try stage.shared(with: guest)
        let id = try stage.approved(records)
        let holders = try #require(try stage.erasureState(id)).holders
        #expect(
            holders.map { Identifier($0.member) } == [stage.home.member, guest.member].sorted())
        try stage.accept(stage.report(ErasureCommands.report(id)))
        #expect(try stage.erasureState(id)?.standing == .approved)
        let theirs = try stage.report(ErasureCommands.report(id, receipt: leaf(92)), by: guest)
        #expect(try stage.submit([theirs], by: guest) == [nil])
        #expect(try stage.erasureState(id)?.standing == .done)
    }

    /// It will never say that nothing is left: whoever has said so says it again, and that is all.
    @Test func anErasureWaitsForNoMemberThatWasStruck() throws {
        let stage = try Stage()
        try stage.appointOfficer()
        let guest = try stage.guest()
        let records = try stage.written()
        _ = try stage.shared(with: guest)
        let id = try stage.approved(records)
        func report(_ receipt: Digest = leaf(90)) throws -> RefusalReason? {
            try stage.submit(stage.report(ErasureCommands.report(id, receipt: receipt)))
        }
        #expect(try report() == nil)
        #expect(try report() == .erasureClosed)
        try stage.accept(stage.strike(guest, by: [guest.administrator]), by: guest)
        #expect(try report(leaf(92)) == .erasureClosed)
        #expect(try report() == nil)
        let erasure = try #require(try stage.erasureState(id))
        #expect(erasure.standing == .done)
        #expect(erasure.holders.map { Identifier($0.member) } == [stage.home.member])
    }
}

/// Transactions of the contract sharing.
extension Stage {
    func sharing(_ command: WireSharingCommand, by person: Person) throws -> UnverifiedTransaction {
        try transaction(
            intent(person.id, "sharing", Wire.encode(command)), stamps: [(.author, person.key)])
    }

    /// A house's node speaks for itself.
    func purge(_ command: WireSharingCommand, by house: House) throws -> UnverifiedTransaction {
        try transaction(
            intent(house.node, "sharing", Wire.encode(command)),
            stamps: [(.author, house.nodeKey)])
    }

    /// A share that the doctor opened.
    func shared(with house: House, untilMs: UInt64 = 0) throws -> Digest {
        try acceptedID(
            sharing(ShareCommands.share(with: house.member, untilMs: untilMs), by: home.doctor))
    }

    func share(_ id: Digest) throws -> WireShareState? {
        try ledger.state(.share(id), as: WireShareState.self)
    }

    /// Members that may have copies of the house's records.
    func holders() throws -> [Identifier] {
        let entry = try ledger.state(
            .shareHolders(of: home.member), as: WireShareHoldersState.self)
        return entry?.holders.compactMap { Identifier($0.member) } ?? []
    }
}

enum ShareCommands {
    static func share(
        with member: Identifier, untilMs: UInt64 = 0,
        _ change: (inout WireOpenShare) -> Void = { _ in }
    ) -> WireSharingCommand {
        var command = WireSharingCommand()
        command.share.grantee = member.bytes.field
        command.share.handles = [identifier(800), identifier(801)].sorted().map { $0.bytes.field }
        command.share.operations = ["read"]
        command.share.purpose = "treat"
        command.share.untilMs = untilMs
        command.share.terms = leaf(80).bytes.field
        change(&command.share)
        return command
    }

    static func end(_ share: Digest) -> WireSharingCommand {
        var command = WireSharingCommand()
        command.end.share = share.bytes.field
        command.end.reason = "withdrawn"
        return command
    }

    static func purge(_ share: Digest) -> WireSharingCommand {
        var command = WireSharingCommand()
        command.purge.share = share.bytes.field
        command.purge.receipt = leaf(91).bytes.field
        return command
    }
}
