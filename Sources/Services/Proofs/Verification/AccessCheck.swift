import AccessAudit
import ChainStore
import LedgerCore
import LedgerRuntime
import NodeSupport

/// Checks the audit log: every batch decrypts, no number is missing, and the root on the ledger
/// matches.
struct AccessCheck {
    let directory: DataDirectory
    let identity: NodeIdentity
    let state: LedgerState

    private static let part = "access"

    func run(_ report: inout VerificationReport) {
        do {
            try check(&report)
        } catch {
            report.damage(AccessCheck.part, directory.accessLog, error.nodeMessage)
        }
    }

    private func check(_ report: inout VerificationReport) throws {
        let root = try state.accessRoot(of: identity.node)
        let map = AccessMap(MemoryLedgerStore())
        var folding = AccessFolding(into: map, known: root?.receipts)
        let seal = AccessSeal(identity)
        let findings = try ChainLog.inspect(
            directory: directory.accessLog, network: identity.genesis.digest,
            channel: AccessJournal.channel
        ) { record in
            try folding.add(AccessJournal.batch(record, seal))
        }
        try folding.finish()
        for finding in findings {
            let place = "\(finding.file) at \(finding.offset)"
            report.add(AccessCheck.part, place, "\(finding.kind)", isHarmless: finding.isHarmless)
        }
        guard let root, let known = Digest(root.root), try !map.had(known) else { return }
        let receipts = try map.head.receipts
        // Without the restore marker, a mismatch means that events were removed or altered.
        if FileSystem.exists(directory.accessRestored) {
            report.warn(
                AccessCheck.part, directory.accessLog,
                "the audit log has \(receipts) events, but the ledger's root covers "
                    + "\(root.receipts) different ones: the log is from an older backup, and the "
                    + "next root will record that"
            )
        } else {
            report.damage(
                AccessCheck.part, directory.accessLog,
                "the ledger's root over \(root.receipts) audit events does not match the "
                    + "\(receipts) in this log"
            )
        }
    }
}
