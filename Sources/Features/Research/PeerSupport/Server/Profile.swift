import CairnKit

/// A patient's pseudonymous profile in the peer group for one condition. Only their own member
/// stores it.
struct Profile: Codable, Sendable {
    /// Somebody with whom the patient has exchanged messages, or whom they blocked.
    struct Contact: Codable, Sendable {
        /// The ledger id of the other patient's member, which is never shown.
        let member: String
        /// The same under every pseudonym that they take, so that a block holds. It comes with
        /// their first message.
        var token: String?
        var isBlocked = false
        var lastMs: UInt64
        /// When the newest unread message came.
        var unreadMs: UInt64?
    }

    /// The most contacts of one profile, since each of its versions stores them all.
    static let contactsMax = 500
    /// A line in a list.
    static let aboutCharactersMax = 200
    /// More than a Condition has.
    static let codesMax = 16

    let pseudonym: String
    /// Ledger ids: of the account, and of the records of the Patient and the Condition.
    let person, patient, condition: String
    /// The Condition's codings, as `system|code`. Patients who share one are peers.
    let codes: [String]
    let conditionName: String
    let about: String
    let joinedMs: UInt64
    /// By pseudonym.
    var contacts: [String: Contact] = [:]

    func shares(_ others: [String]) -> Bool { codes.contains(where: others.contains) }

    /// Changes a contact, who is added if need be.
    mutating func note(
        _ peer: String, at member: String, nowMs: UInt64, _ change: (inout Contact) -> Void
    ) throws {
        guard contacts[peer] != nil || contacts.count < Self.contactsMax else {
            throw NodeError(
                .conflict, "a profile can have at most \(Self.contactsMax) conversations")
        }
        change(&contacts[peer, default: Contact(member: member, lastMs: nowMs)])
    }
}

extension Profile: PatientRecordValue {
    static let kind = "peer-profile"

    static func key(person: String) -> String { "person/\(person)" }
    static func key(code: String) -> String { "code/\(code)" }

    var filing: PatientFiling {
        PatientFiling(
            name: pseudonym, patient: Identifier(hex: patient),
            sources: [Identifier(hex: condition)].compactMap { $0 },
            keys: [Self.key(person: person)] + codes.map(Self.key(code:)))
    }
}

/// What a patient wrote. It is stored at their own member only, so that their erasure is complete.
struct PeerMessage: Codable, Sendable {
    /// A long paragraph.
    static let charactersMax = 2_000

    let text: String
    let atMs: UInt64
}

/// A message as its sender's member stores it.
struct SentMessage: PatientRecordValue {
    static let kind = "peer-message"

    let message: PeerMessage
    /// Unique in its conversation.
    private let id: String
    private let conversation: String
    /// Ledger ids: of the records of the sender's Patient and profile.
    private let patient, profile: String

    init(
        _ message: PeerMessage, id: String, by sender: Profile, _ record: Identifier,
        to peer: String
    ) {
        self.message = message
        self.id = id
        patient = sender.patient
        profile = "\(record)"
        conversation = Self.key(from: sender.pseudonym, to: peer)
    }

    static func key(from sender: String, to peer: String) -> String { "\(sender)/\(peer)" }

    var filing: PatientFiling {
        PatientFiling(
            name: "\(conversation)/\(id)", patient: Identifier(hex: patient),
            sources: [Identifier(hex: profile)].compactMap { $0 }, keys: [conversation])
    }
}

extension String {
    /// Refuses what is no plain text of at most so many characters.
    func requirePlain(_ what: String, charactersMax: Int) throws {
        guard unicodeScalars.count <= charactersMax else {
            throw NodeError(.tooLarge, "\(what) can have at most \(charactersMax) characters")
        }
        guard !utf8.contains(where: { $0 < 0x20 && !"\t\r\n".utf8.contains($0) }) else {
            throw NodeError(.unprocessable, "\(what) must not contain control characters")
        }
    }
}
