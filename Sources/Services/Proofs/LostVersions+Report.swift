import Glibc
import LedgerCore
import RecordStore
import Synchronization

extension LostVersions {
    /// Adds a warning to the report for each lost version that was not erased.
    func tell(
        _ report: inout VerificationReport, unless isErased: (_ record: Identifier) throws -> Bool
    ) rethrows {
        let all = known.withLock {
            $0.versions.values.sorted { ($0.record, $0.number) < ($1.record, $1.number) }
        }
        for version in all where try !isErased(version.record) {
            report.lostVersions += 1
            report.warn(
                "records", "record \(version.record) version \(version.number)",
                "the version is lost: it was written or erased after the restored backup, "
                    + "or is damaged"
            )
        }
    }
}
