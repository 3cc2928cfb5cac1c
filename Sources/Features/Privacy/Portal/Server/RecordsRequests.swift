import CairnKit
import Consent
import Releases
import ReleasesContract

/// Keeps access requests, and delivers them and their answers.
final class RecordsRequests: Sendable {
    typealias Kept = RecordsRequest.Kept

    enum Job: Hashable {
        /// Removes what has expired, and finds what is not delivered.
        case sweep
        /// Stores the answers that new shares give.
        case grant
        /// Carries out what approvers have decided.
        case review
        case deliver(to: Identifier)
    }

    let access: AccessControl
    let store: PatientRecordStore<Kept>
    let jobs: RetryQueue<Job>
    /// A lock per grantee, held while its requests are counted, and one per request, held while it
    /// is decided.
    let turns = KeyedMutex()
    /// New shares and when they came, until the requests that they grant are stored as granted.
    private let shares = Mutex<[Digest: UInt64]>([:])

    /// After this a request expires, and the clinician may ask again. A granted one is deleted.
    static let lifetimeDays: UInt64 = 14
    /// How long a refused or unanswered request is kept, for a yearly report.
    static let keptDays: UInt64 = 365
    /// Most unexpired requests per member, so that one fills neither the disk nor, for long, the
    /// inboxes.
    private static let keptMax = 2_000
    /// The pause between sweeps for expired requests, so that one erasure covers many.
    private static let sweepPause = Duration.hours(1)

    init(_ context: NodeContext) {
        access = context.access
        store = PatientRecordStore(context)
        jobs = RetryQueue(
            "access-requests", context.services, pauses: .milliseconds(250) ... .seconds(5))
    }

    /// The requests of so many days, the newest first. Older records are not opened.
    func entries(ofDays days: UInt64) async throws -> [PatientRecordStore<Kept>.Entry] {
        try await store.gate.pass()
        let now = access.clock()
        let sinceMs = now - min(now, Duration.days(days).ms)
        let rows = try store.rows(withKey: nil).filter { $0.row.lastUpdatedMs >= sinceMs }
        return try await store.open(rows).filter { $0.value.askedMs >= sinceMs }.sorted {
            ($0.value.askedMs, $0.value.request.id) > ($1.value.askedMs, $1.value.request.id)
        }
    }

    /// The unexpired requests as they are stored, the newest first.
    func stored() async throws -> [Kept] {
        try await entries(ofDays: Self.lifetimeDays).map(\.value)
    }

    /// The requests of so many days as they stand now, the newest first.
    func all(ofDays days: UInt64 = lifetimeDays) async throws -> [Kept] {
        // A share leaves `shares` once its grant is stored, so it is read first.
        let fresh = shares.withLock { $0 }
        return try await entries(ofDays: days).map { try current($0.value, by: fresh) }
    }

    /// The requests to this member that it refused or has not answered, the newest first.
    func ungranted() async throws -> [Kept] {
        try await all(ofDays: Self.keptDays).filter {
            $0.request.custodian == access.member && $0.isVoid != true
                && ($0.request.answer == nil || $0.request.wasDeclined)
        }
    }

    /// A stored request, marked as granted if a new share has just granted it.
    func current(_ kept: Kept, by fresh: [Digest: UInt64]? = nil) throws -> Kept {
        guard !isExpired(kept),
            let grantedMs = try grantedMs(of: kept, by: fresh ?? shares.withLock { $0 })
        else { return kept }
        var kept = kept
        kept.request.answer = .granted
        kept.answeredMs = grantedMs
        return kept
    }

    func isExpired(_ kept: Kept) -> Bool {
        kept.askedMs + Duration.days(RecordsRequests.lifetimeDays).ms < access.clock()
    }

    func otherMember(of request: RecordsRequest) -> Identifier {
        request.custodian == access.member ? request.grantee : request.custodian
    }

    /// Adds a request, unless the same one is open or was declined; gives the one that counts.
    @discardableResult
    func add(
        _ request: RecordsRequest, patient: Identifier, isVoid: Bool = false,
        origin: Identifier? = nil
    ) async throws -> RecordsRequest {
        let turn = await turns.take(["\(request.grantee)"])
        defer { turn.end() }
        let ofMember = try await all().map(\.request).filter { $0.grantee == request.grantee }
        let same = ofMember.first {
            $0.requester == request.requester && $0.patient == request.patient
                && $0.answer != .granted
        }
        if let known = try await store.get("\(request.id)")?.value.request ?? same { return known }
        guard ofMember.count < RecordsRequests.keptMax else {
            throw NodeError(.busy, "too many access requests are open", hint: "try again later")
        }
        let isOwn = request.custodian == access.member
        try await store.put(
            Kept(
                request: request, patient: patient, askedMs: access.clock(), isDelivered: isOwn,
                isVoid: isVoid, origin: origin?.description))
        jobs.add(isOwn ? .review : .deliver(to: request.custodian))
        return request
    }

