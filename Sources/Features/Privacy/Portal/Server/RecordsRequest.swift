import CairnKit

/// A clinician's request to see a patient's records at another member.
///
/// It grants nothing. Both members keep it as a private record until it expires, each under its own
/// Patient, and both erase it with either Patient. Each shares its record with the other.
struct RecordsRequest: Codable, Sendable {
    enum Answer: String, Codable { case granted, declined }

    let id: Identifier
    let requester: Identifier
    /// The requester's member.
    let grantee: Identifier
    let custodian: Identifier
    /// The custodian's Patient record.
    let patient: Identifier
    var answer: Answer?

    var path: String { "/access-requests/\(id)" }

    /// A request as one of the two members keeps it.
    struct Kept: PatientRecordValue {
        static let kind = "access-request"

        var request: RecordsRequest
        /// This node's Patient record.
        let patient: Identifier
        /// When this node learnt of the request, and of its answer, in ms since 1970.
        let askedMs: UInt64
        var answeredMs: UInt64 = 0
        /// Whether the other member has it as it is here.
        var isDelivered: Bool
        /// Set where it names a record that is no Patient. Nobody sees it. It is stored all the
        /// same, or the ledger would tell the asking member which records are Patients.
        var isVoid: Bool?
        /// At the custodian, the ledger id of the other member's record, with which it is erased.
        var origin: String?

        var filing: PatientFiling {
            PatientFiling(
                name: "\(request.id)", patient: isVoid == true ? nil : patient,
                sources: [request.patient]
                    + [origin.flatMap { Identifier(hex: $0) }].compactMap(\.self))
        }
    }

    /// What somebody has to do with a request.
    enum Party {
        case requester
        /// The patient, or a guardian who decides about all their records.
        case patient
        /// The custodian's staff who may share the records.
        case staff
    }
}

/// Each is about the request's id.
extension Notice.Kind {
    static let accessRequested = Notice.Kind(
        "access-requested", isAwaited: true, headline: "A clinician requests access to records"
    ) { "a clinician requests access to records; answer in the console: /access-requests/\($0)" }

    static let accessGranted = Notice.Kind(
        "access-granted", headline: "Your access request was granted"
    ) { "your access request was granted: /access-requests/\($0)" }

    static let accessDeclined = Notice.Kind(
        "access-declined", headline: "Your access request was declined"
    ) { "your access request was declined: /access-requests/\($0)" }
}
