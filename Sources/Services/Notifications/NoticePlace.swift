import AccessAudit
package import AccessPolicy
import CivilTime
package import FeatureKit
package import LedgerCore
import RecordStore

/// A cursor that marks how far somebody has been notified. Its numbers only increase, and no notice
/// is ever inserted before it.
package struct NoticePlace: Hashable, Sendable, CustomStringConvertible {
    /// The height of the newest block that was examined.
    package var height: UInt64
    /// The number of the newest audit event.
    package var receipts: UInt64
    /// The time up to which time-triggered notices were delivered, in ms since 1970: reads that
    /// patients see after a delay, overdue reviews, and reads at other members.
    package var seenMs: UInt64

    package init(height: UInt64, receipts: UInt64, seenMs: UInt64) {
        self.height = height
        self.receipts = receipts
        self.seenMs = seenMs
    }

    /// Reads what `description` gives.
    package init?(_ text: String) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 3, let height = UInt64(parts[0]), let receipts = UInt64(parts[1]),
            let seenMs = UInt64(parts[2])
        else { return nil }
        self.init(height: height, receipts: receipts, seenMs: seenMs)
    }

    package var description: String { "\(height).\(receipts).\(seenMs)" }

    /// This cursor with its time rounded down to the hour, since finding the reads that patients
    /// see after a delay means searching many audit events.
    package var byHour: NoticePlace {
        NoticePlace(
            height: height, receipts: receipts, seenMs: seenMs - seenMs % Duration.hours(1).ms)
    }
}

/// A notice with the patient whose records it concerns. `subject` is `nil` for a notice about the
/// recipient's own actions.
package struct PatientNotification: Sendable {
    package let notice: Notice
    package let subject: Identifier?

    package init(notice: Notice, subject: Identifier?) {
        self.notice = notice
        self.subject = subject
    }
}

extension AccessControl {
    /// The interval between checks for time-triggered notices.
    private static let lookMs = Duration.minutes(1).ms

    /// The cursor up to which all notices can be delivered now.
    package func newestPlace() throws -> NoticePlace {
        let now = clock()
        return NoticePlace(
            height: try records.index.appliedHeight ?? 0, receipts: log.count,
            seenMs: now - now % AccessControl.lookMs)
    }
}
