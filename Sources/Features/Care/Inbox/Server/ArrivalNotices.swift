package import CairnKit
import Consent

/// What other members let somebody read by name: the result of what they ordered, and a patient who
/// consents to it, or whom they are to treat.
extension AccessControl {
    /// The newest shares that are looked at. A laboratory gives each value by itself.
    private static let arrivalsMax = 1_000

    private struct Arrival {
        /// What comes of one patient within a minute belongs together.
        struct Moment: Hashable {
            let subject: Identifier?
            let minute: UInt64
        }
        let notice: Notice
        let moment: Moment
        /// Whether it is one of many that an examination gives.
        let isValue: Bool
    }

    /// What came after one moment and up to another, the oldest first. It is decided now whether
    /// they may know of it.
    func arrivals(
        for listener: RecordReader, after beforeMs: UInt64, upTo nowMs: UInt64
    ) throws -> [Notice] {
        let given = try noted(for: listener.request.caller.person)
            .filter { $0.value > beforeMs && $0.value <= nowMs }
            .sorted { ($0.value, $0.key) < ($1.value, $1.key) }
            .suffix(AccessControl.arrivalsMax)
        let heard = listener.ignoringLease
        var all = [Arrival]()
        for (id, atMs) in given {
            if let arrival = try arrival(id, atMs, for: heard) { all.append(arrival) }
        }
        // Of values that come together one is told, and none where their report is.
        var told = Set(all.filter { !$0.isValue }.map(\.moment))
        return all.filter { !$0.isValue || told.insert($0.moment).inserted }.map(\.notice)
    }

    /// Shares that name somebody, and since when they are known here.
    private func noted(for person: Identifier) throws -> [Digest: UInt64] {
        try shares.named.shares(naming: person) { id in
            guard let terms = shares.share(id).flatMap({ Digest($0.terms) }) else { return nil }
            return try consents.keystore.terms(terms)?.terms.madeMs
        }
    }

    private func arrival(
        _ id: Digest, _ atMs: UInt64, for listener: RecordReader
    ) throws -> Arrival? {
        guard let share = shares.share(id), !share.isOver(atMs: clock()), !shares.isWithheld(id),
            let terms = try consents.keystore.shareTerms(share.terms)
        else { return nil }
        // A result stands in the patient's place.
        let named = ([terms.patient] + terms.records.prefix(1)).compactMap { Identifier($0) }
        let here = try named.compactMap { try records.index.found(record: $0) }
        let found = try here.first {
            try !$0.row.deleted && listener.judge($0, .read).decision.isPermitted
        }
        // The Patient may not be shared, and what is shared be on its way.
        guard found != nil || here.count < named.count else { return nil }
        return Arrival(
            notice: Notice(kind: .arrived, atMs: atMs, about: found?.row.reference ?? "\(id)"),
            moment: Arrival.Moment(
                subject: found?.data.subject, minute: atMs / Duration.minutes(1).ms),
            isValue: found?.row.type == "Observation")
    }

    /// The newest of an inbox.
    func arrivalNotices(
        to request: AccessRequest, sinceMs: UInt64, upTo nowMs: UInt64
    ) throws -> Latest {
        let times = try noted(for: request.caller.person).values
        guard !times.isEmpty else { return ([], false) }
        let listener = try reader(request, trail(), records)
        let all = try arrivals(for: listener, after: max(1, sinceMs) - 1, upTo: nowMs)
        return (all, times.count { $0 >= sinceMs } > AccessControl.arrivalsMax)
    }

    /// The same between two places, so that each is told once.
    func arrivalNews(
        to listener: RecordReader, after beforeMs: UInt64, upTo nowMs: UInt64
    ) throws -> [PatientNotification] {
        guard beforeMs < nowMs else { return [] }
        // Terms come before the records, which are here a minute later.
        let waitMs = Duration.minutes(1).ms
        return try arrivals(
            for: listener, after: max(waitMs, beforeMs) - waitMs, upTo: max(waitMs, nowMs) - waitMs
        ).map { PatientNotification(notice: $0, subject: nil) }
    }
}

/// A caller's notices. A notice that names another member's record is audited as a listing.
package struct NoticeReader: Sendable {
    let reader: RecordReader

    package init(_ reader: RecordReader) { self.reader = reader }

    /// What concerns the caller, the newest first.
    package func notices(sinceMs: UInt64?, latestMax: Int = AccessControl.noticesMax) async throws
        -> [Notice]
    {
        let notices = try await unaudited(sinceMs: sinceMs, latestMax: latestMax)
        try note(told: notices)
        return notices
    }

    /// The same for a page, which MUST pass those that it shows to `note(told:)`.
    func unaudited(sinceMs: UInt64?, latestMax: Int) async throws -> [Notice] {
        let sourced = try await reader.access.sourcedNotices(
            for: reader, upTo: reader.access.clock())
        return try await reader.access.notices(
            for: reader.request, sinceMs: sinceMs, with: sourced, latestMax: latestMax)
    }

    /// The same for notices on their way into a live stream: returns once the audit is durable.
    ///
    /// - Parameter request: by which somebody began the stream.
    package func keep(told notices: [Notice], to request: AccessRequest) async throws {
        try note(told: notices)
        try await reader.trail.settle(request)
    }

    func note(told notices: [Notice]) throws {
        for notice in notices where notice.kind == .arrived {
            let name = notice.about.split(separator: "/").map(String.init)
            guard name.count == 2,
                let found = try reader.records.index.found(type: name[0], fhirID: name[1])
            else { continue }
            _ = try reader.ignoringLease.authorize(.listing, found)
        }
    }
}
