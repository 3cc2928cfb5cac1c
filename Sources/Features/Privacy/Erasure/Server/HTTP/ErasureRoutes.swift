import CairnKit

enum ErasureRoutes {
    static let list = Route<NoBody, ErasureList>(.get, "/api/v1/erasures")
    static let scope = Route<NoBody, ErasureScope>(.get, "/api/v1/erasures/scope")
    static let one = Route<NoBody, ListedErasure>(.get, "/api/v1/erasures/{id}")
    static let outcome = Route<NoBody, ErasureOutcome>(.get, "/api/v1/erasures/{id}/outcome")
}

struct ErasureList: Codable, APIDescribed {
    struct RetentionRule: Codable {
        let type, jurisdiction, trigger: String
        let years: UInt32
    }

    static let schemaName: String? = "Erasures"
    let erasures: [ListedErasure]
    let holds: [LegalHold]
    let retention: [RetentionRule]
}

struct ErasureScope: Codable, APIDescribed {
    struct Record: Codable {
        let record, reference: String
        /// The request that waits for approval, with this ground and only records of this scope.
        var request: String?
    }

    static let schemaName: String? = "ErasureScope"
    static let fieldDescriptions = [
        "delayDays": "Present if the erasure must be requested first: the days after which its "
            + "requester can approve it."
    ]

    let records: [Record]
    var delayDays: Int?
}

struct ListedErasure: Codable, APIDescribed {
    struct Holder: Codable {
        let member: String
        var node, receipt: String?
        var reportedMs: UInt64?
    }

    static let schemaName: String? = "Erasure"
    static let fieldDescriptions = ["standing": "asked, refused, appealed, approved or done."]

    let id, standing, member, ground, asker: String
    let askedMs: UInt64
    let records: [String]
    let holders: [Holder]
    var officer, reason, appeal: String?
    var decidedMs: UInt64?

    init(_ id: Digest, _ erasure: WireErasureState) {
        self.id = "\(id)"
        standing = APIEnumNames.standing(erasure.standing)
        member = Hex.encode(erasure.member)
        ground = erasure.ground
        asker = Hex.encode(erasure.asker)
        askedMs = erasure.askedMs
        records = erasure.records.map { Hex.encode($0) }
        holders = erasure.holders.map {
            guard !$0.receipt.isEmpty else { return Holder(member: Hex.encode($0.member)) }
            return Holder(
                member: Hex.encode($0.member), node: Hex.encode($0.node),
                receipt: Hex.encode($0.receipt), reportedMs: $0.reportedMs)
        }
        if !erasure.appeal.isEmpty { appeal = erasure.appeal }
        guard !erasure.officer.isEmpty else { return }
        officer = Hex.encode(erasure.officer)
        reason = erasure.reason
        decidedMs = erasure.decidedMs
    }
}

struct LegalHold: Codable, APIDescribed {
    static let schemaName: String? = "LegalHold"

    let id, member, officer, reason: String
    let sinceMs: UInt64
    let patients: Bool
    let records: [String]
    var liftedBy, liftedBecause: String?
    var liftedMs: UInt64?

    init(_ id: Digest, _ hold: WireHoldState) {
        self.id = "\(id)"
        member = Hex.encode(hold.member)
        officer = Hex.encode(hold.officer)
        reason = hold.reason
        sinceMs = hold.sinceMs
        patients = hold.patients
        records = hold.records.map { Hex.encode($0) }
        guard !hold.liftedBy.isEmpty else { return }
        liftedBy = Hex.encode(hold.liftedBy)
        liftedBecause = hold.liftedBecause
        liftedMs = hold.liftedMs
    }
}

extension ErasureOutcome: APIDescribed {
    static let schemaName: String? = "ErasureOutcome"
    static let fieldDescriptions = [
        "file": "Only in the command line's output.",
        "followUpFiles": "Only in the command line's output.",
    ]
}
