import Contracts
import FoundationEssentials
import LedgerCore
import ReleasesContract

/// Transactions of the contracts basis, emergency, access and release, and of people 3. The nurse
/// is the privacy officer where there is one.
extension Stage {
    /// An act of the first of `people`, which the others approve.
    func act(
        _ contract: Contracts.Name, _ command: some WireState, by people: Person...,
        version: UInt32 = 1
    ) throws -> UnverifiedTransaction {
        let stamps = people.enumerated().map { index, person in
            (index == 0 ? StampPurpose.author : .approve, person.key)
        }
        return try transaction(
            intent(people[0].id, contract.rawValue, Wire.encode(command), version: version),
            stamps: stamps)
    }

    /// A house's node speaks for itself.
    func act(
        _ contract: Contracts.Name, _ command: some WireState, byNodeOf house: House
    ) throws -> UnverifiedTransaction {
        try transaction(
            intent(house.node, contract.rawValue, Wire.encode(command)),
            stamps: [(.author, house.nodeKey)])
    }

    /// A house's node stamps for somebody who works there.
    func onBehalf(
        of person: Person, _ contract: Contracts.Name, _ command: some WireState,
        _ change: (inout Intent) -> Void = { _ in }
    ) throws -> UnverifiedTransaction {
        var attachment = Attachment()
        attachment.onBehalf = .init(evidence: leaf(1), tier: 1)
        var intent = intent(person.id, contract.rawValue, Wire.encode(command))
        change(&intent)
        return try transaction(
            intent, stamps: [(.onBehalf, home.nodeKey)], attachment: attachment)
    }

    /// Adds a key that its person stamps as well, so that it is good at once.
    func add(_ key: SigningKey, to person: Person) throws {
        try accept(
            act(
                .people, PeopleCommands.addKey(key, to: person.id), by: home.administrator, person))
    }

    /// Enrols somebody else in the house, with a role.
    func enrol(_ role: String, _ number: UInt64) throws -> Person {
        let person = try Person(number, roles: [role])
        try accept(people(PeopleCommands.enrol(home.description(person)), by: home.administrator))
        return person
    }

    /// Hands in what must be accepted by another house's node, and gives its id.
    func acceptedID(_ transaction: UnverifiedTransaction, by house: House) throws -> Digest {
        try accept(transaction, by: house)
        return transaction.id
    }

    func basis(_ id: Digest) throws -> WireBasisState? {
        try ledger.state(.basis(id), as: WireBasisState.self)
    }

    func emergency(_ id: Digest) throws -> WireEmergencyState? {
        try ledger.state(.emergency(id), as: WireEmergencyState.self)
    }

    func release(_ id: Digest) throws -> WireReleaseState? {
        try ledger.state(.release(id), as: WireReleaseState.self)
    }

    func keyState(_ key: SigningKey) throws -> WireKeyState? {
        try ledger.state(.key(key.publicKey().id), as: WireKeyState.self)
    }
}

enum BasisCommands {
    /// - Parameter member: the grantee; a share with it where `isShared`.
    static func open(
        _ kind: String, as capacity: String, to member: Identifier, isShared: Bool = true,
        _ change: (inout WireOpenBasis) -> Void = { _ in }
    ) -> WireBasisCommand {
        var command = WireBasisCommand()
        command.open.kind = kind
        command.open.capacity = capacity
        command.open.grantee = member.bytes.field
        if isShared { command.open.handles = [identifier(800).bytes.field] }
        command.open.operations = ["read"]
        command.open.purposes = ["treat"]
        command.open.terms = leaf(80).bytes.field
        change(&command.open)
        return command
    }

    static func end(_ basis: Digest) -> WireBasisCommand {
        var command = WireBasisCommand()
        command.end.basis = basis.bytes.field
        command.end.reason = "withdrawn"
        return command
    }

    static func policy(_ change: (inout WireAccessPolicy) -> Void) -> WireBasisCommand {
        var command = WireBasisCommand()
        command.policy = .init()
        change(&command.policy)
        return command
    }
}

enum EmergencyCommands {
    static func glass(
        _ custodian: Identifier? = nil, atMs: UInt64,
        _ change: (inout WireBreakGlass) -> Void = { _ in }
    ) -> WireEmergencyCommand {
        var command = WireEmergencyCommand()
        command.glass.terms = leaf(81).bytes.field
        command.glass.reason = "unconscious"
        command.glass.custodian = custodian?.bytes.field ?? .init()
        command.glass.atMs = atMs
        command.glass.number = 1
        change(&command.glass)
        return command
    }

    static func review(
        _ emergency: Digest, _ finding: String = "justified"
    ) -> WireEmergencyCommand {
        var command = WireEmergencyCommand()
        command.review.emergency = emergency.bytes.field
        command.review.finding = finding
        return command
    }
}

enum AccessCommands {
    static func commit(
        _ receipts: UInt64, _ root: Digest = leaf(82), restarted: Bool = false
    ) -> WireAccessCommand {
        var command = WireAccessCommand()
        command.commit.receipts = receipts
        command.commit.root = root.bytes.field
        command.commit.restarted = restarted
        return command
    }
}

enum ReleaseCommands {
    static func policy(_ policy: SignaturePolicy, openMs: UInt64 = 0) -> WireReleaseCommand {
        var command = WireReleaseCommand()
        command.policy.policy = policy.wire
        command.policy.openMs = openMs
        return command
    }

    static func ask(
        _ holder: Identifier, untilMs: UInt64, _ change: (inout WireAskRelease) -> Void = { _ in }
    ) -> WireReleaseCommand {
        var command = WireReleaseCommand()
        command.ask.holder = holder.bytes.field
        command.ask.terms = leaf(83).bytes.field
        command.ask.purpose = "hresch"
        command.ask.untilMs = untilMs
        change(&command.ask)
        return command
    }

    static func answer(_ release: Digest, _ approved: Bool = true) -> WireReleaseCommand {
        var command = WireReleaseCommand()
        command.answer.release = release.bytes.field
        command.answer.approved = approved
        command.answer.reason = approved ? "study-4711" : "not-needed"
        return command
    }

    static func give(_ release: Digest) -> WireReleaseCommand {
        var command = WireReleaseCommand()
        command.give.release = release.bytes.field
        return command
    }
}

extension PeopleCommands {
    static func leave(_ person: Identifier) -> WirePeopleCommand {
        var command = WirePeopleCommand()
        command.leave.person = person.bytes.field
        command.leave.reason = "retired"
        return command
    }

    static func plan(
        _ person: Identifier, _ trustees: [Identifier], threshold: UInt32, delayMs: UInt64
    ) -> WirePeopleCommand {
        var command = WirePeopleCommand()
        command.plan.person = person.bytes.field
        command.plan.trustees = trustees.sorted().map { $0.bytes.field }
        command.plan.threshold = threshold
        command.plan.delayMs = delayMs
        return command
    }

    static func recover(_ key: SigningKey, of person: Identifier) throws -> WirePeopleCommand {
        var command = WirePeopleCommand()
        command.recover.person = person.bytes.field
        command.recover.key = try key.publicKey().wire
        return command
    }

    static func authorities(_ name: String, _ members: [Identifier]) -> WirePeopleCommand {
        var command = WirePeopleCommand()
        command.authorities.attribute = name
        command.authorities.members = members.map { $0.bytes.field }
        return command
    }
}
