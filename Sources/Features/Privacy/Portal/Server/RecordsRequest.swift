import CairnKit
import Releases
import Sharing

/// A clinician's request to see a patient's records at another member.
///
/// It grants nothing. Both members keep it as a private record, each under its own
/// Patient, and both erase it with either Patient. Each shares its record with the other.
struct RecordsRequest: Codable, Sendable {
    enum Answer: String, Codable { case granted, declined }

    /// Why a request was declined.
    struct Refusal: Codable, Sendable {
        /// A `RefusalGround`, or another code from the ledger.
        let ground: String
        var note: String?

        var sentence: String {
            let words = RefusalGround(rawValue: ground).map { "because \($0.words)" }
            return "Declined \(words ?? "with the code \(ground)")." + (note.map { " \($0)" } ?? "")
        }
    }

    let id: Identifier
    let requester: Identifier
    /// The requester's member.
    let grantee: Identifier
    let custodian: Identifier
    /// The custodian's Patient record.
    let patient: Identifier
    /// As the requester's member knows them.
    var requesterName: String?
    /// What the requester needs, and why.
    var reason: String?
    var answer: Answer?
    /// It stays if the request is granted later.
    var refusal: Refusal?

    var path: String { "/access-requests/\(id)" }
    var wasDeclined: Bool { answer == .declined || refusal != nil }

    /// What the requester signs for approvers. The random id keeps the rest from being guessed.
    var terms: [UInt8] {
        AccessRelease.terms(
            of: Array("cairn/v1/access-request\0".utf8) + id.bytes + patient.bytes
                + Array((reason ?? "").utf8))
    }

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
        /// When it was declined, and by which of this member's staff.
        var declinedMs: UInt64?
        var declinedBy: Identifier?

        var filing: PatientFiling {
            PatientFiling(
                name: "\(request.id)", patient: isVoid == true ? nil : patient,
                sources: [request.patient]
                    + [origin.flatMap { Identifier(hex: $0) }].compactMap(\.self),
                keys: [Hex.encode(request.terms)])
        }

        /// Tells the requester's member that somebody here saw its text.
        func noteRead(_ reader: RecordReader) throws {
            guard let origin = origin.flatMap({ Identifier(hex: $0) }) else { return }
            try SharedValue.noteRead(of: origin, reader)
        }
    }

    /// What somebody has to do with a request.
    enum Party {
        case requester
        /// The patient, or a guardian who decides about all their records.
        case patient
        /// The custodian's staff who may share the records, if it requires no approvals.
        case staff
        /// Somebody whom the custodian's release policy names.
        case approver
    }

    /// A request as one person sees it.
    struct Seen {
        let kept: Kept
        let party: Party
        /// For its requester and its approvers, once it is signed.
        var approvals: ReleaseService.Asked?

        /// Whether this person's answer is awaited.
        var isAwaited: Bool {
            switch party {
            case .requester: false
            case .patient, .staff: kept.request.answer == nil
            case .approver: approvals?.awaitsYou == true
            }
        }
    }
}

extension RecordsRequest.Refusal {
    init(_ ground: RefusalGround) { self.init(ground: ground.rawValue) }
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
