package import AccessPolicy
package import FeatureKit
package import LedgerCore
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

extension AccessControl {
    var recordNoticeSources: [any RecordNoticeSource] {
        services.all((any RecordNoticeSource).self)
    }

    /// The notices of all sources.
    func sourcedNotices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        var notices = [Notice]()
        for source in recordNoticeSources {
            notices += try await source.notices(for: reader, upTo: nowMs)
        }
        return notices
    }

    /// The same between two moments, the oldest first, so that each is announced once.
    func sourcedNews(
        for listener: RecordReader, after beforeMs: UInt64, upTo nowMs: UInt64
    ) async throws -> [PatientNotification] {
        guard beforeMs < nowMs else { return [] }
        return try await sourcedNotices(for: listener, upTo: nowMs)
            .filter { $0.atMs > beforeMs && $0.atMs <= nowMs }
            .sorted { ($0.atMs, $0.about) < ($1.atMs, $1.about) }
            .map { PatientNotification(notice: $0, subject: nil) }
    }
}
