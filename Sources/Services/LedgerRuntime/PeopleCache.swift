import LedgerCore
import NodeSupport
import Synchronization

/// Caches people from the applied state until people, keys or attribute authorities change, since
/// every request looks up its caller.
final class PeopleCache: Sendable {
    /// Most people cached; the cache is cleared when full.
    private static let capacity = 4_096
    /// The state key prefixes that invalidate the cache.
    private static let kinds = [UInt8(ascii: "p"), UInt8(ascii: "k"), UInt8(ascii: "u")]
    private let state = Mutex(State())

    private struct State {
        /// How often people or keys have changed.
        var changes = 0
        var people: [Identifier: PeopleDirectory.Person] = [:]
        /// Only the groups loaded so far.
        var groups: [Group: Set<Identifier>] = [:]
    }

    /// A small subset of all people, who may be millions.
    enum Group: CaseIterable {
        /// Who works at a member.
        case staff
        /// People who release keys held in escrow for another member: ``EscrowRelease``.
        case releasing

        /// Most people hold no other role.
        private static let patients = [Role.patient, .guardian].map(\.rawValue)

        /// Whether an encoded person belongs to this group.
        func has(_ entry: [UInt8]) -> Bool {
            let person = try? Wire.entry(WirePersonState.self, from: entry)
            guard let person else { return false }
            return switch self {
            case .staff: person.roles.contains { !Group.patients.contains($0) }
            case .releasing: person.attributes.contains { $0.hasPrefix(EscrowRelease.prefix) }
            }
        }
    }

    /// How often people or keys have changed.
    var changes: Int { state.withLock { $0.changes } }

    /// All of a group; `load` is asked for them once.
    func all(
        _ group: Group, load: () throws -> Set<Identifier>
    ) throws -> Set<Identifier> {
        let (found, changes) = state.withLock { ($0.groups[group], $0.changes) }
        if let found { return found }
        let all = try load()
        state.withLock { if $0.changes == changes { $0.groups[group] = all } }
        return all
    }

    /// A person, read by `load` where it is not kept; `nil` where there is none.
    func person(
        _ id: Identifier, load: () throws -> PeopleDirectory.Person?
    ) throws -> PeopleDirectory.Person? {
        let (found, changes) = state.withLock { ($0.people[id], $0.changes) }
        if let found { return found }
        guard let person = try load() else { return nil }
        state.withLock { state in
            // What was read before a change is not kept after it.
            guard state.changes == changes else { return }
            if state.people.count >= PeopleCache.capacity { state.people = [:] }
            state.people[id] = person
        }
        return person
    }

    /// Forgets all people, after a change that no block made.
    func clear() {
        state.withLock {
            $0.changes = $0.changes + 1
            $0.people = [:]
        }
    }

    /// Updates the cache from a block's writes. Called once the state has them, before the block is
    /// announced.
    func note(_ writes: [StateWrite]) {
        let isOfPeople = writes.contains { write in
            write.key.first.map(PeopleCache.kinds.contains) ?? false
        }
        guard isOfPeople else { return }
        state.withLock { state in
            state.changes += 1
            state.people = [:]
            for write in writes where write.key.first == UInt8(ascii: "p") {
                guard let person = Identifier(write.key.dropFirst()) else { continue }
                for group in Group.allCases {
                    if write.value.map(group.has) ?? false {
                        state.groups[group]?.insert(person)
                    } else {
                        state.groups[group]?.remove(person)
                    }
                }
            }
        }
    }
}
