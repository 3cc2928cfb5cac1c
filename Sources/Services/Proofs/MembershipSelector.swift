import ChainStore
import LedgerCore
import LedgerRuntime
import Synchronization

/// Selects the membership transactions that a proof needs, so that it names nobody else and does
/// not grow with the number of accounts (docs/reference/proof-format.md).
///
/// The selection is closed under what the contracts read: a verifier that replays it finds each
/// signer with the keys, roles and revocations that the ledger had for them at that point.
final class MembershipSelector: Sendable {
    private let reader: LedgerReader
    private let foundingAdministrators: [Identifier]
    /// By transaction id, so that each is read from the chain once.
    private let known = Mutex<[Digest: MembershipChange]>([:])

    init(reader: LedgerReader, genesis: Genesis) {
        self.reader = reader
        foundingAdministrators = MembershipChange.administrators(among: genesis.body.people)
    }

    /// The transactions that a proof of `subject` needs, oldest first.
    ///
    /// - Parameters:
    ///   - subject: `nil` for a proof of a state entry, which needs only the members.
    ///   - places: all membership transactions under the proof's checkpoint, oldest first.
    func select(
        for subject: UnverifiedTransaction?, among places: [LedgerReader.Placed]
    ) throws -> [LedgerReader.Found] {
        let changes = try changes(at: places)
        let commands = Self.commands(of: places.compactMap { changes[$0.id] })
        var needed = NeededPeople(
            people: try subject.map(reader.state.signers) ?? [],
            administrators: try administrators(in: commands))
        var intents = Set<Digest>()
        for command in commands.reversed() where needed.include(command) {
            intents.insert(command.intent)
        }
        return try reader.membership(
            at: places.filter { changes[$0.id].map { intents.contains($0.intent) } == true })
    }

    private func changes(at places: [LedgerReader.Placed]) throws -> [Digest: MembershipChange] {
        try known.withLock { known in
            for found in try reader.membership(at: places.filter { known[$0.id] == nil }) {
                known[found.transaction.id] = try MembershipChange(found.transaction, reader.state)
            }
            return known
        }
    }

    /// One change for each command, oldest first. A proposal has the signers of all its answers,
    /// and the position of the last, since no earlier one can have carried it out.
    private static func commands(of changes: [MembershipChange]) -> [MembershipChange] {
        var commands: [Digest: (position: Int, change: MembershipChange)] = [:]
        for (position, change) in changes.enumerated() {
            var command = commands[change.intent]?.change ?? change
            command.signers.formUnion(change.signers)
            commands[change.intent] = (position, command)
        }
        return commands.values.sorted { $0.position < $1.position }.map(\.change)
    }

    /// The member of everybody who has ever been an administrator.
    private func administrators(
        in commands: [MembershipChange]
    ) throws -> [Identifier: Identifier] {
        var people = foundingAdministrators
        for command in commands {
            switch command.effect {
            case .network(let admitted): people += admitted
            case .person(let person, .makeAdministrator): people.append(person)
            default: break
            }
        }
        return try people.reduce(into: [:]) { members, person in
            members[person] = try reader.state.person(person).flatMap { Identifier($0.member) }
        }
    }
}

/// The people whose earlier changes a proof needs, collected from the newest change to the oldest.
private struct NeededPeople {
    private var people: Set<Identifier>
    /// Those whose recovery plans decided a later change. Other plans are left out, because they
    /// name trustees, who are often a patient's relatives.
    private var withPlans = Set<Identifier>()
    /// The member of each past or present administrator.
    private let administrators: [Identifier: Identifier]

    init(people: Set<Identifier>, administrators: [Identifier: Identifier]) {
        self.people = people
        self.administrators = administrators
    }

    /// Whether the proof needs a change. If so, it needs the people that the change depends on.
    mutating func include(_ change: MembershipChange) -> Bool {
        switch change.effect {
        case nil: return false
        case .network: break
        case .person(let person, let kind):
            guard people.contains(person) else { return false }
            if case .plan(let trustees) = kind {
                guard withPlans.contains(person) else { return false }
                people.formUnion(trustees)
            }
            addDependencies(of: change, kind, to: person)
        }
        people.formUnion(change.signers)
        return true
    }

    private mutating func addDependencies(
        of change: MembershipChange, _ kind: MembershipChange.Kind, to person: Identifier
    ) {
        let isOwn = change.signers.contains(person)
        // A key that others add waits for the plan's delay, and leaving may remove only a plan.
        if kind == .recover || kind == .leave || kind == .addKey && (!isOwn || change.isProposed) {
            withPlans.insert(person)
        }
        // An administrator can step down only if another remains, who need not have signed.
        if isOwn, kind == .revoke || kind == .leave, let member = administrators[person] {
            people.formUnion(administrators.filter { $0.value == member }.keys)
        }
    }
}
