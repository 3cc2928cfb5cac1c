import BreakGlass
package import CairnKit
import Consent

extension Notice.Kind {
    /// The inbox leaves out older reads, writes or arrivals: one's own id.
    static let more = Notice.Kind(
        "more",
        headline:
            "There were more events than this list counts. See the access log and the record"
    ) { _ in "older reads, writes or shares are left out" }
}

extension AccessControl {
    /// The latest events of a kind that can be very frequent, and whether there were more.
    typealias Latest = (notices: [Notice], hasMore: Bool)

    /// The limit for each patient on the notices of ordinary reads, of refusals and of writes.
    package static let noticesMax = 500
    /// The limit on read notices for reads at one other member or by its people.
    private static let othersMax = 100
    /// How many of a patient's audit events are scanned for read notices: more than another member
    /// produces in 30 days.
    private static let lookedMax = 12_000
    /// How far back notices go by default.
    private static let noticesMs = Duration.days(30).ms

    /// The notices for the caller, the newest first.
    ///
    /// They are derived from data that the node stores anyway. So there is no queue that could lose
    /// a notice or report something that was never durable.
    ///
    /// - Parameters:
    ///   - request: includes the patients whom the caller is or acts for.
    ///   - sinceMs: older notices are left out unless they await the caller's action.
    ///   - sourced: the notices of each `RecordNoticeSource`.
    ///   - latestMax: how many of each patient's ordinary reads, refusals and writes to tell of.
    package func notices(
        for request: AccessRequest, sinceMs: UInt64?, with sourced: [Notice] = [],
        latestMax: Int = AccessControl.noticesMax
    ) async throws -> [Notice] {
        let now = clock()
        let since = sinceMs ?? now - min(now, AccessControl.noticesMs)
        let person = request.caller.person
        var notices = try sourced + recoveryNotices(for: person)
        if let changedMs = try state.person(person)?.changedMs, changedMs > 0 {
            // The ledger has only the latest time at which the change can have happened.
            notices.append(Notice(kind: .person, atMs: min(now, changedMs), about: "\(person)"))
        }
        notices += try proposalNotices(to: request.caller.person)
        notices += try consentNotices(for: request)
        notices += try overdueNotices(to: request.caller, upTo: now)
        var latest = [try arrivalNotices(to: request, sinceMs: since, upTo: now)]
        for (source, id) in acts.all(sinceMs: since) {
            if let notice = try await source.notice(of: id, to: request.caller) {
                notices.append(notice)
            }
        }
        for subject in request.own {
            latest.append(
                try eventNotices(
                    .notable, about: subject, to: request, sinceMs: since, atMost: .max))
            guard latestMax > 0 else { continue }
            for group in [EventGroup.ordinary, .refusal] {
                latest.append(
                    try eventNotices(
                        group, about: subject, to: request, sinceMs: since, atMost: latestMax))
            }
            latest.append(
                try writeNotices(about: subject, to: request, sinceMs: since, atMost: latestMax))
        }
        notices += latest.flatMap(\.notices)
        if latest.contains(where: \.hasMore) {
            notices.append(Notice(kind: .more, atMs: since, about: "\(person)"))
        }
        if !request.own.isEmpty {
            // Break-glass shares are reported through their audit events instead.
            let recent = shares.given { $0.sinceMs >= since && !$0.isByEmergency }
            for (id, share) in recent {
                guard let subject = try subject(of: share), request.own.contains(subject),
                    try !tellsTooMuch(.shared, "\(id)", of: subject, to: request)
                else { continue }
                notices.append(Notice(kind: .shared, atMs: share.sinceMs, about: "\(id)"))
            }
        }
        notices.removeAll { $0.atMs < since && !$0.kind.isAwaited }
        notices.sort { ($0.atMs, $0.about) > ($1.atMs, $1.about) }
        return Self.withoutRepeatedEmergencies(notices)
    }

    /// Each read in an emergency makes a notice, of which the first in the list stands for all.
    private static func withoutRepeatedEmergencies(_ notices: [Notice]) -> [Notice] {
        let kinds: [Notice.Kind] = [.emergency, .emergencyHere]
        var told = Set<String>()
        return notices.filter { !kinds.contains($0.kind) || told.insert($0.about).inserted }
    }

    /// Notices of recovery keys that others have proposed or issued for a person, until those keys
    /// become valid.
    private func recoveryNotices(for person: Identifier) throws -> [Notice] {
        let now = clock()
        var notices = [Notice]()
        for (_, proposal) in try state.proposals()
        where proposal.standing == .pending && proposal.deadlineMs >= now {
            let intent = try Intent(bytes: [UInt8](proposal.intent))
            // Anyone can propose anything, including an invalid key.
            guard case .recovery(let key, person)? = try? LedgerEventCache.change(intent) else {
                continue
            }
            notices.append(Notice(kind: .recovery, atMs: proposal.sinceMs, about: "\(key)"))
        }
        let keys = try PeopleDirectory(state: state, clock: clock).person(person)?.keys ?? []
        for key in keys where !key.revoked && key.fromMs > now {
            notices.append(Notice(kind: .recovery, atMs: now, about: "\(key.id)"))
        }
        return notices
    }

