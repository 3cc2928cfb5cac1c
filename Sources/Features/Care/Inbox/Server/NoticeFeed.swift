package import CairnKit

extension AccessControl {
    /// Blocks that are looked through at once.
    private static let blocksMax: UInt64 = 64
    /// Receipts that are read at once.
    private static let receiptsMax = 500
    /// Where receipts are looked through, thousands for who was away for long: no request waits.
    static let looks = SerialThread("cairn.looks")
    private static let lookers = KeyedMutex()

    /// What happened after a place and concerns somebody, in order, and how far that is.
    ///
    /// - Parameter subject: what was written about this patient alone, as far as the listener may
    ///   read it; `nil`: what concerns the listener.
    package func news(
        after place: NoticePlace, for listener: RecordReader, about subject: Identifier? = nil
    ) async throws -> (news: [PatientNotification], place: NoticePlace) {
        try await news(after: place, skipping: [], for: listener, about: subject)
    }

    /// The same, followed by the urgent notices, or the subject's records, that are in the outbox.
    ///
    /// - Parameter ahead: the short ids of the transactions that were reported before their blocks.
    func news(
        after place: NoticePlace, ahead: inout Set<String>, for listener: RecordReader,
        about subject: Identifier?
    ) async throws -> (news: [PatientNotification], place: NoticePlace) {
        let outbox = try await records.outboxSnapshot()
        var found = try await news(after: place, skipping: ahead, for: listener, about: subject)
        guard found.place.height >= outbox.height else { return found }
        ahead = ahead.isEmpty ? [] : ahead.intersection(outbox.shortIDs)
        guard !outbox.isEmpty else { return found }
        var pending = [(id: String, notice: Notice)]()
        let urgent = subject == nil ? try await urgentNotices(for: listener) : [:]
        let written = try (subject.map { try records.index.found(ofSubject: $0) } ?? []).filter {
            try state.pending.contains(record: $0.row.record) && !$0.row.isPrivate
                && listener.judge($0, .read).decision.isPermitted
        }
        for record in urgent.keys + written.map(\.row.record) {
            for (row, place) in try records.index.places(of: record)
            where place.isPending && !ahead.contains(place.transaction.shortID) {
                let notice = Notice(
                    kind: .written, atMs: UInt64(clamping: row.lastUpdatedMs), about: "\(record)")
                pending.append((place.transaction.shortID, urgent[record] ?? notice))
            }
        }
        ahead.formUnion(pending.map(\.id))
        found.news += pending.map(\.notice).sorted { $0.atMs < $1.atMs }
            .map { PatientNotification(notice: $0, subject: subject) }
        return found
    }

    private func news(
        after place: NoticePlace, skipping ahead: Set<String>, for listener: RecordReader,
        about subject: Identifier?
    ) async throws -> (news: [PatientNotification], place: NoticePlace) {
        let newest = try newestPlace()
        var news = [PatientNotification]()
        // The ledger may have been put back to before that place.
        let first = min(place.height, newest.height)
        let last = min(newest.height, first + AccessControl.blocksMax)
        let urgent = subject == nil && first < last ? try await urgentNotices(for: listener) : [:]
        var height = first
        while height < last {
            height += 1
            for one in try happenings.at(height) {
                let found: PatientNotification?
                let isTold = !ahead.isEmpty && ahead.contains(one.transaction.shortID)
                if let subject {
                    found = isTold ? nil : try change(one, about: subject, for: listener)
                } else if case .written(let record) = one.what, let notice = urgent[record] {
                    found = isTold ? nil : PatientNotification(notice: notice, subject: nil)
                } else {
                    found = try await self.news(one, for: listener.request)
                }
                if let found, try happenings.isAccepted(one, at: height) { news.append(found) }
            }
        }
        if subject == nil {
            news += try overdueNews(
                to: listener.request.caller, after: place.seenMs, upTo: newest.seenMs)
            news += try arrivalNews(to: listener, after: place.seenMs, upTo: newest.seenMs)
            news += try await sourcedNews(for: listener, after: place.seenMs, upTo: newest.seenMs)
            news += try await reads(
                for: listener.request, after: place.byHour, upTo: newest.byHour)
        }
        return (
            news, NoticePlace(height: last, receipts: newest.receipts, seenMs: newest.seenMs)
        )
    }

    /// The same for a live stream: of one person's, however many are open, one looks at a time.
    ///
    /// - Parameter hasWrites: whether records were written since the last look.
    package func streamedNews(
        after place: NoticePlace, ahead: inout Set<String>, hasWrites: Bool,
        for listener: RecordReader
    ) async throws -> (news: [PatientNotification], place: NoticePlace) {
        let turn = await AccessControl.lookers.take(["\(listener.request.caller.person)"])
        defer { turn.end() }
        return hasWrites
            ? try await news(after: place, ahead: &ahead, for: listener, about: nil)
            : try await news(after: place, skipping: ahead, for: listener, about: nil)
    }