    /// Answers a request. A consent or share counts also after a refusal.
    func answer(
        _ id: Identifier, _ answer: RecordsRequest.Answer,
        because refusal: RecordsRequest.Refusal? = nil, by person: Identifier? = nil,
        isDelivered: Bool = false
    ) async throws {
        let kept = try await store.update("\(id)") { known in
            guard var kept = known, kept.request.answer != answer, kept.request.answer != .granted
            else { return nil }
            kept.request.answer = answer
            kept.answeredMs = access.clock()
            kept.request.refusal = refusal ?? kept.request.refusal
            if answer == .declined {
                kept.declinedMs = kept.answeredMs
                kept.declinedBy = person
            }
            kept.isDelivered = isDelivered
            return kept
        }
        if let kept, !kept.isDelivered { jobs.add(.deliver(to: otherMember(of: kept.request))) }
    }

    /// Declines a request for a person at this node.
    func decline(_ id: Identifier, because refusal: RecordsRequest.Refusal?, by person: Identifier?)
        async throws
    {
        let turn = await turns.take(["\(id)"])
        defer { turn.end() }
        guard try await all().first(where: { $0.request.id == id })?.request.answer != .granted
        else {
            throw NodeError(
                .conflict, "this request was already granted",
                hint: "the patient can withdraw or object under Sharing, and staff can run "
                    + "`cairn share list` to find and end the access")
        }
        try await answer(id, .declined, because: refusal, by: person)
    }

    /// The requests that concern a reader's caller, the newest first. A requester sees one that
    /// expired unanswered for as long again.
    func all(for reader: RecordReader) async throws -> [RecordsRequest.Seen] {
        var all: [RecordsRequest.Seen] = []
        for kept in try await self.all(ofDays: 2 * Self.lifetimeDays) {
            guard let party = try party(to: kept, reader),
                !isExpired(kept) || party == .requester && kept.request.answer == nil
            else { continue }
            var seen = RecordsRequest.Seen(kept: kept, party: party)
            if [.requester, .approver].contains(party) {
                seen.approvals = try await approvals(of: kept.request, for: reader.caller.person)
            }
            if party != .approver || seen.approvals != nil { all.append(seen) }
        }
        return all
    }

    /// `.approver` stands for anybody at a custodian with a policy, which decides who is one.
    private func party(to kept: Kept, _ reader: RecordReader) throws -> RecordsRequest.Party? {
        let caller = reader.request.caller
        guard caller.member == access.member, caller.scope == nil, kept.isVoid != true,
            let found = try access.records.index.found(record: kept.patient)
        else { return nil }
        if kept.request.requester == caller.person { return .requester }
        if let subject = found.data.subject, reader.request.own.contains(subject) {
            let isWard =
                try access.records.index.wards(
                    of: caller.person, atMs: Int64(clamping: access.clock()))[subject] != nil
            let guardian = try access.records.authority.guardian(caller.person, for: subject)
            return !isWard || guardian?.except.isEmpty == true ? .patient : nil
        }
        guard kept.request.custodian == access.member else { return nil }
        guard try policy(of: access.member) == nil else { return .approver }
        guard
            try caller.holds(.privacyOfficer)
                || caller.holds(.practitioner) && reader.judge(found, .read).decision.isPermitted
        else { return nil }
        do {
            try access.requireMayShare(found.row, by: caller)
        } catch let error as NodeError where error.code == .forbidden {
            return nil
        }
        return .staff
    }
}

extension RecordsRequests: BlockObserver {
    /// Takes note of new approvals, consents and shares, however they were made.
    func note(_ blocks: [ExecutedBlock]) {
        guard store.isWritable else { return }
        let hasAnswers = blocks.contains { block in
            block.writes.contains { $0.key.starts(with: StateKey.releasePrefix) }
        }
        if hasAnswers { jobs.add(.review) }
        let ids = blocks.flatMap(\.outcomes).filter { $0.refusal == nil }
            .map(\.transaction.signedID)
            .filter {
                access.shares.share($0).flatMap { Identifier($0.custodian) } == access.member
            }
        guard !ids.isEmpty else { return }
        let now = access.clock()
        shares.withLock { for id in ids { $0[id] = now } }
        jobs.add(.grant)
    }

