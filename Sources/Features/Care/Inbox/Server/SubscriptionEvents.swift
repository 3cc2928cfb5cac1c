import BreakGlass
package import CairnKit
import Erasure

/// Collects the events that each subscription has to deliver.
extension Subscriptions {
    /// With this many undelivered events, scanning stops for a subscription. Later events stay in
    /// the ledger and the access log until it resumes.
    private static let waitingMax: UInt64 = 1_000
    /// How many confirmed events are kept, so that a client can still request them.
    private static let keptMax = 1_000
    /// The pause between two scans of the copies of a patient's records.
    private static let copiesMs: UInt64 = 1_000

    /// Scans for new events for all subscriptions.
    func look() async {
        await retries.attempt("look") {
            guard !ids.isEmpty else { return }
            var writes = try await Writes(access.records)
            let newest = try access.newestPlace()
            var failure: (any Error)?
            for id in ids where !Task.isCancelled {
                // After a failure the cursor is unchanged, so the next scan finds the same events.
                do { try await look(id, upTo: newest, &writes) } catch { failure = error }
            }
            if let failure { throw failure }
        }
    }

    private func look(_ id: Identifier, upTo newest: NoticePlace, _ writes: inout Writes)
        async throws
    {
        guard let entry = entry(id) else { return }
        let kept = entry.kept
        let now = access.clock()
        guard !kept.isOver(atMs: now) else {
            // An expired subscription with undelivered matches stays until its subscriber deletes
            // it.
            guard entry.options.search == nil || kept.newest == kept.confirmed else {
                return retries.clear("\(id)")
            }
            // A clock that runs ahead must not end a subscription permanently.
            let certainMs = access.records.committer.engine.certainMs(now)
            guard kept.isOver(atMs: certainMs) else { return }
            try end(id)
            if kept.once, !kept.active { countDroppedMail() }
            return
        }
        guard !kept.once, entry.options.search?.isErased != true else { return }
        guard kept.newest - kept.confirmed < Subscriptions.waitingMax else { return }
        if let search = entry.options.search {
            do {
                return try await match(id, entry, search, &writes)
            } catch let error as NodeError {
                changeInMemory(id) { $0.searchProblem = error.message }
                // The message may quote the criteria, which the log must not have.
                throw NodeError(error.code, "the search of subscription \(id) fails")
            }
        }
        try await lookForNotices(id, entry, upTo: newest)
    }

    /// Scans for new events of a built-in topic.
    private func lookForNotices(_ id: Identifier, _ entry: Entry, upTo newest: NoticePlace)
        async throws
    {
        let kept = entry.kept
        let now = access.clock()
        let place = NoticePlace(
            height: kept.height, receipts: kept.receipts, seenMs: kept.seenMs)
        let subject = Identifier(kept.subject)
        let isTime = now >= entry.copiesMs || entry.copiesMs > now + Subscriptions.copiesMs
        let looksForCopies = subject != nil && isTime && access.shares.mayHaveCopies
        let revision = try access.records.revision
        let hasMore =
            newest.height != place.height || revision != entry.revision
            || subject == nil
                && (newest.receipts != place.receipts || newest.seenMs != place.seenMs)
        guard looksForCopies || hasMore else { return }
        guard try !isAboutErasedCopy(kept), let listener = try listener(for: kept) else {
            return try end(id)
        }
        var ahead = entry.options.ahead
        let found = try await access.news(
            after: place, ahead: &ahead, for: listener, about: subject)
        var news = found.news
        var copies = [VersionRow]()
        if looksForCopies, let subject {
            let told = Dictionary(
                kept.copies.map { ($0.record, $0.version) }, uniquingKeysWith: { $1 })
            for copy in try access.copies(about: subject)
            where copy.row.version > told[copy.row.record.bytes.field] ?? 0 {
                guard try listener.judge(copy, .read).decision.isPermitted else { continue }
                copies.append(copy.row)
                news.append(
                    PatientNotification(
                        notice: Notice(kind: .written, atMs: now, about: "\(copy.row.record)"),
                        subject: subject))
            }
        }
        if let type = kept.filter.type {
            news = try news.filter { one in
                let record = Identifier(hex: one.notice.about)
                return try record.flatMap { try access.records.index.found(record: $0) }?.row.type
                    == type
            }
        }
        let saves =
            !news.isEmpty || found.place.height >= entry.savedHeight + Subscriptions.savedBlocks
        try change(id, saves: saves) { [news, copies] entry in
            entry.kept.note(found.place)
            entry.options.ahead = ahead
            entry.revision = revision
            if looksForCopies { entry.copiesMs = now + Subscriptions.copiesMs }
            for row in copies {
                entry.kept.copies.removeAll { $0.record == row.record.bytes.field }
                entry.kept.copies.append(WireToldCopy(row))
            }
            for one in news { entry.kept.append(one) }
        }
    }

