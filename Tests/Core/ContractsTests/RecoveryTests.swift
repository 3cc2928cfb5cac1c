import Contracts
import LedgerCore
import StandardContracts
import Testing

@Suite("Keys that are lost, and people who leave") struct RecoveryTests {
    private let stage: Stage
    private let guest: House
    /// Whose keys are lost.
    private var owner: Person { stage.home.nurse }
    /// Another one than that of who named nobody.
    private static let delayMs: UInt64 = 2 * 86_400_000
    private static let usualMs: UInt64 = 3 * 86_400_000

    init() throws {
        stage = try Stage()
        guest = try stage.guest()
        let plan = try stage.act(
            .people,
            PeopleCommands.plan(
                stage.home.nurse.id,
                [stage.home.doctor.id, guest.doctor.id, guest.nurse.id], threshold: 2,
                delayMs: Self.delayMs), by: stage.home.nurse, version: 3)
        try stage.accept(plan)
        // The first whom somebody names count later.
        try stage.ledger.apply([], timeMs: plan.intent.notAfterMs + Self.usualMs)
    }

    /// An administrator proposes a new key, and two of three trustees stamp at their members.
    private func recover(_ key: SigningKey) throws {
        let intent = stage.waiting(
            try PeopleCommands.recover(key, of: owner.id), by: stage.home.administrator,
            version: 3)
        try stage.accept(stage.propose(intent, by: stage.home.administrator))
        try stage.accept(stage.approve(intent, by: stage.home.doctor))
        #expect(try stage.proposal(intent)?.standing == .pending)
        #expect(try stage.keyState(key) == nil)
        try stage.accept(stage.approve(intent, by: guest.doctor), by: guest)
        #expect(try stage.proposal(intent)?.standing == .run)
    }

    private func write(_ key: SigningKey) throws -> RefusalReason? {
        try stage.submit(
            stage.records([stage.write(stage.draw())], author: owner, stamps: [(.author, key)]))
    }

    @Test func recoveredKeyIsValidOnlyAfterTheDelay() throws {
        let key = try signingKey(140)
        try recover(key)
        let fromMs = try #require(try stage.keyState(key)).fromMs
        #expect(fromMs >= stage.ledger.tip.timeMs + Self.delayMs)
        #expect(try write(key) == .keyNotYet)
        // Also where its author is known to the block from before.
        #expect(try write(owner.key) == nil)
        try stage.ledger.apply([], timeMs: fromMs - 1)
        #expect(try write(key) == .keyNotYet)
        #expect(try write(key) == nil)
    }

