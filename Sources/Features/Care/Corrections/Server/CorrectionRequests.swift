import CairnKit
import Sharing

/// Open requests. The ledger lets only staff write records, so a request waits in a private record
/// and becomes a Task in the patient's record with its answer.
final class CorrectionRequests: Sendable {
    /// The system of a Task's identifier, whose value is the request's id.
    private static let idSystem = "urn:cairn:correction-request"
    /// The system of a Task's tag, by which the person who asked finds it.
    private static let personSystem = "urn:cairn:correction-requester"
    /// The limit on one person's open requests, so that nobody can flood the queue.
    private static let openMax = 20

    enum Job: Hashable {
        /// A request that has an answer, and is still stored as open.
        case close(Identifier)
        /// A request that another member has yet to accept.
        case send(Identifier)
        case findUnsent
    }

    let access: AccessControl
    let store: PatientRecordStore<CorrectionRequest.Content>
    let jobs: RetryQueue<Job>
    /// A lock per person, held while that person's open requests are counted.
    private let turns = KeyedMutex()
    /// Held while access is updated, so that an older list cannot replace a newer one.
    private let accessLock = KeyedMutex()

    init(_ context: NodeContext) {
        access = context.access
        store = PatientRecordStore(context)
        jobs = RetryQueue("correction-requests", context.services)
        store.afterChanges(context) { [weak self] in _ = try await self?.updateAccess() }
    }

    var index: RecordIndex { access.records.index }
    var sharing: ShareExchange { access.services[ShareExchange.self] }

    /// Requests that have no answer yet, the oldest first.
    func unanswered(where isMeant: (CorrectionRequest) -> Bool) async throws -> [CorrectionRequest]
    {
        try await store.all(withKey: CorrectionRequest.Content.openKey)
            .map { try CorrectionRequest($0.value) }.filter(isMeant).filter { request in
                // An answer comes from another member, or was written just before a crash.
                let isOver = try !index.rows(Self.task(of: request.id), in: .whole).isEmpty
                if isOver { jobs.add(.close(request.id)) }
                return !isOver
            }.sorted { ($0.content.atMs, $0.id) < ($1.content.atMs, $1.id) }
    }

    /// The unanswered requests about the given records that this member has to answer.
    func waiting(about records: Set<Identifier>) async throws -> [CorrectionRequest] {
        try await unanswered { $0.isLocal && records.contains($0.record) }
    }

    /// Puts the clinicians on the treating teams of the patients whose requests this member has to
    /// answer, and returns those requests.
    private func updateAccess() async throws -> [CorrectionRequest] {
        let turn = await accessLock.take(["access"])
        defer { turn.end() }
        let all = try await unanswered(where: \.isLocal)
        let items = try all.compactMap { try index.found(record: $0.record) }.map {
            let roles: Set<Role> =
                $0.data.sensitivity.isEmpty ? [.practitioner, .nurse] : [.practitioner]
            return WaitingWork.Item([$0], for: .holders(roles))
        }
        access.waitingWork.set("corrections", to: items)
        return all
    }

    /// Ends the access that a request gave until it was answered, and tells whether a person can
    /// still read its record.
    func staysReadable(_ record: Identifier, by person: Identifier) async throws -> Bool {
        _ = try await updateAccess()
        guard let found = try index.found(record: record),
            let fresh = try access.listener(person, .treat)
        else { return false }
        return try fresh.mayRead(found)
    }

    /// The unanswered requests that the caller may answer.
    func waiting(
        for reader: RecordReader, where isMeant: (CorrectionRequest) -> Bool = { _ in true }
    ) async throws -> [(request: CorrectionRequest, row: VersionRow)] {
        let all = try await updateAccess()
        return try all.filter(isMeant).compactMap { request in
            guard let row = try index.current(record: request.record),
                try reader.corrections.mayCorrect(row),
                try reader.corrections.readable(request.patient) != nil
            else { return nil }
            return (request, row)
        }
    }

    private static func task(of id: Identifier) -> IndexQuery {
        let match = TokenMatch.exact(system: idSystem, code: "\(id)")
        return IndexQuery(
            type: "Task", clauses: [.token(parameter: "identifier", anyOf: [match])], limit: 1)
    }

    /// The Tasks that answer the caller's requests, the newest first.
    func answers(to reader: RecordReader) throws -> [FoundRecord] {
        guard reader.request.caller.speaksForPatients else { return [] }
        let person = reader.request.caller.person
        let tags = reader.request.own.map { CorrectionRequest.tag(of: person, for: $0) }
        let matches = (tags + ["\(person)"]).map {
            TokenMatch.exact(system: Self.personSystem, code: $0)
        }
        let query = IndexQuery(
            type: "Task", clauses: [.token(parameter: "_tag", anyOf: matches)],
            sort: .lastUpdatedDescending, limit: .max)
        return try index.rows(query, in: reader.scope)
    }

    /// The caller's requests, each once even if its answer arrives meanwhile.
    func own(_ reader: RecordReader) async throws -> (
        open: [CorrectionRequest], answers: [FoundRecord]
    ) {
        let asked = try await unanswered { $0.person == reader.request.caller.person }
        let answers = try answers(to: reader)
        let answered = Set(answers.map(\.row.record))
        let open = try asked.filter { request in
            try !index.rows(Self.task(of: request.id), in: .whole)
                .contains { answered.contains($0.row.record) }
        }
        return (open, answers)
    }

    // MARK: Asking

