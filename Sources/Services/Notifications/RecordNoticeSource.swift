import AccessAudit
package import AccessPolicy
package import FeatureKit
import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport

/// A service whose notices follow from records, of which the ledger says nothing: a result that
/// awaits its acknowledgement, for example.
package protocol RecordNoticeSource: Sendable {
    /// What concerns the reader's caller, up to a moment in ms since 1970.
    ///
    /// Every inbox asks, and every stream and subscription once a minute. These announce a notice
    /// when its `atMs` has passed, so that must not change.
    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice]
    /// The console's page for a notice; `nil` if it is of another source.
    func address(of notice: Notice) -> String?
    /// People to mail now, also without a subscription. The caller takes over each mail, so the
    /// source names a person once for each cause.
    func takeUrgentRecipients(atMs nowMs: UInt64) async throws -> Set<Identifier>
}

extension RecordNoticeSource {
    package func takeUrgentRecipients(atMs nowMs: UInt64) async throws -> Set<Identifier> { [] }
}

/// A source whose notices cannot wait for the next minute. Streams and subscriptions announce each
/// as soon as its record is written, also while the site is offline.
package protocol UrgentNoticeSource: RecordNoticeSource {
    /// What concerns the reader's caller now, by the id of its record.
    func noticesByRecord(for reader: RecordReader) async throws -> [Identifier: Notice]
}

extension RecordReader {
    /// Whether the caller is told what a privacy officer must know.
    package func getsOfficersNotices(about person: Identifier? = nil) throws -> Bool {
        try access.actsAsOfficer(request.caller, about: person)
    }
}

extension AccessControl {
    /// The services that have notices of their own.
    package var recordNoticeSources: [any RecordNoticeSource] {
        services.all((any RecordNoticeSource).self)
    }

    /// The notices of all sources.
    package func sourcedNotices(for reader: RecordReader, upTo nowMs: UInt64) async throws
        -> [Notice]
    {
        var notices = [Notice]()
        for source in recordNoticeSources {
            notices += try await source.notices(for: reader, upTo: nowMs)
        }
        return notices
    }

    /// The notices of all urgent sources.
    package func urgentNotices(for reader: RecordReader) async throws -> [Identifier: Notice] {
        var notices = [Identifier: Notice]()
        for source in services.all((any UrgentNoticeSource).self) {
            notices.merge(try await source.noticesByRecord(for: reader)) { first, _ in first }
        }
        return notices
    }

    /// The others between two moments, the oldest first, so that each is announced once.
    package func sourcedNews(
        for listener: RecordReader, after beforeMs: UInt64, upTo nowMs: UInt64
    ) async throws -> [PatientNotification] {
        guard beforeMs < nowMs else { return [] }
        var notices = [Notice]()
        for source in recordNoticeSources where !(source is any UrgentNoticeSource) {
            notices += try await source.notices(for: listener, upTo: nowMs)
        }
        return notices.filter { $0.atMs > beforeMs && $0.atMs <= nowMs }
            .sorted { ($0.atMs, $0.about) < ($1.atMs, $1.about) }
            .map { PatientNotification(notice: $0, subject: nil) }
    }
}