    /// The time of the new share that grants a request, if that is not yet stored as granted.
    private func grantedMs(of kept: Kept, by fresh: [Digest: UInt64]) throws -> UInt64? {
        let request = kept.request
        guard request.custodian == access.member, request.answer != .granted else { return nil }
        return try fresh.first { id, atMs in
            guard kept.askedMs <= atMs, let share = access.shares.share(id), !share.isByEmergency,
                request.grantee == Identifier(share.grantee), share.purposes.contains(.treat),
                let terms = try access.consents.keystore.shareTerms(share.terms),
                terms.records.isEmpty, terms.contexts.isEmpty,
                request.patient == Identifier(terms.patient)
            else { return false }
            let rule = try access.state.basis(id).flatMap { AccessRule(id, $0.opened, terms) }
            return try rule.map { try permits($0, request.requester) }
                ?? [nil, request.requester].contains(Identifier(terms.provision.person))
        }?.value
    }

    private func permits(_ rule: AccessRule, _ person: Identifier) throws -> Bool {
        guard let caller = try caller(person) else { return false }
        return rule.provision.purposes.contains(.treat) && rule.concerns(caller)
    }

    /// A person as the access rules see them.
    func caller(_ person: Identifier) throws -> AccessCaller? {
        try PeopleDirectory(state: access.state).person(person).map { known in
            AccessCaller(
                person: person, member: known.member, roles: Array(known.knownRoles),
                attributes: known.attributes + known.ownRoles.map(\.text))
        }
    }
}

extension RecordsRequests: PrimaryWorker {
    func run(_ environment: WorkerEnvironment) async {
        await jobs.run(startingWith: [.sweep, .grant]) { job in
            guard environment.servesRecords() else {
                throw NodeError(.unavailable, "the node has not caught up with the ledger yet")
            }
            switch job {
            case .sweep: try await sweep()
            case .grant: try await grant()
            case .review: try await review()
            case .deliver(let member): try await deliver(to: member)
            }
        }
    }

    private func sweep() async throws {
        for kept in try await store.all().map(\.value) {
            // A Patient that was a copy can disappear without an erasure.
            if try isDone(kept) || access.records.index.current(record: kept.patient) == nil {
                try await store.remove(kept.filing.name)
            } else if !isExpired(kept), !kept.isDelivered {
                jobs.add(.deliver(to: otherMember(of: kept.request)))
            }
        }
        jobs.add(.review)
        jobs.add(.sweep, after: RecordsRequests.sweepPause)
    }

    /// Both members keep a request equally long, since erasing one's record erases the other's.
    private func isDone(_ kept: Kept) -> Bool {
        let isReported = kept.request.answer == nil || kept.request.wasDeclined
        return isReported
            ? kept.askedMs + Duration.days(Self.keptDays).ms < access.clock() : isExpired(kept)
    }

    private func grant() async throws {
        let fresh = shares.withLock { $0 }
        for kept in try await stored() where try grantedMs(of: kept, by: fresh) != nil {
            try await answer(kept.request.id, .granted)
        }
        shares.withLock { for id in fresh.keys { $0[id] = nil } }
    }
}

extension RecordsRequests: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        guard await store.gate.isOpen() else { return [] }
        return try await all(for: reader).compactMap { seen in
            let kept = seen.kept
            let about = "\(kept.request.id)"
            let askedMs = max(kept.askedMs, seen.approvals?.entry.sinceMs ?? 0)
            return switch (seen.party == .requester, kept.request.answer) {
            case (false, nil) where seen.isAwaited:
                Notice(kind: .accessRequested, atMs: askedMs, about: about)
            case (true, .granted): Notice(kind: .accessGranted, atMs: kept.answeredMs, about: about)
            case (true, .declined):
                Notice(kind: .accessDeclined, atMs: kept.answeredMs, about: about)
            default: nil
            }
        }
    }

    func address(of notice: Notice) -> String? {
        PortalFeature.noticeKinds.contains(notice.kind) ? "/access-requests/\(notice.about)" : nil
    }
}
