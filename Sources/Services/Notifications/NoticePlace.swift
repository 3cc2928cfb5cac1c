import AccessAudit
package import AccessPolicy
import CivilTime
package import FeatureKit
package import LedgerCore
import RecordStore

/// How far somebody has been told. The numbers only go up, and nothing gets in below them.
package struct NoticePlace: Hashable, Sendable, CustomStringConvertible {
    /// Of the ledger's newest block that was looked at.
    package var height: UInt64
    /// Number of the newest receipt of a read.
    package var receipts: UInt64
    /// Up to when that was told which time alone brings, in ms since 1970: reads that patients see
    /// later, reviews that are overdue, and what other members let somebody read.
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

    /// The same up to the last full hour: what patients see later is looked for among many
    /// receipts.
    package var byHour: NoticePlace {
        NoticePlace(
            height: height, receipts: receipts, seenMs: seenMs - seenMs % Duration.hours(1).ms)
    }
}

/// A notice, and whose records it is about; `nil`: it is about one's own acts.
package struct PatientNotification: Sendable {
    package let notice: Notice
    package let subject: Identifier?

    package init(notice: Notice, subject: Identifier?) {
        self.notice = notice
        self.subject = subject
    }
}

extension AccessControl {
    /// Between two looks at what time alone brings.
    private static let lookMs = Duration.minutes(1).ms

    /// Up to where everything can be told at this moment.
    package func newestPlace() throws -> NoticePlace {
        let now = clock()
        return NoticePlace(
            height: try records.index.appliedHeight ?? 0, receipts: log.count,
            seenMs: now - now % AccessControl.lookMs)
    }
}
