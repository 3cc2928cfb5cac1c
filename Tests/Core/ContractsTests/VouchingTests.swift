import Contracts
import LedgerCore
import StandardContracts
import Testing

/// Who vouches for attributes of people, from version 4 of people on. The second member is a
/// medical board; the doctor works at the first.
struct VouchingTests {
    private let stage: Stage
    private let board: House

    private var home: House { stage.home }
    private var doctor: Person { stage.home.doctor }

    init() throws {
        stage = try Stage()
        board = try stage.guest()
    }

    /// Both members name the authorities for a name.
    private func appoint(
        _ members: [Identifier], for name: String = "specialty", version: UInt32 = 4
    ) throws -> RefusalReason? {
        try stage.submit(
            stage.act(
                .people, PeopleCommands.authorities(name, members), by: home.administrator,
                board.administrator, version: version))
    }

    /// A house's administrator vouches for the doctor.
    private func grant(
        _ name: String = "specialty", _ value: String = "cardiology", by house: House,
        version: UInt32 = 4
    ) throws -> RefusalReason? {
        try stage.submit(
            stage.act(
                .people, PeopleCommands.grantAttribute(name, value, to: doctor.id),
                by: house.administrator, version: version), by: house)
    }

    private func revoke(by house: House, version: UInt32 = 4) throws -> RefusalReason? {
        try stage.submit(
            stage.act(
                .people,
                PeopleCommands.revokeAttribute("specialty", "cardiology", of: doctor.id),
                by: house.administrator, version: version), by: house)
    }