    private func change(
        _ one: LedgerEventCache.One, about subject: Identifier, for listener: RecordReader
    ) throws -> PatientNotification? {
        guard case .written(let record) = one.what,
            let found = try records.index.found(record: record), found.data.subject == subject,
            found.data.share == nil, try listener.judge(found, .read).decision.isPermitted
        else { return nil }
        return PatientNotification(
            notice: Notice(kind: .written, atMs: one.atMs, about: "\(record)"), subject: subject)
    }

    private func news(
        _ one: LedgerEventCache.One, for request: AccessRequest
    ) async throws -> PatientNotification? {
        func personal(_ kind: Notice.Kind, _ about: String) -> PatientNotification {
            PatientNotification(
                notice: Notice(kind: kind, atMs: one.atMs, about: about), subject: nil)
        }
        switch one.what {
        case .written(let record):
            guard !request.own.isEmpty || request.caller.holds(.patient),
                let found = try records.index.found(record: record), found.data.share == nil,
                !found.row.isPrivate
            else { return nil }
            let news = try own(.written, one, "\(record)", found.data.subject, request)
            if let news { return news }
            return try await self.news(of: one, taking: found, from: request)
        case .shared(let id):
            guard !request.own.isEmpty else { return nil }
            guard let share = try state.share(id) else {
                let found = try notice(consent: id, to: request.caller.person)
                return try found.flatMap { try own(.consent, one, "\(id)", $0.subject, request) }
            }
            guard Identifier(share.custodian) == member else { return nil }
            return try own(.shared, one, "\(id)", subject(of: share), request)
        case .ended(let id):
            // A share is spoken of again when its copies are purged.
            let found = try notice(endOfConsent: id, to: request.caller.person)
            return found?.atMs == one.atMs
                ? found.map { PatientNotification(notice: $0, subject: nil) } : nil
        case .entry(let id, let source):
            guard let notice = try await source.notice(of: id, to: request.caller),
                !source.announcedOnce.contains(notice.kind) || one.transaction == id
            else { return nil }
            return PatientNotification(notice: notice, subject: nil)
        case .proposal(let id):
            return try notice(proposal: id, to: request.caller.person).map {
                PatientNotification(notice: $0, subject: nil)
            }
        case .recovery(let key, let person):
            return person == request.caller.person ? personal(.recovery, "\(key)") : nil
        case .person(let person):
            return person == request.caller.person ? personal(.person, "\(person)") : nil
        case .network(let id):
            return request.caller.holds(.administrator) ? personal(.network, "\(id)") : nil
        }
    }

    /// Something about one's own records.
    private func own(
        _ kind: Notice.Kind, _ one: LedgerEventCache.One, _ about: String, _ subject: Identifier?,
        _ request: AccessRequest
    ) throws -> PatientNotification? {
        guard let subject, request.own.contains(subject),
            try !tellsTooMuch(kind, about, of: subject, to: request)
        else { return nil }
        return PatientNotification(
            notice: Notice(kind: kind, atMs: one.atMs, about: about), subject: subject)
    }

    /// Others' reads of the records of all whom somebody is or acts for.
    private func reads(
        for request: AccessRequest, after first: NoticePlace, upTo last: NoticePlace
    ) async throws -> [PatientNotification] {
        guard !request.own.isEmpty, first.receipts < last.receipts || first.seenMs < last.seenMs
        else { return [] }
        return try await withTaskExecutorPreference(AccessControl.looks) {
            var found = [PatientNotification]()
            for own in request.own.sorted() {
                found += try await reads(of: own, for: request, after: first, upTo: last)
            }
            return found
        }
    }

    /// Others' reads of a patient's records: new ones by the numbers of their receipts, and by time
    /// those that the patient sees from now on.
    private func reads(
        of subject: Identifier, for request: AccessRequest, after first: NoticePlace,
        upTo last: NoticePlace
    ) async throws -> [PatientNotification] {
        let classes = request.unseen[subject, default: .none]
        let delayMs = try first.seenMs < last.seenMs ? longestDelayMs() : 0
        guard first.receipts < last.receipts || delayMs > 0 else { return [] }
        // Nothing older is seen only now.
        let oldestMs = delayMs > 0 ? first.seenMs - min(first.seenMs, delayMs) : .max
        func isNew(_ receipt: WireAccessReceipt) throws -> Bool {
            guard receipt.number <= last.receipts else { return false }
            let seenMs = try seenMs(receipt)
            return seenMs == receipt.atMs
                ? receipt.number > first.receipts : seenMs > first.seenMs && seenMs <= last.seenMs
        }
        let person = request.caller.person
        let isOwn = try isPatient(person, subject)
        var found = [PatientNotification]()
        var before: UInt64?
        repeat {
            // Mostly the newest one is known already, and this is asked again and again.
            let page = try log.receipts(
                of: subject, newest: AccessControl.receiptsMax, before: before,
                until: { $0.number <= first.receipts && $0.atMs <= oldestMs })
            for receipt in page.receipts where try isNew(receipt) {
                if let notice = try notice(receipt, to: person, isOwn: isOwn, hiding: classes) {
                    found.append(PatientNotification(notice: notice, subject: subject))
                }
            }
            before = page.nextBefore
            // Others' looks come between.
            if before != nil { await Task.yield() }
        } while before != nil
        return found.reversed()
    }
}
