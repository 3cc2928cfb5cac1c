package import CairnKit

/// A service that reads all patients at once, and keeps a log of its own about that. Writing an
/// audit event for each of them would take longer than the read.
package protocol DeferredAuditSource: Sendable {
    /// Appends the audit events that a patient still lacks. Called before anybody sees their log.
    func enterEvents(of subject: Identifier) async throws
}

/// The queries of one study that one of a patient's audit events stands for.
///
/// The event is dated when it was entered, because the log is searched by time. Its `basis` is the
/// study's id, and its `evidence` these three numbers in big-endian order, then eight zero bytes.
package struct StudyQueries: Sendable {
    /// The event's `rule`.
    package static let rule = "study"

    /// In ms since 1970.
    package let firstMs, lastMs: UInt64
    package let count: UInt64

    package init(firstMs: UInt64, lastMs: UInt64, count: UInt64) {
        self.firstMs = firstMs
        self.lastMs = lastMs
        self.count = count
    }

    /// `nil` for every other event.
    package init?(_ receipt: WireAccessReceipt) {
        guard receipt.rule == Self.rule, !receipt.hasTold, !receipt.subject.isEmpty,
            receipt.evidence.count == Digest.size
        else { return nil }
        func number(_ place: Int) -> UInt64 {
            receipt.evidence.dropFirst(place * 8).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
        }
        self.init(firstMs: number(0), lastMs: number(1), count: number(2))
    }

    /// The encoding that is stored in the event's `evidence` field.
    package var evidence: [UInt8] {
        [firstMs, lastMs, count, 0].flatMap { withUnsafeBytes(of: $0.bigEndian) { [UInt8]($0) } }
    }
}

extension WireAccessReceipt {
    /// When the records were last read, which may be before the event was entered here.
    var readMs: UInt64 { there?.place.atMs ?? StudyQueries(self)?.lastMs ?? atMs }
}
