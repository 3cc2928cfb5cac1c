import Bridges
import BridgesContract
import CairnKit
import ChannelsContract
import FHIROperations
import FoundationEssentials

/// What a provider abroad asks of a patient's home.
struct PassCall: Codable {
    static let name = "abroad.pass"

    enum Request: Codable {
        /// Answered with `Admission`.
        case check
        /// About one of `Admission.parts`, for the copy in this record.
        case part(Identifier, copy: Identifier, PartRequest)
        /// Answered with the note's number.
        case note(VisitNoteDraft)
    }

    struct Admission: Codable {
        let untilMs: UInt64
        /// One for each member, the home first. They do not reveal the members.
        let parts: [Identifier]
        /// How many further members have records.
        let unconnected: Int
        let notes: [SentNote]
        let identified: Identification?
    }

    let code: String
    /// `nil` if the node asks for itself.
    let clinician: Clinician?
    let request: Request
}

/// Who asks, on their member's word.
struct Clinician: Codable, Sendable {
    private static let nameScalarsMax = 80

    let person: Identifier
    let name: String?
    let isNurse: Bool

    var shortName: String? { name.map { String($0.unicodeScalars.prefix(Self.nameScalarsMax)) } }
}

/// What is asked about one member's records.
enum PartRequest: Codable {
    case summary(known: Digest?)
    case proofs([Identifier])
    case proofFile(Identifier)
    /// Whether the member still knows of the copy, which it may not after a restore.
    case confirm
}

/// It has the field that the request asks for.
struct PartAnswer: Codable, Sendable {
    let member: Identifier
    /// `nil` if the copy is current.
    var summary: SummaryExtract?
    /// Of the summary's records.
    var classes: UInt32 = 0
    /// Whether the member has lost records that may be this patient's.
    var hasLostRecords: Bool?
    var proofs: RecordProofs?
    var proofFile: Data?
}

/// A `PartRequest` that the home member passes on.
struct PartCall: Codable {
    static let name = "abroad.part"
    /// Says that a copy was erased. The question is its record.
    static let erased = "abroad.erased"

    let delegation: Delegation
    let clinician: Clinician?
    let copy: Identifier
    let request: PartRequest
}

/// Has a provider erase its copy. Answered with the erasure's certificate.
struct RecallCall: Codable {
    static let name = "abroad.recall"

    let visitor, record: Identifier
}

extension ForeignMember {
    func made(_ call: BridgeCall) -> Bool { call.network == network && call.member == id }

    func bridge(_ state: LedgerState) throws -> WireBridgeState {
        guard let bridge = try state.overlay.bridge(network) else {
            throw NodeError(.conflict, "there is no bridge to the other network")
        }
        return bridge
    }

    /// Its network's present keys, as the bridge follows them.
    func trust(_ state: LedgerState) throws -> ProofTrust {
        let bridge = try bridge(state)
        return .keys(bridge.checkpointKeys, quorum: bridge.remote.validators.quorum)
    }
}

/// The node that owns a service, which exists only after its services.
struct Owner: Sendable {
    weak var node: CairnNode?

    func require() throws -> CairnNode {
        guard let node else { throw NodeError(.unavailable, "the node is starting") }
        return node
    }
}
