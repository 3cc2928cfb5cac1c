import CairnKit

/// A patient's request for a correction, until it is answered.
struct CorrectionRequest: Sendable {
    /// What is stored and sent. Ids are hexadecimal.
    struct Content: PatientRecordValue {
        static let kind = "correction-request"
        static let openKey = "open"

        let id: String
        let record: String
        /// The requester's person id at their own member.
        let person: String
        /// Empty once it is answered.
        var text: String
        var atMs: UInt64
        /// The ledger id of the Patient; `nil` in a note, which is the local record of a request to
        /// another member.
        var patient: String?
        /// Who wrote the record.
        var authors: [String] = []
        /// In such a note, the ledger id of the requester's Patient at their own member.
        var home: String?
        /// The ledger id of the Task that answers it, and with which it is erased.
        var answer: String?
        /// Set in a note until the other member has accepted the request.
        var isUnsent: Bool?
        /// At the other member, the ledger id of the note. The request is erased with that note.
        var origin: String?
        /// See `CorrectionRequest.tag(of:for:)`. Earlier releases used `person` instead.
        var tag: String?

        var filing: PatientFiling {
            PatientFiling(
                name: id, patient: (patient ?? home).flatMap { Identifier(hex: $0) },
                sources: [record, answer, origin].compactMap { $0.flatMap { Identifier(hex: $0) } },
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
        self.id = id
        self.record = record
        self.person = person
        self.content = content
    }

    /// Marks the answer to a person's request. It does not name them, since it may be shared.
    ///
    /// - Parameter subject: the patient at that person's member, which no other member knows.
    static func tag(of person: Identifier, for subject: Identifier) -> String {
        let prefix = Array("cairn/v1/correction-requester\0".utf8)
        return "\(Digest.sha256(prefix + subject.bytes + person.bytes))"
    }

    /// Whether this member has to answer it.
    var isLocal: Bool { content.patient != nil }
    var patient: Identifier? { content.patient.flatMap { Identifier(hex: $0) } }
    var isUnsent: Bool { content.isUnsent == true }

    func requireText() throws {
        guard !(1...Self.charactersMax).contains(content.text.unicodeScalars.count) else { return }
        throw NodeError(.unprocessable, "a request must have 1 to \(Self.charactersMax) characters")
    }
}
