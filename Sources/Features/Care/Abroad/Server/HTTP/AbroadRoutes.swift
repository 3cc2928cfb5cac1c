import HTTPKit
import LedgerCore
import NodeSupport

enum AbroadRoutes {
    static let list = Route<NoBody, PassList>(.get, "/api/v1/travel-passes")
    static let issue = Route<PassTerms, PassReport>(.post, "/api/v1/travel-passes/{id}")
    static let withdraw = Route<NoBody, PassReport>(.delete, "/api/v1/travel-passes/{id}")
    static let receipt = Route<NoBody, EvidenceFile>(.get, "/api/v1/travel-passes/{id}/receipt")
    static let admit = Route<PassCode, VisitorID>(.post, "/api/v1/visitors")
    static let read = Route<NoBody, VisitorSummary>(.get, "/api/v1/visitors/{id}")
    static let proof = Route<NoBody, EvidenceFile>(.get, "/api/v1/visitors/{id}/proofs/{record}")
    static let note = Route<VisitNoteDraft, VisitorID>(.post, "/api/v1/visitors/{id}/notes")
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
    /// The erasure here that recalled the copy.
    let erasure: Digest?
    /// While it is in force, and not for officers.
    var code: String?
    var untilMs: UInt64?

    init(_ id: Identifier, _ provider: ForeignMember, _ remote: RemoteCopy?) {
        (self.id, self.provider, erasure) = (id, provider.name, remote?.erasure)
        copy =
            remote.map { $0.certificate != nil ? "erased" : $0.isRecalled ? "recalled" : "held" }
            ?? "none"
    }
}

struct PassList: Codable, Sendable {
    let passes: [PassReport]
    /// For whom a pass can be made.
    let providers: [String]
}

struct EvidenceFile: Codable, Sendable { let base64: String }
struct PassCode: Codable, Sendable { let code: String }
struct VisitorID: Codable, Sendable { let id: Identifier }

struct VisitNoteDraft: Codable, Sendable {
    let text: String
    let restricted: Bool?
}

struct VisitorSummary: Codable, Sendable {
    struct SummaryPart: Codable, Sendable {
        let title: String
        let items: [SummaryItem]
    }

    struct SummaryItem: Codable, Sendable {
        let name, detail: String
        let record: Identifier?
        let proven: Bool
    }

    static let empty = "No information. That does not mean that there are none."

    let home: String
    let warnings: [String]
    /// The first is the patient.
    let sections: [SummaryPart]
    /// The International Patient Summary, as FHIR JSON.
    let document: String
}
