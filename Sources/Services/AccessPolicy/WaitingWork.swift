import Contracts
package import LedgerCore
package import RecordStore
import Synchronization

/// Who treats a patient because something of theirs waits, such as a critical result or a message.
///
/// Without it, that would reach nobody once the patient's last visit is a month ago. A feature
/// states its items whenever it has searched for them with the node's own rights, which it does
/// before it lists them for anybody.
package final class WaitingWork: Sendable {
    /// Something that waits for a person, or for any holder of some roles.
    package struct Item: Sendable {
        /// Who can deal with it.
        package enum Recipient: Sendable {
            case person(Identifier)
            case holders(Set<Role>)
        }

        fileprivate let subject: Identifier?
        fileprivate let records: [Identifier]
        fileprivate let recipient: Recipient
        fileprivate let fromMs: UInt64

        /// - Parameter records: what waits. Of sensitive records, the recipient reads only these.
        package init(_ records: [FoundRecord], for recipient: Recipient, fromMs: UInt64 = 0) {
            subject = records.first?.data.subject
            self.records = records.map(\.row.record)
            self.recipient = recipient
            self.fromMs = fromMs
        }
    }

    /// The basis of the audit events for reads that this permits.
    private static let basis = Digest.sha256(Array("cairn waiting work".utf8))

    /// By kind, then by patient.
    private let items = Mutex<[String: [Identifier?: [Item]]]>([:])

    /// Whether a read was permitted because work waited for the reader.
    package static func explains(_ event: WireAccessReceipt) -> Bool {
        Digest(event.basis) == basis
    }

    /// Replaces all items of a kind.
    package func set(_ kind: String, to waiting: [Item]) {
        let byPatient = Dictionary(grouping: waiting, by: \.subject)
        items.withLock { $0[kind] = byPatient }
    }

    /// The patients of whom something waits, for whomever.
    var subjects: [Identifier] { items.withLock { $0.values.flatMap(\.keys).compactMap(\.self) } }

    /// The basis on which a person treats a patient; `nil` if nothing waits for them.
    func basis(
        for subject: Identifier, _ person: Identifier, holding roles: [Role], nowMs: UInt64
    ) -> Digest? {
        records(of: subject, for: person, holding: roles, nowMs: nowMs).isEmpty ? nil : Self.basis
    }

    /// Those of a patient's records that wait for a person.
    func records(
        of subject: Identifier, for person: Identifier, holding roles: [Role], nowMs: UInt64
    ) -> [Identifier] {
        items.withLock { $0.values.flatMap { $0[subject] ?? [] } }.filter { item in
            guard item.fromMs <= nowMs else { return false }
            return switch item.recipient {
            case .person(let named): named == person
            case .holders(let wanted): !wanted.isDisjoint(with: roles)
            }
        }.flatMap(\.records)
    }
}
