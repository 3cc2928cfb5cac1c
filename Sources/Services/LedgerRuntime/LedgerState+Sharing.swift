import Contracts
package import LedgerCore
import NodeSupport

extension LedgerState {
    /// A share, by the id of its opening transaction; includes provisional break-glass shares. A
    /// share ends when its grantee is removed from the network.
    package func share(_ id: Digest) throws -> WireShareState? {
        let found = try provisional.bases.applied(id) {
            try overlay.value(.share(id), as: WireShareState.self).map { unsealed($0) }
        }
        guard var share = found else { return provisional[id] }
        if let grantee = Identifier(share.grantee), let member = try member(grantee),
            member.isStruck, share.untilMs == 0 || share.untilMs > member.untilMs
        {
            share.untilMs = member.untilMs
        }
        return share
    }

    /// All shares that a member gives or has, those that are over too, the oldest first.
    package func shares(of member: Identifier) throws -> [(id: Digest, share: WireShareState)] {
        var found = [(id: Digest, share: WireShareState)]()
        try entries(prefix: StateKey.sharePrefix) { key, value in
            // Filter first: other members may have millions, too many to look up their members.
            let entry = try Wire.entry(WireShareState.self, from: value)
            guard [entry.custodian, entry.grantee].contains(member.bytes.field),
                let id = Digest(key.dropFirst()), let share = try share(id)
            else { return }
            found.append((id, share))
        }
        return found.sorted { ($0.share.sinceMs, $0.id) < ($1.share.sinceMs, $1.id) }
    }

    /// Whether a record has no custodian other than this member.
    package func isOwn(_ record: Identifier, _ member: Identifier) throws -> Bool {
        try custodian(of: record, besides: member) == nil
    }

    /// A record's custodian, if it is not `member`.
    private func custodian(
        of record: Identifier, besides member: Identifier
    ) throws -> Identifier? {
        try self.record(record).flatMap { Identifier($0.custodian) }
            .flatMap { $0 == member ? nil : $0 }
    }

    /// Refuses to write a record that another member keeps.
    package func requireOwn(_ record: Identifier, _ member: Identifier) throws {
        guard let custodian = try custodian(of: record, besides: member) else { return }
        throw NodeError(
            .forbidden, "this is a shared copy of a record whose custodian is member \(custodian)",
            hint: "only that member can change it; write a record of your own that refers to it")
    }
}

extension LedgerReader {
    /// Accepted transactions of one block, by id.
    package func transactions(
        _ ids: Set<Digest>, at height: UInt64
    ) throws -> [Digest: UnverifiedTransaction] {
        var found: [Digest: UnverifiedTransaction] = [:]
        for submission in try whole(height).executedSubmissions() {
            for transaction in submission.transactions where ids.contains(transaction.id) {
                found[transaction.id] = transaction
            }
        }
        return found
    }
}
