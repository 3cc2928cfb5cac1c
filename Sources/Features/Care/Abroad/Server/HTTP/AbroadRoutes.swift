import CairnKit

enum AbroadRoutes {
    static let list = Route<NoBody, PassList>(.get, "/api/v1/travel-passes")
    static let issue = Route<PassTerms, PassReport>(.post, "/api/v1/travel-passes/{id}")
    static let withdraw = Route<NoBody, PassReport>(.delete, "/api/v1/travel-passes/{id}")
    static let identify = Route<NoBody, PassReport>(.post, "/api/v1/travel-passes/{id}/identity")
    static let receipt = Route<NoBody, CopyReceipts>(.get, "/api/v1/travel-passes/{id}/receipt")
    static let admit = Route<PassCode, VisitorID>(.post, "/api/v1/visitors")
    static let read = Route<NoBody, VisitorSummary>(.get, "/api/v1/visitors/{id}")
    static let proof = Route<NoBody, EvidenceFile>(.get, "/api/v1/visitors/{id}/proofs/{record}")
    static let note = Route<VisitNoteDraft, NoteNumber>(.post, "/api/v1/visitors/{id}/notes")
}

struct PassTerms: Codable, Sendable {
    let nonce: Identifier
    /// `MEMBER@BRIDGE`.
    let provider: String
    let days: Int
    /// Classes that are included besides ordinary data.
    let sensitivity: [String]
    /// A ward's FHIR id.
    var patient: String?

    /// A browser signs a request's path and not its body, so the id commits to the terms.
    var id: Identifier {
        let lines = ["\(nonce)", provider, "\(days)", patient ?? ""] + sensitivity
        return Identifier(hashing: lines.joined(separator: "\n"))
    }
}

struct PassReport: Codable, Sendable {
    let id: Identifier
    let provider: String
    /// `none`, `held`, `recalled` or `erased`.
    let copy: String
    /// While it is in force, and not for officers.
    var code: String?
    var untilMs: UInt64?
    /// While the provider is shown that.
    var identified: Identification?
}

struct PassList: Codable, Sendable {
    let passes: [PassReport]
    /// For whom a pass can be made.
    let providers: [String]
}

struct EvidenceFile: Codable, Sendable { let base64: String }
struct PassCode: Codable, Sendable { let code: String }
struct VisitorID: Codable, Sendable { let id: Identifier }

struct NoteNumber: Codable, Sendable { let number: Int }

struct CopyReceipts: Codable, Sendable {
    /// One for each erased copy, the latest first.
    let certificates: [EvidenceFile]
}

struct VisitNoteDraft: Codable, Sendable {
    /// The whole note, or the reason for a retraction.
    let text: String
    let restricted: Bool?
    /// The number of the note that it corrects or retracts.
    let replaces: Int?
    let retracts: Bool?

    func validate() throws {
        guard !text.allSatisfy(\.isWhitespace), text.utf8.count <= VisitNote.bytesMax else {
            throw NodeError(.unprocessable, "a note has 1 to \(VisitNote.bytesMax) bytes")
        }
        guard retracts != true || replaces != nil else {
            throw NodeError(.unprocessable, "a retraction must name the note that it replaces")
        }
    }
}

struct SentNote: Codable, Sendable {
    let number: Int
    let author, text: String
    let retracted: Bool

    var heading: String { "Note \(number), by \(author)" + (retracted ? " (retracted)" : "") }
}
