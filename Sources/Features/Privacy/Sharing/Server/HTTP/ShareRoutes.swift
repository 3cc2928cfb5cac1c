import CairnKit

enum ShareRoutes {
    static let list = Route<NoBody, ShareList>(.get, "/api/v1/shares")
    static let prepare = Route<NoBody, StoredShareTerms>(.post, "/api/v1/shares")
}

struct ShareList: Codable, APIDescribed {
    enum Standing: String, Codable, CaseIterable { case open, over, purged }

    struct Share: Codable {
        let id, custodian, grantee, purpose, opener: String
        let standing: Standing
        let sinceMs: UInt64
        var subject, endedBy, endedBecause, receipt: String?
        var untilMs, endedMs, purgedMs: UInt64?
    }

    static let schemaName: String? = "Shares"
    let shares: [Share]
}

struct StoredShareTerms: Codable, APIDescribed {
    struct HeldRecord: Codable {
        let record, summary: String
        let looksSensitive: Bool
    }

    static let schemaName: String? = "PreparedShare"
    let handles: [String]
    let terms, subject: String
    let records, heldBack: Int
    let preview: [HeldRecord]?
}
