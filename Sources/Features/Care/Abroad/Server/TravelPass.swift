import BridgesContract
import CairnKit
import FoundationEssentials

/// A member of a bridged network.
struct ForeignMember: Codable, Sendable {
    let network: Digest
    let id: Identifier
    /// `MEMBER@BRIDGE`.
    let name: String

    /// Those behind open bridges.
    static func all(_ state: LedgerState) throws -> [ForeignMember] {
        try state.overlay.bridges().filter(\.isOpen).flatMap { bridge in
            bridge.members.map {
                ForeignMember(network: bridge.id, id: $0.id, name: "\($0.name)@\(bridge.name)")
            }
        }
    }

    /// Its or its person's id in this network's audit log. Another network chooses its own ids, and
    /// could choose those of people here.
    func local(_ other: Identifier) -> Identifier { Identifier(hashing: "\(network)\(id)\(other)") }
}

/// What a pass allows, at each member that it covers.
struct PassScope: Codable, Sendable {
    var id: Identifier
    /// The `Visitor`'s id abroad.
    let visitor: Identifier
    /// The digest of the signed request.
    let evidence: Digest
    let provider: ForeignMember
    var classes: UInt32
    let untilMs: UInt64
}

/// That somebody who decides for the patient has signed at the provider's desk. Anybody can show a
/// code, but only they can make this appear when asked.
struct Identification: Codable, Sendable {
    /// From the desk to the consulting room.
    static let validMs = Duration.minutes(15).ms

    let atMs: Int64
    let isGuardian: Bool
}

/// A patient's consent that one foreign member reads their summary and sends notes.
struct TravelPass: PatientRecordValue {
    static let kind = "travel-pass"
    /// A long stay; after it, the patient signs again.
    static let daysMax = 90

    /// A visit note's record, and its last version from abroad.
    struct Note: Codable {
        let record: Identifier
        let version: UInt32
    }

    let scope: PassScope
    let patient, signer: Identifier
    let code: String
    /// The other members that were known to have records of the patient.
    let holders: Set<Identifier>
    /// The signer's keys at that time. Whoever stole one may have signed. Passes of 0.6.0 lack
    /// them.
    var keys: [Digest]?
    /// The classes of all that it has shown.
    var shown: UInt32 = 0
    var notes: [Note] = []
    var isWithdrawn = false
    var identified: Identification?

    var id: Identifier { scope.id }
    var filing: PatientFiling { PatientFiling(name: "\(id)", patient: patient, keys: [code]) }

    func isInForce(atMs now: UInt64) -> Bool { !isWithdrawn && now < scope.untilMs }

    func identification(atMs now: UInt64) -> Identification? {
        identified.flatMap { now < UInt64(clamping: $0.atMs) + Identification.validMs ? $0 : nil }
    }
}

/// A pass as its home member presents it to a member that the patient has connected.
struct Delegation: Codable, Sendable {
    var scope: PassScope
    let home: Identifier
    let connection: Digest
}

/// What a provider has of this member's records, filed under the pass's id until its receipt comes.
/// It names no patient, and outlives the patient's erasure, which it has to deliver.
struct RemoteCopy: Codable, Sendable {
    static let declaration = StoreDeclaration("copies-abroad")
    /// Each recall leads to a new copy. This keeps another network from filling the stores.
    static let perPassMax = 32

    let provider: ForeignMember
    /// The `Visitor`'s id and record there.
    let visitor, record: Identifier
    /// `nil` at the pass's home.
    let delegation: Delegation?
    var sources: Set<Identifier> = []
    /// The connected members that were asked to add to it.
    var members: Set<Identifier> = []
    var isRecalled = false
}

/// The other network's verified certificate for an erased copy, filed under the pass's id.
struct CopyReceipt: Codable, Sendable {
    static let declaration = StoreDeclaration("receipts-abroad")

    let provider: ForeignMember
    let record: Identifier
    /// The erasures here that it answers.
    let erasures: Set<Digest>
    let certificate: Data
}

extension Identifier {
    /// The first half of a text's SHA-256.
    init(hashing text: String) {
        guard let id = Identifier(Digest.sha256(Array(text.utf8)).bytes.prefix(16)) else {
            preconditionFailure("an identifier has 16 bytes")
        }
        self = id
    }
}
