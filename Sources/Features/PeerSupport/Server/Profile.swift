import NodeSupport

/// A patient's presence among those with one condition. Only their own member has it.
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

    /// Of one profile, which must fit a sealed file.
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

/// What a patient wrote. It is stored at their own member only, so that their erasure is complete.
struct PeerMessage: Codable, Sendable {
    /// A long paragraph.
    static let charactersMax = 2_000

    let text: String
    let atMs: UInt64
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
