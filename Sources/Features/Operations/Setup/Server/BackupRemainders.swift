import Backup
import CairnKit
import Erasure

/// Lists the backups that an erasure of this member's records cannot reach.
struct BackupRemainders: RemainderSource {
    let access: AccessControl

    func remainders(after erased: ErasedSet) async -> [Remainder] {
        guard erased.erasures.values.contains(where: { Identifier($0.member) == access.member }),
            let count = await access.services.all(FormerBackups.self).first?.remaining().count,
            count > 0
        else { return [] }
        return [
            Remainder(
                Counted.text(count, "former backup"),
                because: "the node no longer writes there; `cairn doctor` says what to delete")
        ]
    }
}