    /// The notice for a read. There is none for the patient's own reads, and none yet for a read
    /// that the patient may see only later.
    ///
    /// - Parameters:
    ///   - person: the recipient. Reads by others who act for the patient do produce a notice.
    ///   - isOwn: whether the recipient is the event's patient.
    ///   - classes: the hidden sensitivity classes, as `withheld` takes them.
    func notice(
        _ receipt: WireAccessReceipt, to person: Identifier, isOwn: Bool,
        hiding classes: Choice<Sensitivity>
    ) throws -> Notice? {
        if let act = GuardianAct(receipt) {
            guard isOwn else { return nil }
            return Notice(kind: .guardian(act), atMs: receipt.atMs, about: String(receipt.number))
        }
        if receipt.rule == AccessStep.own.rawValue {
            // For a read of a copy, only the other member knows who the reader was.
            guard !receipt.hasTold, let reader = Identifier(receipt.person), reader != person,
                try !isPatient(reader, Identifier(receipt.subject))
            else { return nil }
        }
        // The patient's own reads in their account at another member produce no notice either.
        if receipt.hasTold, receipt.purpose == PurposeOfUse.patrqt.rawValue,
            let basis = try Digest(receipt.basis).flatMap(state.basis),
            Identifier(basis.opener) == person,
            try consents.keystore.shareTerms(basis.opened.terms)?.portalToken != nil
        {
            return nil
        }
        // A disclosure to another member that the law requires is reported as a read.
        if receipt.rule != AccessStep.duty.rawValue, let share = try handedOver(receipt) {
            // A share that is not for break-glass access gets a `shared` notice instead.
            guard share.isByEmergency else { return nil }
            return Notice(
                kind: .emergency, atMs: receipt.atMs, about: Hex.encode(receipt.basis))
        }
        guard try withheld(receipt, hiding: classes) == nil,
            try isOwn || !isOfPrivateRecords(receipt)
        else { return nil }
        // Break-glass access by this member's own staff hands nothing over.
        if receipt.rule == AccessStep.emergency.rawValue, !receipt.hasTold,
            receipt.kind != AccessNote.Kind.refusal.rawValue
        {
            let kind: Notice.Kind =
                Identifier(receipt.member) == member ? .emergencyHere : .emergency
            return Notice(kind: kind, atMs: try seenMs(receipt), about: Hex.encode(receipt.basis))
        }
        let kind: Notice.Kind =
            switch AccessNote.Kind(rawValue: receipt.kind) {
            case .refusal: .refused
            case .erasure: .erased
            default: .read
            }
        return Notice(kind: kind, atMs: try seenMs(receipt), about: String(receipt.number))
    }

    /// Whether an event names only private records, of which guardians are not notified.
    private func isOfPrivateRecords(_ event: WireAccessReceipt) throws -> Bool {
        try !event.records.isEmpty
            && event.records.allSatisfy {
                try Identifier($0).flatMap(records.index.current(record:))?.isPrivate == true
            }
    }

    /// Whether a person is this patient, and does not merely act for them.
    func isPatient(_ person: Identifier, _ subject: Identifier?) throws -> Bool {
        try records.patients(ofPerson: person).contains {
            try records.index.subject(of: $0.record) == subject
        }
    }

    /// The notices of one group of a patient's audit events.
    private func eventNotices(
        _ group: EventGroup, about subject: Identifier, to request: AccessRequest, sinceMs: UInt64,
        atMost count: Int
    ) throws -> Latest {
        let classes = request.unseen[subject, default: .none]
        let person = request.caller.person
        let isOwn = try isPatient(person, subject)
        // A legally required read from before the period may have become visible in it.
        let delayMs = try group == .notable ? longestDelayMs() : 0
        var latest: Latest = ([], false)
        var others = [Identifier: Int]()
        var looked = 0
        try log.forEach(group, of: subject, sinceMs: sinceMs - min(sinceMs, delayMs)) { event in
            looked += 1
            guard group == .notable || looked <= AccessControl.lookedMax else {
                latest.hasMore = true
                return false
            }
            guard let found = try notice(event, to: person, isOwn: isOwn, hiding: classes),
                found.atMs >= sinceMs
            else { return true }
            guard latest.notices.count < count else {
                latest.hasMore = true
                return false
            }
            if let other = Identifier(event.member), other != member, found.kind != .emergency {
                others[other, default: 0] += 1
                guard others[other, default: 0] <= AccessControl.othersMax else {
                    latest.hasMore = true
                    return true
                }
            }
            latest.notices.append(found)
            return true
        }
        return latest
    }

    /// Notices of which of a patient's records were written.
    private func writeNotices(
        about subject: Identifier, to request: AccessRequest, sinceMs: UInt64, atMost count: Int
    ) throws -> Latest {
        let classes = request.unseen[subject, default: .none]
        var limit = count + 1
        // Records that a guardian may not see must not change what they are told.
        while true {
            let all = try records.index.lastWritten(
                about: subject, sinceMs: Int64(clamping: sinceMs), limit: limit)
            let notices = try all.filter { try !mayHave(classes, $0) }.map(\.row).map {
                Notice(
                    kind: .written, atMs: UInt64(clamping: $0.lastUpdatedMs), about: "\($0.record)")
            }
            if notices.count > count || all.count < limit {
                return (Array(notices.prefix(count)), notices.count > count)
            }
            limit *= 2
        }
    }
}
