import AccessAudit
import AccessPolicy
import Consent
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import MemberCalls
import NodeSupport
import Notifications
import RecordStore
import SearchIndex
import Vault

/// A patient's request for a correction, until it is answered.
struct CorrectionRequest: Sendable {
    /// What is stored and sent. Ids are hexadecimal.
    struct Content: PatientRecordValue {
        static let kind = "correction-request"
        static let openKey = "open"

        let id: String
        let record: String
        /// Who asks, at their own member.
        let person: String
        /// Empty in the note of a request that went to another member.
        var text: String
        var atMs: UInt64
        /// The ledger id of the Patient; `nil` in such a note.
        var patient: String?
        /// Who wrote the record.
        var authors: [String] = []
        /// In such a note, the ledger id of the requester's Patient at their own member.
        var home: String?
        /// The ledger id of the Task that answers it, and with which it is erased.
        var answer: String?

        var filing: PatientFiling {
            PatientFiling(
                name: id, patient: (patient ?? home).flatMap { Identifier(hex: $0) },
                sources: [record, answer].compactMap { $0.flatMap { Identifier(hex: $0) } },
                keys: answer == nil ? [Self.openKey] : [])
        }
    }

    let id: Identifier
    let record: Identifier
    let person: Identifier
    var content: Content

    /// A page of text.
    static let charactersMax = 2_000

    init(_ content: Content) throws {
        guard let id = Identifier(hex: content.id), let record = Identifier(hex: content.record),
            let person = Identifier(hex: content.person)
        else { throw NodeError(.badRequest, "a correction request has a malformed id") }
        (self.id, self.record, self.person, self.content) = (id, record, person, content)
    }

    /// Whether this member has to answer it.
    var isLocal: Bool { content.patient != nil }
    var patient: Identifier? { content.patient.flatMap { Identifier(hex: $0) } }
}

/// Open requests. The ledger lets only staff write records, so a request waits in a private record
/// and becomes a Task in the patient's record with its answer.
final class CorrectionRequests: Sendable {
    static let formerFolder = StoreDeclaration("corrections", .legacy)
    /// The system of a Task's identifier, whose value is the request's id.
    private static let idSystem = "urn:cairn:correction-request"
    /// The system of a Task's tag, whose code is the person who asked.
    private static let personSystem = "urn:cairn:correction-requester"
    /// Open requests of one person: nobody floods the queue.
    private static let openMax = 20
    /// Answers that a patient's page lists.
    private static let answersMax = 100
    private static let callName = "correction-request"

    private let access: AccessControl
    private let store: PatientRecordStore<CorrectionRequest.Content>
    /// The ids of requests that have an answer, and are still stored as open.
    private let answered: RetryQueue<Identifier>
    /// By person, while their open requests are counted.
    private let turns = KeyedMutex()

    init(_ context: NodeContext) throws {
        (access, store) = (context.access, PatientRecordStore(context))
        answered = RetryQueue("correction-requests", context.services)
        try store.migrate(Self.formerFolder, context) {
            [self] (_, content: CorrectionRequest.Content) in
            try await store.adopt(try withHome(content))
        }
    }

    private var index: RecordIndex { access.records.index }

    /// Files the note of a request to another member under the requester's Patient here.
    private func withHome(_ content: CorrectionRequest.Content) throws -> CorrectionRequest.Content
    {
        guard content.patient == nil, let person = Identifier(hex: content.person) else {
            return content
        }
        var content = content
        content.home = try access.records.patients(ofPerson: person).first?.record.description
        return content
    }

    /// False while the requests of an earlier release cannot be converted.
    func isReady() async -> Bool { await store.isReady() }

    /// Requests that have no answer yet, the oldest first.
    func unanswered(where isMeant: (CorrectionRequest) -> Bool) async throws -> [CorrectionRequest]
    {
        try await store.all(withKey: CorrectionRequest.Content.openKey)
            .map { try CorrectionRequest($0.value) }.filter(isMeant).filter { request in
                // An answer comes from another member, or was written just before a crash.
                let isOver = try !index.rows(Self.task(of: request.id), in: .whole).isEmpty
                if isOver { answered.add(request.id) }
                return !isOver
            }.sorted { ($0.content.atMs, $0.id) < ($1.content.atMs, $1.id) }
    }

    /// Those of them about some records that this member has to answer.
    func waiting(about records: Set<Identifier>) async throws -> [CorrectionRequest] {
        try await unanswered { $0.isLocal && records.contains($0.record) }
    }