    /// What counts of the doctor's attributes, and whose word it is.
    private func attributes() throws -> [Identifier: [String]] {
        let person = try #require(
            try stage.ledger.state(.person(doctor.id), as: WirePersonState.self))
        let authorities = try stage.ledger.state(.authorities, as: WireAttributeAuthorities.self)
        return Dictionary(grouping: person.attributes(under: authorities ?? .init()), by: \.member)
            .mapValues { $0.map(\.text) }
    }

    @Test func withoutAuthoritiesAPersonsOwnMemberVouches() throws {
        #expect(try grant(by: board) == .policyNotMet)
        #expect(try grant(by: home) == nil)
        #expect(try attributes() == [home.member: ["specialty=cardiology"]])
        #expect(try revoke(by: board) == .policyNotMet)
        #expect(try revoke(by: home) == nil)
        #expect(try attributes().isEmpty)
    }

    @Test func anAuthorityVouchesForPeopleOfOtherMembers() throws {
        #expect(try grant(by: home) == nil)
        #expect(try appoint([board.member]) == nil)
        // The member's own word counts no more, and no version brings it back.
        #expect(try attributes().isEmpty)
        #expect(try grant(by: home) == .policyNotMet)
        #expect(try grant("specialty", "surgery", by: home, version: 3) == nil)
        #expect(try attributes().isEmpty)
        #expect(try grant(by: board) == nil)
        #expect(try grant(by: board) == .alreadyExists)
        // Other names are as they were.
        #expect(try grant("unit", "icu", by: board) == .policyNotMet)
        #expect(try grant("unit", "icu", by: home) == nil)
        #expect(
            try attributes()
                == [board.member: ["specialty=cardiology"], home.member: ["unit=icu"]])
        #expect(try revoke(by: home) == .policyNotMet)
        #expect(try revoke(by: home, version: 3) == .unknownSubject)
        #expect(try revoke(by: board) == nil)
        #expect(try revoke(by: board) == .unknownSubject)
        #expect(try attributes() == [home.member: ["unit=icu"]])
    }

    /// One of several authorities is enough to give an attribute, and to take it.
    @Test func anyOfSeveralAuthoritiesIsEnough() throws {
        #expect(try appoint([home.member, board.member].sorted()) == nil)
        #expect(try grant(by: board) == nil)
        #expect(try grant(by: home) == .alreadyExists)
        #expect(try revoke(by: home) == nil)
        #expect(try attributes().isEmpty)
    }

    /// Policies ask at the moment of the stamp.
    @Test func anAttributeEndsWithItsAuthority() throws {
        #expect(try appoint([board.member]) == nil)
        #expect(try grant(by: board) == nil)
        let intent = stage.waiting(
            PeopleCommands.grant("auditor", to: home.nurse.id), by: home.administrator)
        let cardiology = try #require(Attribute(name: "specialty", value: "cardiology"))
        try stage.accept(stage.propose(intent, .attribute(cardiology), by: home.administrator))
        #expect(try appoint([home.member]) == nil)
        #expect(try attributes().isEmpty)
        #expect(try stage.submit(stage.approve(intent, by: doctor)) == .stampNotAllowed)
        #expect(try appoint([board.member]) == nil)
        try stage.accept(stage.approve(intent, by: doctor))
        #expect(try stage.roles(home.nurse) == ["auditor", "nurse"])
        // Whoever leaves has none.
        try stage.accept(
            stage.act(
                .people, PeopleCommands.leave(doctor.id), by: home.administrator, version: 4))
        #expect(try attributes().isEmpty)
    }

    /// A doctor asks for it, and the board agrees.
    @Test func anAuthorityCanBeAsked() throws {
        #expect(try appoint([board.member]) == nil)
        let intent = stage.waiting(
            PeopleCommands.grantAttribute("specialty", "cardiology", to: doctor.id), by: doctor,
            version: 4)
        try stage.accept(stage.propose(intent, by: doctor))
        #expect(
            try stage.submit(stage.approve(intent, by: home.administrator)) == .stampNotAllowed)
        try stage.accept(stage.approve(intent, by: board.administrator), by: board)
        #expect(try attributes() == [board.member: ["specialty=cardiology"]])
    }

    @Test func theMajorityNamesAuthorities() throws {
        let alone = try stage.act(
            .people, PeopleCommands.authorities("specialty", [home.member]),
            by: home.administrator, version: 4)
        #expect(try stage.submit(alone) == .policyNotMet)
        #expect(try appoint([home.member], version: 3) == .malformed)
        #expect(try appoint([home.member], for: "Specialty") == .malformed)
        #expect(try appoint([home.member, home.member]) == .malformed)
        #expect(try appoint([home.member, board.member].sorted().reversed()) == .malformed)
        #expect(try appoint([identifier(77)]) == .unknownSubject)
        #expect(try appoint([]) == .alreadyExists)
        #expect(try appoint([home.member]) == nil)
        #expect(try appoint([home.member]) == .alreadyExists)
        #expect(try appoint([]) == nil)
        #expect(
            try stage.ledger.state(.authorities, as: WireAttributeAuthorities.self) == nil)
        for number in 0..<64 { #expect(try appoint([home.member], for: "a\(number)") == nil) }
        #expect(try appoint([home.member]) == .malformed)
        #expect(try appoint([board.member], for: "a7") == nil)
    }

    /// No authority takes the room of another one, or of the person's own member.
    @Test func eachAuthorityHasRoomOfItsOwn() throws {
        #expect(try appoint([home.member, board.member].sorted()) == nil)
        for house in [board, home] {
            for number in 0..<16 {
                #expect(
                    try grant("specialty", "h\(house.number)-\(number)", by: house) == nil)
            }
            #expect(try grant(by: house) == .malformed)
        }
    }

    /// A ledger that runs version 3 refuses it as programs do that cannot read it.
    @Test func beforeVersionFourNothingNamesAuthorities() throws {
        let home = try House(1)
        let before = ContractRegistry.standard.versions.map { version in
            VersionCommands.version(
                version.contract, version.contract == "people" ? 3 : version.version, oldest: 1)
        }
        let stage = try Stage(home: home, genesis: home.genesis(contracts: before))
        for (version, reason) in [(4, RefusalReason.versionNotActive), (3, .malformed)] {
            let command = PeopleCommands.authorities("specialty", [home.member])
            #expect(
                try stage.submit(
                    stage.act(.people, command, by: home.administrator, version: UInt32(version)))
                    == reason)
            let intent = stage.waiting(
                command, by: home.administrator, version: UInt32(version))
            #expect(
                try stage.submit(stage.propose(intent, by: home.administrator)) == reason)
        }
    }
}
