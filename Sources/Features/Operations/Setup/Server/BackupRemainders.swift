import Backup
import CairnKit
import Erasure

/// Lists the backups that an erasure of this member's records cannot reach.
struct BackupRemainders: RemainderSource {
    let access: AccessControl

    func remainders(after erased: ErasedSet) async -> [Remainder] {
        guard erased.erasures.values.contains(where: { Identifier($0.member) == access.member })
        else { return [] }
        var remainders = [Remainder]()
        if let count = await access.services.all(FormerBackups.self).first?.remaining().count,
            count > 0
        {
            remainders.append(
                Remainder(
                    Counted.text(count, "former backup"),
                    because: "the node no longer writes there; `cairn doctor` says what to delete"))
        }
        if let kept = access.services.all(ContinuousBackup.self).first?.status.keptKeys {
            remainders.append(
                Remainder(
                    "older keys in the backup",
                    because: kept.untilMs.map { "it is locked until \(FHIRTime.minute($0))" }
                        ?? "the node may not delete there; an operator must run "
                        + "`cairn backup prune`"
                ))
        }
        return remainders
    }
}
