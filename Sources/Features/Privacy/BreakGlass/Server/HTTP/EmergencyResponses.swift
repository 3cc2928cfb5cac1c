import CairnKit

/// What a clinician is told after breaking the glass.
struct GrantedAccess: Codable, APIDescribed {
    /// Where the records come from when their custodian's node is away, and what else there is.
    struct EmergencySet: Codable {
        let asOfMs: UInt64
        let manifest: [ManifestLine]
    }

    struct ManifestLine: Codable {
        let type: String
        let count, newestMs: UInt64
    }

    /// A patient who has the number, and the name or date of birth.
    struct Match: Codable {
        /// The Patient's id on the ledger, by which it is chosen.
        let record: String
        /// The name of the member that keeps it.
        let member: String
        let description: String
        /// Its reference; `nil` until it is chosen from several of that member.
        var patient: String?
    }

    /// Opens one of several matches, or without one asks what has arrived meanwhile.
    struct Choice: Codable {
        var record: String?
    }

    static let choiceRoute = Route<Choice, GrantedAccess>(.post, "/api/v1/emergencies/{id}/patient")
    /// Its request is a form, not JSON.
    static let route = Route<NoBody, GrantedAccess>(.post, "/api/v1/emergencies")
    static let schemaName: String? = "BrokenGlass"

    let id: String
    let patients: [String]
    let provisional: Bool
    var matches: [Match] = []
    /// Whether all matches are open, and linked as one person.
    var isOnePerson = false
    /// The names of the members that did not answer, and of those that were not asked.
    var unanswered: [String] = [], notAsked: [String] = []
    var emergencySet: EmergencySet?
    var problem: String?
}

struct EmergencyList: Codable, APIDescribed {
    struct Emergency: Codable {
        let id, person, member, reason, review: String
        let atMs: UInt64
        let confirmedBy, custodian, reviewer: String?
        let reviewedMs: UInt64?
    }

    struct Count: Codable {
        let reason: String
        let count, unreviewed: Int
    }

    static let route = Route<NoBody, EmergencyList>(.get, "/api/v1/emergencies")
    static let schemaName: String? = "Emergencies"

    let emergencies: [Emergency]
    let lastYear: [Count]
}

/// Where a person without a key signs in again.
struct SignInLocation: Codable {
    let location: String
}
