package import CairnKit

/// What administrators know of their member's people beside the ledger. It grants nothing.
package final class Roster: Sendable {
    static let declaration = StoreDeclaration("roster")
    /// An invitation or a key request lasts a week, which covers a holiday.
    package static let waitingMs = Duration.days(7).ms

    /// One person.
    package struct Entry: Codable, Equatable, Sendable {
        /// For somebody without a Practitioner record, which administrators cannot write.
        package var name: String?
        /// Held before the last suspension or removal. They keep the person on the list.
        var formerRoles: [String]?
        /// Where their invitation went, for their Practitioner record.
        package var email: String?
        package var invitation: Invitation?
        var request: KeyRequest?
    }

    /// Lets somebody who cannot log in ask one administrator for a key.
    package struct Invitation: Codable, Equatable, Sendable {
        /// The SHA-256 of the link's secret.
        let digest: String
        let untilMs: UInt64
        /// The key with which it was answered.
        var answer: String?
    }

    /// A public key that a person made in a browser, for an administrator to register.
    package struct KeyRequest: Codable, Equatable, Sendable {
        /// `p256:` or `webauthn:`, then base64url.
        let text: String
        let relyingParty: String?
        let origin: String?
        let untilMs: UInt64

        /// `nil` where the fields do not describe a valid key.
        package var key: PublicKey? {
            let parts = text.split(separator: ":", maxSplits: 1)
            guard parts.count == 2, let bytes = Base64.decodeURL(String(parts[1])) else {
                return nil
            }
            if parts[0] == "p256" { return try? PublicKey(scheme: .p256, bytes: bytes) }
            guard parts[0] == "webauthn", let relyingParty, let origin,
                let party = try? RelyingParty(id: relyingParty, origins: [origin])
            else { return nil }
            return try? PublicKey(scheme: .webauthn, bytes: bytes, relyingParty: party)
        }
    }

    private let entries: FeatureStore<Entry>

    init(_ context: NodeContext) throws { entries = try FeatureStore(Roster.declaration, context) }

    func people() throws -> [Identifier] { try entries.names() }

    subscript(person: Identifier) -> Entry {
        get throws { try entries.read(person) ?? Entry() }
    }

    /// Changes an entry, or adds it.
    package func change(_ person: Identifier, _ body: (inout Entry) throws -> Void) throws {
        try entries.update(person) { stored in
            var entry = stored ?? Entry()
            try body(&entry)
            stored = entry == Entry() ? nil : entry
        }
    }
}

extension Roster: StaffNameSource {
    package func name(of person: Identifier) throws -> String? { try self[person].name }
}

extension Digest {
    /// The start of a key's id, for two people to compare aloud.
    package var code: String {
        (0..<4).map { Hex.encode(bytes[2 * $0..<2 * $0 + 2]) }.joined(separator: " ")
    }
}
