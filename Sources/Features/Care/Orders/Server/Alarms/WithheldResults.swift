import CairnKit

/// Reports the critical results and vital signs that no doctor may read, without their content.
///
/// A doctor can break the glass, and a privacy officer can correct a label or call a doctor.
final class WithheldResults: RecordNoticeSource {
    struct Item: Sendable {
        let found: FoundRecord
        let sinceMs: UInt64
        /// Who is told, and when.
        let told: [Identifier: UInt64]
    }

    private typealias Unread = (
        records: [FoundRecord], sinceMs: UInt64, requester: Identifier?
    )

    private static let recipients = OrdersFeature.acknowledging.union([
        .privacyOfficer, .administrator,
    ])

    private let alarms: Alarms
    private let orders: ResultNotices
    /// Pairs of a person and a version's locator. A restart repeats the mails.
    private let mailed = Mutex((atMs: UInt64(0), mails: Set<[Identifier]>()))

    init(_ alarms: Alarms, _ orders: ResultNotices) {
        self.alarms = alarms
        self.orders = orders
    }

    private var access: AccessControl { orders.tracker.access }

    /// Those that have reached a caller, the oldest first.
    func items(for caller: Caller, atMs nowMs: UInt64) async throws -> [Item] {
        guard caller.roles.contains(where: Self.recipients.contains) else { return [] }
        return try await all().filter {
            $0.told[caller.person, default: .max] <= max(nowMs, $0.sinceMs)
        }
    }

    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        let caller = reader.request.caller
        return try await items(for: caller, atMs: nowMs).map {
            Notice(
                kind: .withheldResult, atMs: $0.told[caller.person] ?? nowMs,
                about: "\($0.found.row.record)")
        }
    }

    func address(of notice: Notice) -> String? {
        notice.kind == .withheldResult ? "/escalations" : nil
    }

    func takeUrgentRecipients(atMs nowMs: UInt64) async throws -> Set<Identifier> {
        let lastMs = mailed.withLock { $0.atMs }
        guard nowMs >= lastMs + ResultNotices.mailPauseMs || nowMs < lastMs else { return [] }
        let mails = try await all().flatMap { item in
            item.told.filter { $0.value <= nowMs }.keys.map { [$0, item.found.row.locator] }
        }
        return mailed.withLock { mailed in
            defer { mailed = (nowMs, Set(mails)) }
            return Set(Set(mails).subtracting(mailed.mails).compactMap(\.first))
        }
    }

    private func all() async throws -> [Item] {
        let unread = try await unreadByResponsible()
        guard !unread.isEmpty else { return [] }
        let staff = try PeopleDirectory(state: access.state).staff(and: [])
            .filter { $0.member == access.member }
        func holders(of role: Role) -> [Identifier] {
            staff.filter { $0.knownRoles.contains(role) }.map(\.id)
        }
        let doctors = holders(of: .practitioner)
        let officers = holders(of: .privacyOfficer)
        var items = [Item]()
        // Where there is no doctor, nothing is withheld from one. Such alarms escalate as usual.
        for (records, sinceMs, requester) in unread where !doctors.isEmpty || requester != nil {
            let isRead = try doctors.contains {
                try access.listener($0, .treat)?.ignoringLease.mayRead(all: records) == true
            }
            guard !isRead, let found = records.first else { continue }
            let responsible: Set<Identifier> =
                if let requester { [requester] } else {
                    try await alarms.responsibleDoctors(found, mustRead: false)
                }
            let laterMs = sinceMs + (responsible.isEmpty ? 0 : ResultNotices.escalationMs)
            var told = Dictionary(uniqueKeysWithValues: doctors.map { ($0, laterMs) })
            for person in responsible.union(
                officers.isEmpty ? holders(of: .administrator) : officers)
            {
                told[person] = sinceMs
            }
            items.append(Item(found: found, sinceMs: sinceMs, told: told))
        }
        return items.sorted { $0.sinceMs < $1.sinceMs }
    }

    /// What no requester or responsible doctor may read. Both searches also put the other doctors
    /// on the treating teams.
    private func unreadByResponsible() async throws -> [Unread] {
        var unread: [Unread] = try await alarms.pending().filter(\.doctors.isEmpty)
            .map { ([$0.found], $0.sinceMs, nil) }
        for pending in try await orders.pending() {
            guard let sinceMs = pending.criticalMs,
                let roles = try orders.requesterRoles(of: pending)
            else { continue }
            if roles.isDisjoint(with: OrdersFeature.acknowledging) {
                // It is listed as a result without a requester, for which its order is not needed.
                unread.append((pending.critical, sinceMs, nil))
            } else if try orders.isHiddenFromRequester(pending) {
                unread.append((pending.critical + [pending.order], sinceMs, pending.requester))
            }
        }
        return unread
    }
}

extension RecordReader {
    func mayRead(all records: [FoundRecord]) throws -> Bool { try records.allSatisfy(mayRead) }
}
