import AccessAudit
import AccessPolicy
import Consent
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import FoundationEssentials
import Identity
import LedgerCore
import LedgerRuntime
import MemberCalls
import NodeSupport
import Notifications
import RecordStore
import SearchIndex
import Synchronization
import Vault

/// A patient's request for a correction, until it is answered.
struct CorrectionRequest: Sendable {
    /// What is stored and sent. Ids are hexadecimal.
    struct Content: Codable, Sendable {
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

/// Open requests. The ledger lets only staff write records, so a request waits in an encrypted file
/// and becomes a Task in the patient's record with its answer.
final class CorrectionRequests: Sendable {
    static let folderName = "corrections"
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
    private let folder: SealedFolder
    private let open: Mutex<[Identifier: CorrectionRequest]>

    init(_ access: AccessControl) throws {
        self.access = access
        let folder = SealedFolder("\(access.directory.path)/\(Self.folderName)", access.identity)
        var all: [Identifier: CorrectionRequest] = [:]
        for name in try folder.names() {
            all[name] = try folder.read(name).map {
                try CorrectionRequest(
                    try JSONDecoder().decode(CorrectionRequest.Content.self, from: Data($0)))
            }
        }
        self.folder = folder
        open = Mutex(all)
    }

    private var index: RecordIndex { access.records.index }

    /// Requests that have no answer yet, the oldest first.
    func unanswered(where isMeant: (CorrectionRequest) -> Bool) throws -> [CorrectionRequest] {
        try open.withLock { $0 }.values.filter(isMeant).filter { request in
            // An answer comes from another member, or outlived its request in a crash or a backup.
            let isOver =
                try access.state.erasure(of: request.record) != nil
                || !index.rows(CorrectionRequests.task(of: request.id), in: .whole).isEmpty
            if isOver { try remove(request.id) }
            return !isOver
        }.sorted { ($0.content.atMs, $0.id) < ($1.content.atMs, $1.id) }
    }

    /// Those of them that this member has to answer.
    func waiting(where isMeant: (CorrectionRequest) -> Bool) throws -> [CorrectionRequest] {
        try unanswered { $0.isLocal && isMeant($0) }
    }

    /// Those of them about some records.
    func waiting(about records: Set<Identifier>) async throws -> [CorrectionRequest] {
        try waiting { records.contains($0.record) }
    }

    /// Closes requests whose answers were just written.
    func close(_ requests: [CorrectionRequest]) async {
        for request in requests { try? remove(request.id) }
    }

    /// Those of them that the caller may answer.
    func waiting(
        for reader: RecordReader, where isMeant: (CorrectionRequest) -> Bool = { _ in true }
    ) throws -> [(request: CorrectionRequest, row: VersionRow)] {
        try waiting(where: isMeant).compactMap { request in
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
    func own(_ reader: RecordReader) throws -> (open: [CorrectionRequest], answers: [FoundRecord]) {
        let asked = try unanswered { $0.person == reader.request.caller.person }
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
        let _: Bool = try await access.services[MemberCalls.self].ask(
            custodian, Self.callName, request.content)
        request.content.text = ""
        try open.withLock { try store(request, in: &$0) }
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
        request.content.authors = (sidecar.earlierAuthors + [sidecar.author]).map { "\($0)" }
        guard try index.rows(Self.task(of: request.id), in: .whole).isEmpty else { return }
        try open.withLock { [request] open in
            guard open[request.id] == nil else { return }
            let own = open.values.filter { $0.person == request.person }
            guard own.count < Self.openMax, !own.contains(where: { $0.record == request.record })
            else {
                throw NodeError(
                    .conflict,
                    own.count < Self.openMax
                        ? "you have already requested a correction of this record"
                        : "you have \(Self.openMax) open requests", hint: "wait for an answer")
            }
            try store(request, in: &open)
        }
    }

    private func store(
        _ request: CorrectionRequest, in open: inout [Identifier: CorrectionRequest]
    ) throws {
        try folder.write([UInt8](try JSONEncoder().encode(request.content)), as: request.id)
        open[request.id] = request
    }

    func remove(_ id: Identifier) throws {
        try open.withLock { open in
            try folder.remove(id)
            open[id] = nil
        }
    }

    // MARK: Answering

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

extension CorrectionRequests: ErasureParticipant {
    func erase(_ records: [Identifier], for erasure: Digest) throws {
        let erased = Set(records)
        for request in open.withLock({ $0 }).values
        where erased.contains(request.record) || request.patient.map(erased.contains) == true {
            try remove(request.id)
        }
    }
}

extension CorrectionRequests: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        let person = "\(reader.request.caller.person)"
        let asked = try waiting(for: reader) { $0.content.authors.contains(person) }.map {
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