    /// A reader with the subscriber's current rights; `nil` if the subscriber has left.
    func listener(for kept: WireSubscription) throws -> RecordReader? {
        guard let person = Identifier(kept.person),
            let purpose = PurposeOfUse(rawValue: kept.purpose)
        else { return nil }
        return try access.listener(person, purpose)
    }

    /// Whether the subscriber may still receive an event that was queued when it occurred.
    func mayHear(
        _ event: WireNoticeEvent, _ kept: WireSubscription, _ listener: RecordReader
    ) throws -> Bool {
        guard let subject = Identifier(event.subject) else {
            if event.kind == Notice.Kind.emergencyEscalated.rawValue {
                return try access.isTold(
                    listener.request.caller.person, ofEscalated: event.about)
            }
            if event.kind == Notice.Kind.arrived.rawValue {
                return try !access.arrivals(
                    for: listener, after: max(1, event.atMs) - 1, upTo: event.atMs
                ).isEmpty
            }
            let forReviewers: [Notice.Kind] = [
                .emergencyAwaits, .emergencyOverdue, .emergency, .erasureAwaits, .erasedElsewhere,
                .network,
            ]
            return !forReviewers.map(\.rawValue).contains(event.kind)
                || listener.request.caller.reviewsEmergencies
        }
        if kept.subject.isEmpty {
            guard listener.request.own.contains(subject) else { return false }
            return try InboxFeature.aboutPatients.first { $0.rawValue == event.kind }.map {
                try !access.tellsTooMuch($0, event.about, of: subject, to: listener.request)
            } ?? false
        }
        guard let record = Identifier(hex: event.about),
            let found = try access.records.index.found(record: record),
            found.data.subject == subject
        else { return false }
        return try listener.judge(found, .read).decision.isPermitted
    }

    /// Records the last event that a receiver confirmed, and drops events too old to be requested.
    ///
    /// - Parameter withheld: the numbers of the events that were not sent after all.
    func confirm(
        _ last: UInt64, without withheld: Set<UInt64>, in kept: inout WireSubscription
    ) {
        kept.confirmed = max(kept.confirmed, last)
        kept.events.removeAll { withheld.contains($0.number) }
        let old = kept.events.prefix { $0.number <= kept.confirmed }.count
        kept.events.removeFirst(max(0, old - Subscriptions.keptMax))
    }

    /// The events with these numbers in a person's subscription, and what each is about, as far as
    /// the subscriber may see them now.
    package func events(
        of known: Known, _ numbers: ClosedRange<UInt64>, for reader: RecordReader
    ) throws -> [SubscriptionDocument.Event] {
        try known.kept.events.compactMap { event in
            guard numbers.contains(event.number), try mayHear(event, known.kept, reader) else {
                return nil
            }
            var focus: String?
            // A copy has the id of its record.
            let id = event.about.split(separator: "/").last.map(String.init) ?? ""
            if [Notice.Kind.written, .arrived].map(\.rawValue).contains(event.kind),
                let record = Identifier(hex: id),
                let found = try access.records.index.found(record: record)
            {
                guard try reader.authorize(.listing, found) else { return nil }
                focus = found.row.reference
            }
            return SubscriptionDocument.Event(event: event, reference: focus)
        }
    }
}

extension WireSubscription {
    /// Whether its time has run out.
    func isOver(atMs ms: UInt64) -> Bool { untilMs != 0 && untilMs <= ms }

    /// Advances the cursor: everything up to this position has been scanned.
    mutating func note(_ place: NoticePlace) {
        height = place.height
        receipts = place.receipts
        seenMs = place.seenMs
    }

    mutating func append(_ news: PatientNotification) {
        newest += 1
        var event = WireNoticeEvent()
        event.number = newest
        event.atMs = news.notice.atMs
        event.kind = news.notice.kind.rawValue
        event.about = news.notice.about
        event.subject = (news.subject?.bytes ?? []).field
        events.append(event)
    }
}

extension AccessControl {
    /// Copies of other members' records about a patient, in the order in which these were written.
    func copies(about subject: Identifier) throws -> [FoundRecord] {
        try records.index.found(ofSubject: subject).filter { $0.data.share != nil }.sorted {
            ($0.row.lastUpdatedMs, $0.row.record) < ($1.row.lastUpdatedMs, $1.row.record)
        }
    }
}
