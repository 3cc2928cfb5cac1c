import LedgerCore
import RecordStore
import Vault

/// Checks that nothing is left of erased versions, and keeps them from counting as missing.
struct ErasedCheck {
    /// What the chain committed and nobody erased.
    private(set) var living: [Identifier: CommittedVersion] = [:]
    /// Records whose erasure is unfinished here: keys, rows and packs may be partly gone.
    private(set) var underWay: Set<Identifier> = []
    private var gone: [Identifier: CommittedVersion] = [:]

    /// - Parameter restored: versions erased after the backup from which the folder came.
    init(_ replay: Replay, member: Identifier, restored: Set<Identifier>) throws {
        for (locator, version) in replay.versions {
            guard let erasure = try replay.erasure(of: version.record) else {
                if !restored.contains(locator) { living[locator] = version }
                continue
            }
            if erasure.awaits(member) {
                underWay.insert(version.record)
            } else {
                gone[locator] = version
            }
        }
    }

    /// Whether any keys are left of what this node said that it destroyed.
    func run(_ inspector: VaultInspector, _ report: inout VerificationReport) throws {
        report.erased = gone.count
        for locator in try inspector.keysLeft(of: gone.keys.sorted()) {
            guard let version = gone[locator] else { continue }
            report.damage(
                "records", "record \(version.record) version \(version.version)",
                "the version was erased, but its keys still exist")
        }
        for record in underWay.sorted() {
            report.warn(
                "records", "record \(record)",
                "erasure is in progress and resumes at the next start")
        }
    }
}