    /// Those of them that the caller may answer.
    func waiting(
        for reader: RecordReader, where isMeant: (CorrectionRequest) -> Bool = { _ in true }
    ) async throws -> [(request: CorrectionRequest, row: VersionRow)] {
        try await unanswered { $0.isLocal && isMeant($0) }.compactMap { request in
            guard let row = try index.current(record: request.record), try reader.mayCorrect(row),
                try reader.readable(request.patient) != nil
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
        let match = TokenMatch.exact(
            system: Self.personSystem, code: "\(reader.request.caller.person)")
        let query = IndexQuery(
            type: "Task", clauses: [.token(parameter: "_tag", anyOf: [match])],
            sort: .lastUpdatedDescending, limit: Self.answersMax)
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
        var request = try CorrectionRequest(
            .init(
                id: Hex.encode(id.prefix(Identifier.size)), record: "\(stored.row.record)",
                person: "\(person)", text: text, atMs: access.clock()))
        guard let custodian = stored.sidecar.origin?.custodian else {
            return try await accept(request)
        }
        request.content = try withHome(request.content)
        let home = request.content.home.flatMap { Identifier(hex: $0) }
        var sent = request.content
        sent.home = nil
        try await access.logHandOver(
            of: stored.row.record, about: try home.flatMap { try index.subject(of: $0) },
            to: custodian, for: .patrqt)
        let _: Bool = try await access.services[MemberCalls.self].ask(
            custodian, Self.callName, sent)
        request.content.text = ""
        try await store.put(request.content)
    }

    private func accept(_ asked: CorrectionRequest) async throws {
        guard
            (1...CorrectionRequest.charactersMax).contains(asked.content.text.unicodeScalars.count)
        else {
            throw NodeError(
                .unprocessable,
                "a request must have 1 to \(CorrectionRequest.charactersMax) characters")
        }
        guard let found = try index.found(record: asked.record), !found.row.deleted,
            !Correction.all(for: found.row.type).isEmpty,
            let patient = try index.patient(ofSubject: found.data.subject)
        else { throw NodeError(.notFound, "there is no such record to correct") }
        let sidecar = try await access.records.open(found.row).sidecar
        var request = asked
        request.content.atMs = access.clock()
        request.content.patient = "\(patient.record)"
        (request.content.home, request.content.answer) = (nil, nil)
        request.content.authors = (sidecar.earlierAuthors + [sidecar.author]).map { "\($0)" }
        guard try index.rows(Self.task(of: request.id), in: .whole).isEmpty else { return }
        let turn = await turns.take(["\(request.person)"])
        defer { turn.end() }
        guard try await store.get("\(request.id)") == nil else { return }
        let own = try await unanswered { $0.person == request.person }
        guard own.count < Self.openMax, !own.contains(where: { $0.record == request.record }) else {
            throw NodeError(
                .conflict,
                own.count < Self.openMax
                    ? "you have already requested a correction of this record"
                    : "you have \(Self.openMax) open requests", hint: "wait for an answer")
        }
        try await store.put(request.content)
    }

    // MARK: Answering

    /// Closes requests whose answers were just written.
    func close(_ requests: [CorrectionRequest]) async {
        for request in requests {
            // The answer counts already, so a failure here must not fail the correction.
            do { try await close(request.id) } catch { answered.add(request.id) }
        }
    }

    private func close(_ id: Identifier) async throws {
        guard let task = try index.rows(Self.task(of: id), in: .whole).first else { return }
        try await store.update("\(id)") { known in
            guard var content = known, content.answer == nil else { return nil }
            (content.answer, content.text) = ("\(task.row.record)", "")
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
        let task = JSONObject([
            "resourceType": "Task",
            "meta": JSONObject(["tag": [JSONObject.coding(Self.personSystem, "\(request.person)")]]
            ),
            "identifier": [JSONObject(["system": Self.idSystem, "value": "\(request.id)"])],
            "status": outcome == nil ? "rejected" : "completed",
            "statusReason": JSONObject(["text": reason]),
            "businessStatus": JSONObject(["text": outcome ?? "Declined"]), "intent": "order",
            "code": JSONObject.concept(Correction.system, "request", "Correction request"),
            "description": request.content.text, "focus": rows[0], "for": rows[1],
            "authoredOn": Instant.format(Int64(clamping: request.content.atMs)), "owner": author,
        ])
        return JSONObject([
            "resource": task,
            "request": JSONObject([
                "method": "POST", "url": "Task",
                "ifNoneExist": "identifier=\(Self.idSystem)|\(request.id)",
            ]),
        ])
    }
}

extension CorrectionRequests: MemberCallHandler {
    /// Takes a request from the account that the patient has connected with this member.
    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        guard call.name == Self.callName else { return nil }
        let request = try CorrectionRequest(try call.question())
        let found = try index.found(record: request.record)
        let patient = try index.patient(ofSubject: found?.data.subject)?.record
        let now = access.clock()
        let isConnected = try access.shares.given {
            Identifier($0.grantee) == call.member && !$0.isOver(atMs: now)
        }.contains { _, share in
            guard let terms = try access.records.vault.keystore.shareTerms(share.terms) else {
                return false
            }
            return terms.portalToken != nil && Identifier(terms.patient) == patient
                && Identifier(terms.provision.person) == request.person
        }
        guard isConnected, found?.data.share == nil else {
            throw NodeError(.forbidden, "your account is not connected with this record's keeper")
        }
        try await accept(request)
        return true
    }
}

extension CorrectionRequests: PrimaryWorker {
    func run(_ environment: WorkerEnvironment) async {
        await answered.run(startingWith: []) { try await close($0) }
    }
}

extension CorrectionRequests: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        guard await store.isReady() else { return [] }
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