    /// Files the caller's request about a record that they have read, here or at its custodian.
    ///
    /// - Parameter key: the same for a repeated submission.
    func submit(
        _ text: String, about stored: StoredVersion, by person: Identifier, key: String
    ) async throws {
        let id = Digest.sha256(person.bytes + stored.row.record.bytes + key.utf8).bytes
        let request = try CorrectionRequest(
            .init(
                id: Hex.encode(id.prefix(Identifier.size)), record: "\(stored.row.record)",
                person: "\(person)", text: text, atMs: access.clock()))
        try request.requireText()
        guard let custodian = stored.sidecar.origin?.custodian else {
            return try await accept(request)
        }
        try await submit(request, about: stored.sidecar.patient, to: custodian)
    }

    /// Stores a request about one of this member's records.
    ///
    /// - Parameter origin: the record that another member shared it as.
    func accept(_ asked: CorrectionRequest, origin: Identifier? = nil) async throws {
        try asked.requireText()
        guard let found = try index.found(record: asked.record), !found.row.deleted,
            !Correction.all(for: found.row.type).isEmpty,
            let patient = try index.patient(ofSubject: found.data.subject)
        else { throw NodeError(.notFound, "there is no such record to correct") }
        let sidecar = try await access.records.open(found.row, for: .rule).sidecar
        let localTag = found.data.subject.map { CorrectionRequest.tag(of: asked.person, for: $0) }
        let content = CorrectionRequest.Content(
            id: "\(asked.id)", record: "\(asked.record)", person: "\(asked.person)",
            text: asked.content.text, atMs: access.clock(), patient: "\(patient.record)",
            authors: (sidecar.earlierAuthors + [sidecar.author]).map { "\($0)" },
            origin: origin?.description, tag: origin == nil ? localTag : asked.content.tag)
        let turn = await turns.take(["\(asked.person)"])
        defer { turn.end() }
        if try await isNew(asked) { try await store.put(content) }
    }

    /// False for a repetition.
    ///
    /// - Throws: `NodeError.conflict` if its person may not add it to their open requests.
    func isNew(_ request: CorrectionRequest) async throws -> Bool {
        guard try index.rows(Self.task(of: request.id), in: .whole).isEmpty,
            try await store.get("\(request.id)") == nil
        else { return false }
        let own = try await unanswered { $0.person == request.person }
        guard own.count < Self.openMax, !own.contains(where: { $0.record == request.record }) else {
            throw NodeError(
                .conflict,
                own.count < Self.openMax
                    ? "you have already requested a correction of this record"
                    : "you have \(Self.openMax) open requests", hint: "wait for an answer")
        }
        return true
    }

    // MARK: Answering

    /// Closes requests whose answers were just written.
    func close(_ requests: [CorrectionRequest]) async {
        for request in requests {
            // The answer is already in effect, so a failure here must not fail the correction.
            do { try await close(request.id) } catch { jobs.add(.close(request.id)) }
        }
    }

    private func close(_ id: Identifier) async throws {
        guard let task = try index.rows(Self.task(of: id), in: .whole).first else { return }
        if let entry = try await store.get("\(id)"), entry.value.patient == nil {
            try await sharing.disclosures.end(topic: entry.row.record, because: "no-longer-needed")
        }
        try await store.update("\(id)") { known in
            guard var content = known, content.answer == nil else { return nil }
            content.answer = "\(task.row.record)"
            content.text = ""
            return content
        }
    }

    /// The transaction entry that writes a request and its answer, unless it has one.
    ///
    /// - Parameter outcome: what was done; `nil` declines.
    func answer(
        _ request: CorrectionRequest, outcome: String?, reason: String?, by author: JSONObject
    ) throws -> JSONObject {
        let rows = try [request.record, request.patient].map { record in
            try record.flatMap { try index.current(record: $0) }
                .map { JSONObject.reference($0.reference) }
        }
        let tag = request.content.tag ?? request.content.person
        let task = JSONObject([
            "meta": JSONObject(["tag": [JSONObject.coding(Self.personSystem, tag)]]),
            "identifier": [JSONObject.identifier(Self.idSystem, "\(request.id)")],
            "status": outcome == nil ? "rejected" : "completed",
            "statusReason": JSONObject(["text": reason]),
            "businessStatus": JSONObject(["text": outcome ?? "Declined"]), "intent": "order",
            "code": JSONObject.concept(Correction.system, "request", "Correction request"),
            "description": request.content.text, "focus": rows[0], "for": rows[1],
            "authoredOn": Instant.format(Int64(clamping: request.content.atMs)), "owner": author,
        ])
        return .creating("Task", task, ifNoneExist: "identifier=\(Self.idSystem)|\(request.id)")
    }
}

extension CorrectionRequests: PrimaryWorker {
    func run(_ environment: WorkerEnvironment) async {
        await jobs.run(startingWith: [.findUnsent]) { job in
            switch job {
            case .close(let id): try await close(id)
            case .send(let id): try await send(id)
            case .findUnsent:
                for request in try await unanswered(where: \.isUnsent) {
                    jobs.add(.send(request.id))
                }
            }
        }
    }
}

extension CorrectionRequests: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        guard await store.gate.isOpen() else { return [] }
        let person = "\(reader.request.caller.person)"
        let asked = try await waiting(for: reader) { $0.content.authors.contains(person) }.map {
            Notice(
                kind: .correctionRequested, atMs: $0.request.content.atMs, about: "\($0.request.id)"
            )
        }
        return try asked
            + answers(to: reader).map {
                Notice(
                    kind: .correctionAnswered, atMs: UInt64(clamping: $0.row.lastUpdatedMs),
                    about: $0.row.reference)
            }
    }

    func address(of notice: Notice) -> String? {
        switch notice.kind {
        case .correctionRequested: "/corrections/requests/\(notice.about)"
        case .correctionAnswered: "/corrections#own-requests"
        default: nil
        }
    }
}

extension Caller {
    /// Whether they are a patient or a guardian.
    var speaksForPatients: Bool { holds(.patient) || holds(.guardian) }
}
