import CairnKit
import Consent

/// Keeps access requests, and delivers them and their answers.
final class RecordsRequests: Sendable {
    typealias Kept = RecordsRequest.Kept

    static let formerFolder = StoreDeclaration("access-requests", .legacy)

    private enum Job: Hashable {
        /// Removes what has expired, and finds what is not delivered.
        case sweep
        /// Stores the answers that new shares give.
        case grant
        case deliver(to: Identifier)
    }

    let access: AccessControl
    let store: PatientRecordStore<Kept>
    private let jobs: RetryQueue<Job>
    /// A lock per grantee, held while its requests are counted.
    private let turns = KeyedMutex()
    /// New shares and when they came, until the requests that they grant are stored as granted.
    private let shares = Mutex<[Digest: UInt64]>([:])

    /// After this a request and its answer are deleted, and the clinician may ask again.
    static let lifetimeDays: UInt64 = 14
    /// Most requests kept per member, so that one fills neither the disk nor, for long, the
    /// inboxes.
    private static let keptMax = 2_000
    /// The pause between sweeps for expired requests, so that one erasure covers many.
    private static let sweepPause = Duration.hours(1)

    init(_ context: NodeContext) throws {
        access = context.access
        store = PatientRecordStore(context)
        jobs = RetryQueue(
            "access-requests", context.services, pauses: .milliseconds(250) ... .seconds(5))
        try store.migrate(Self.formerFolder, context) { [self] (_, kept: Kept) in
            if !isExpired(kept) { try await store.adopt(kept) }
        }
    }

    /// False while the requests of an earlier release cannot be converted.
    func isReady() async -> Bool { await store.isReady() }

    /// As they are stored, the newest first.
    private func stored() async throws -> [Kept] {
        try await store.all().map(\.value).filter { !isExpired($0) }
            .sorted { ($0.askedMs, $0.request.id) > ($1.askedMs, $1.request.id) }
    }

    /// The stored requests, with those that a new share has just granted marked as granted.
    private func all() async throws -> [Kept] {
        let fresh = shares.withLock { $0 }
        return try await stored().map { kept in
            guard let grantedMs = try grantedMs(of: kept, by: fresh) else { return kept }
            var kept = kept
            kept.request.answer = .granted
            kept.answeredMs = grantedMs
            return kept
        }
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
        if !isOwn { jobs.add(.deliver(to: request.custodian)) }
        return request
    }

    /// Answers a request. A consent or share counts also after a refusal.
    func answer(_ id: Identifier, _ answer: RecordsRequest.Answer, isDelivered: Bool = false)
        async throws
    {
        let kept = try await store.update("\(id)") { known in
            guard var kept = known, kept.request.answer != answer, kept.request.answer != .granted
            else { return nil }
            kept.request.answer = answer
            kept.answeredMs = access.clock()
            kept.isDelivered = isDelivered
            return kept
        }
        if let kept, !kept.isDelivered { jobs.add(.deliver(to: otherMember(of: kept.request))) }
    }

    /// The requests that concern a reader's caller, the newest first.
    func all(for reader: RecordReader) async throws -> [(kept: Kept, party: RecordsRequest.Party)] {
        try await all().compactMap { kept in try party(to: kept, reader).map { (kept, $0) } }
    }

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
        guard kept.request.custodian == access.member,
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
    /// Takes note of new consents and shares, however they were made.
    func note(_ blocks: [ExecutedBlock]) {
        let ids = blocks.flatMap(\.outcomes).filter { $0.refusal == nil }.map(\.transaction.id)
            .filter {
                access.shares.share($0).flatMap { Identifier($0.custodian) } == access.member
            }
        guard !ids.isEmpty, store.isWritable else { return }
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
            return try rule.map { try permits($0, request.requester) } ?? true
        }?.value
    }

    private func permits(_ rule: AccessRule, _ person: Identifier) throws -> Bool {
        guard let known = try PeopleDirectory(state: access.state).person(person) else {
            return false
        }
        let caller = AccessCaller(
            person: person, member: known.member, roles: Array(known.knownRoles),
            attributes: known.attributes + known.ownRoles.map(\.text))
        return rule.provision.purposes.contains(.treat) && rule.concerns(caller)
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
            case .deliver(let member): try await deliver(to: member)
            }
        }
    }

    private func sweep() async throws {
        for kept in try await store.all().map(\.value) {
            // A Patient that was a copy can disappear without an erasure.
            if try isExpired(kept) || access.records.index.current(record: kept.patient) == nil {
                try await store.remove(kept.filing.name)
            } else if !kept.isDelivered {
                jobs.add(.deliver(to: otherMember(of: kept.request)))
            }
        }
        jobs.add(.sweep, after: RecordsRequests.sweepPause)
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
        guard await store.isReady() else { return [] }
        return try await all(for: reader).compactMap { kept, party in
            let about = "\(kept.request.id)"
            return switch (party == .requester, kept.request.answer) {
            case (false, nil): Notice(kind: .accessRequested, atMs: kept.askedMs, about: about)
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