    /// Somebody else asked for it: the owner has a key after all, and revokes the new one.
    @Test func theOwnerCancels() throws {
        let key = try signingKey(140)
        try recover(key)
        try stage.accept(
            stage.act(
                .people, PeopleCommands.revokeKey(key, of: owner.id), by: owner, version: 3))
        try stage.ledger.apply([], timeMs: stage.ledger.tip.timeMs + 2 * Self.delayMs)
        #expect(try write(key) == .keyRevoked)
        // From version 3 on alone; and nobody else's.
        let revoke = try PeopleCommands.revokeKey(owner.key, of: owner.id)
        #expect(
            try stage.submit(stage.act(.people, revoke, by: owner, version: 2)) == .policyNotMet)
        #expect(
            try stage.submit(stage.act(.people, revoke, by: stage.home.doctor, version: 3))
                == .policyNotMet)
    }

    /// The stamps may also come with the command; its window's end counts then.
    @Test func trusteesStampTogether() throws {
        let key = try signingKey(140)
        let recover = try stage.act(
            .people, PeopleCommands.recover(key, of: owner.id), by: stage.home.doctor,
            guest.nurse, version: 3)
        try stage.accept(recover)
        #expect(
            try stage.keyState(key)?.fromMs == recover.intent.notAfterMs + Self.delayMs)
    }

    /// The status of a pending proposal can still be computed.
    @Test func recoveryProposalClosesWhenItsPersonLeaves() throws {
        let intent = stage.waiting(
            try PeopleCommands.recover(signingKey(140), of: owner.id), by: stage.home.administrator,
            version: 3)
        try stage.accept(stage.propose(intent, by: stage.home.administrator))
        func isOpen() throws -> Bool {
            let state = StateOverlay(
                contracts: .standard, base: { [stage] in stage.ledger.entries[$0] }, members: { [] }
            )
            return try Proposals.isOpen(
                #require(try stage.proposal(intent)), atMs: stage.ledger.tip.timeMs, state)
        }
        #expect(try isOpen())
        try stage.accept(
            stage.act(
                .people, PeopleCommands.leave(owner.id), by: stage.home.administrator, version: 3))
        #expect(try !isOpen())
        #expect(try stage.submit(stage.approve(intent, by: stage.home.doctor)) == .noRecovery)
    }

    /// Who could give somebody a key at once could stamp in their name.
    @Test func anAdministratorsKeyWaits() throws {
        let administrator = stage.home.administrator
        var number: UInt64 = 150
        /// How long after the end of its window a key is good.
        func waitsMs(_ person: Identifier, _ stamping: Person? = nil) throws -> UInt64 {
            number += 1
            let key = try signingKey(number)
            let command = try PeopleCommands.addKey(key, to: person)
            let added =
                if let stamping {
                    try stage.act(.people, command, by: administrator, stamping)
                } else {
                    try stage.people(command, by: administrator)
                }
            try stage.accept(added)
            let fromMs = try #require(try stage.keyState(key)).fromMs
            return fromMs == 0 ? 0 : fromMs - added.intent.notAfterMs
        }
        let doctor = stage.home.doctor
        #expect(try waitsMs(doctor.id, doctor) == 0)
        #expect(try waitsMs(doctor.id) == Self.usualMs)
        #expect(try waitsMs(owner.id) == Self.delayMs)
        // A thief who plans has them wait for longer, but not from the first day on.
        let yearMs: UInt64 = 365 * 86_400_000
        let plan = try stage.act(
            .people,
            PeopleCommands.plan(doctor.id, [guest.nurse.id], threshold: 1, delayMs: yearMs),
            by: doctor, version: 3)
        try stage.accept(plan)
        #expect(try waitsMs(doctor.id) == Self.usualMs)
        try stage.ledger.apply([], timeMs: plan.intent.notAfterMs + Self.usualMs)
        #expect(try waitsMs(doctor.id) == yearMs)
        // Nor at once where all others are gone; a plan goes with them.
        try stage.accept(
            stage.act(.people, PeopleCommands.leave(doctor.id), by: administrator, version: 3))
        #expect(try waitsMs(doctor.id) == Self.usualMs)
        // Whoever begins gets their first one at once.
        var fresh = try stage.home.description(Person(500, roles: ["nurse"]))
        fresh.keys = []
        try stage.accept(stage.people(PeopleCommands.enrol(fresh), by: administrator))
        let person = try #require(Identifier(fresh.id))
        #expect(try waitsMs(person) == 0)
        #expect(try waitsMs(person) == Self.usualMs)
    }

    /// The administrator's approval is days old, and satisfies the policy only by the time the
    /// owner refuses.
    @Test func ownersRefusalDoesNotExecuteAKeyProposal() throws {
        let administrator = stage.home.administrator
        let key = try signingKey(140)
        let intent = stage.waiting(
            try PeopleCommands.addKey(key, to: owner.id), by: administrator,
            lastsMs: 3 * Self.delayMs)
        let icu = try #require(Attribute(name: "unit", value: "icu"))
        try stage.accept(
            stage.propose(intent, .or([.attribute(icu), .person(owner.id)]), by: administrator))
        try stage.ledger.apply([], timeMs: stage.ledger.tip.timeMs + 2 * Self.delayMs)
        try stage.accept(
            stage.people(
                PeopleCommands.grantAttribute("unit", "icu", to: administrator.id), version: 2))
        try stage.accept(stage.refuse(intent, by: owner))
        #expect(try stage.keyState(key) == nil)
        #expect(try stage.proposal(intent)?.standing == .pending)
    }

    /// A thief with one key could name new trustees, so the old ones stay in force meanwhile. Any
    /// administrator of a trustee member can sign for it.
    @Test func newTrusteesReplaceTheOldOnlyAfterTheDelay() throws {
        var plan = PeopleCommands.plan(owner.id, [], threshold: 1, delayMs: 0)
        plan.plan.members = [guest.member.bytes.field]
        let named = try stage.act(.people, plan, by: owner, version: 3)
        try stage.accept(named)
        func recover(_ number: UInt64) throws -> WirePeopleCommand {
            try PeopleCommands.recover(signingKey(number), of: owner.id)
        }
        func byTheMember(_ number: UInt64) throws -> RefusalReason? {
            try stage.submit(
                stage.act(.people, recover(number), by: guest.administrator, version: 3), by: guest)
        }
        func byTwo(_ number: UInt64) throws -> RefusalReason? {
            try stage.submit(
                stage.act(
                    .people, recover(number), by: stage.home.doctor, guest.nurse, version: 3))
        }
        #expect(try byTheMember(140) == .policyNotMet)
        #expect(try byTwo(141) == nil)
        try stage.ledger.apply([], timeMs: named.intent.notAfterMs + Self.delayMs)
        #expect(try byTwo(142) == .policyNotMet)
        #expect(try byTheMember(143) == nil)
    }

    /// What the owner of a stolen key does about the accomplice whom the thief named.
    enum Answer: CaseIterable { case nothing, namesAnother, namesNobody, revokes }

    /// An owner without a plan has three days to cancel one made with a stolen key.
    @Test(arguments: Answer.allCases) func firstRecoveryPlanIsDelayed(_ answer: Answer) throws {
        let doctor = stage.home.doctor
        let accomplice = guest.nurse
        let stolen = try signingKey(140)
        try stage.add(stolen, to: doctor)
        let plan = try plan(of: doctor, [accomplice], by: stolen)
        func recover(_ number: UInt64) throws -> RefusalReason? {
            let command = try PeopleCommands.recover(signingKey(number), of: doctor.id)
            return try stage.submit(
                stage.act(.people, command, by: accomplice, version: 3), by: guest)
        }
        #expect(try recover(141) == .noRecovery)
        switch answer {
        case .nothing: break
        case .namesAnother: _ = try self.plan(of: doctor, [owner], by: doctor.key)
        case .namesNobody: _ = try self.plan(of: doctor, [], by: doctor.key)
        case .revokes:
            try stage.accept(
                stage.act(
                    .people, PeopleCommands.revokeKey(stolen, of: doctor.id), by: doctor,
                    version: 3))
        }
        try stage.ledger.apply([], timeMs: plan.intent.notAfterMs + Self.usualMs - 1)
        #expect(try recover(142) == .noRecovery)
        #expect(try recover(143) == (answer == .nothing ? nil : .noRecovery))
    }

    /// Somebody names others with one of their keys.
    private func plan(
        of person: Person, _ trustees: [Person], by key: SigningKey
    ) throws -> UnverifiedTransaction {
        let command = PeopleCommands.plan(
            person.id, trustees.map(\.id), threshold: trustees.isEmpty ? 0 : 1, delayMs: 0)
        let plan = try stage.transaction(
            stage.intent(person.id, "people", Wire.encode(command), version: 3),
            stamps: [(.author, key)])
        try stage.accept(plan)
        return plan
    }

    /// Revoking a stolen key cancels the pending plan that it signed, but not the active plan.
    @Test func activeRecoveryPlanSurvivesKeyRevocation() throws {
        let stolen = try signingKey(141)
        try stage.add(stolen, to: owner)
        let plan = try plan(of: owner, [guest.administrator], by: stolen)
        for key in [stolen, owner.key] {
            try stage.accept(
                stage.people(
                    PeopleCommands.revokeKey(key, of: owner.id), by: stage.home.administrator))
        }
        try stage.ledger.apply([], timeMs: plan.intent.notAfterMs + Self.delayMs)
        try recover(signingKey(140))
    }

    /// It does not displace at once a plan that the owner made meanwhile.
    @Test func proposedPlansDelayStartsAtItsLastApproval() throws {
        let doctor = stage.home.doctor
        let accomplice = guest.nurse
        let intent = stage.waiting(
            PeopleCommands.plan(doctor.id, [accomplice.id], threshold: 1, delayMs: 0), by: doctor,
            lastsMs: 5 * Self.usualMs, version: 3)
        try stage.accept(stage.propose(intent, .person(accomplice.id), by: doctor))
        let plan = PeopleCommands.plan(
            doctor.id, [owner.id], threshold: 1, delayMs: Self.delayMs)
        let named = try stage.act(.people, plan, by: doctor, version: 3)
        try stage.accept(named)
        try stage.ledger.apply([], timeMs: named.intent.notAfterMs + Self.usualMs)
        try stage.accept(stage.approve(intent, by: accomplice), by: guest)
        #expect(try stage.proposal(intent)?.standing == .run)
        let person = try stage.ledger.state(.person(doctor.id), as: WirePersonState.self)
        #expect(person?.recovery == plan.plan)
    }

    /// Whom the owner does not trust any more cannot end what they began.
    @Test func aProposalEndsWithItsPlan() throws {
        let plan = PeopleCommands.plan(owner.id, [stage.home.doctor.id], threshold: 1, delayMs: 0)
        let named = try stage.act(.people, plan, by: owner, version: 3)
        try stage.accept(named)
        let intent = stage.waiting(
            try PeopleCommands.recover(signingKey(140), of: owner.id), by: stage.home.administrator,
            lastsMs: 3 * Self.delayMs, version: 3)
        try stage.accept(stage.propose(intent, by: stage.home.administrator))
        try stage.accept(stage.approve(intent, by: stage.home.doctor))
        try stage.ledger.apply([], timeMs: named.intent.notAfterMs + Self.delayMs)
        #expect(
            try stage.submit(stage.approve(intent, by: guest.doctor), by: guest) == .noRecovery)
    }

    /// Keys, roles, attributes and trustees go at once; what they wrote stands.
    @Test func departedPersonLosesAllAuthority() throws {
        let home = stage.home
        let doctor = stage.home.doctor
        let record = try stage.written()[0]
        try stage.accept(
            stage.people(
                PeopleCommands.grantAttribute("unit", "icu", to: doctor.id), version: 2))
        let leave = PeopleCommands.leave(doctor.id)
        #expect(
            try stage.submit(stage.act(.people, leave, by: doctor, version: 3)) == .policyNotMet)
        try stage.accept(stage.act(.people, leave, by: home.administrator, version: 3))
        let person = try stage.ledger.state(.person(doctor.id), as: WirePersonState.self)
        var left = WirePersonState()
        left.member = home.member.bytes.field
        left.hadKeys = true
        left.changedMs = try #require(person).changedMs
        #expect(person == left && left.changedMs > 0)
        #expect(
            try stage.submit(stage.records([stage.write(stage.draw())], by: doctor)) == .keyRevoked)
        // Nor does a node write in their name.
        let onBehalf = try stage.records(
            [stage.write(stage.draw())], author: doctor, stamps: [(.onBehalf, home.nodeKey)]
        ) { $0.onBehalf = .init(evidence: leaf(1), tier: 0) }
        #expect(try stage.submit(onBehalf) == .policyNotMet)
        #expect(try stage.record(record)?.version == 1)
        // Who has nothing left but trustees can leave as well, or these could bring them back.
        for change in [
            try PeopleCommands.revokeKey(owner.key, of: owner.id),
            PeopleCommands.revoke("nurse", of: owner.id),
        ] { try stage.accept(stage.people(change, by: home.administrator)) }
        try stage.accept(
            stage.act(
                .people, PeopleCommands.leave(owner.id), by: home.administrator, version: 3))
        let last = try stage.ledger.state(.person(owner.id), as: WirePersonState.self)
        left.changedMs = try #require(last).changedMs
        #expect(last == left)
    }
}
