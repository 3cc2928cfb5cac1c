import BridgesContract
import Contracts
import FeatureKit
import FoundationEssentials
import HTTPKit
import LedgerCore
import LedgerRuntime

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

/// A patient's consent that one foreign member reads their summary and sends notes.
struct TravelPass: PatientRecordValue {
    static let kind = "travel-pass"
    /// A long stay; after it, the patient signs again.
    static let daysMax = 90

    let id, patient, signer: Identifier
    /// The digest of the signed request.
    let evidence: Digest
    let provider: ForeignMember
    /// What the patient shows abroad: `codePrefix` and 128 random bits.
    let code: String
    let classes: UInt32
    let untilMs: UInt64
    var isWithdrawn = false

    var filing: PatientFiling { PatientFiling(name: "\(id)", patient: patient, keys: [code]) }

    /// Tells the provider whom to ask.
    static func codePrefix(_ network: Digest, _ member: Identifier) -> String {
        "\(network.description.prefix(8))-\(member.description.prefix(8))-"
    }
}

/// What a provider received under a pass, named by the pass's id. It has random ids only, and
/// outlives the patient's erasure, which it has to deliver.
struct RemoteCopy: Codable, Sendable {
    static let declaration = StoreDeclaration("copies-abroad")

    let provider: ForeignMember
    /// The `Visitor`'s id and record there.
    let visitor, record: Identifier
    var sources: Set<Identifier> = []
    var isRecalled = false
    /// The erasure here that recalled it.
    var erasure: Digest?
    /// The other network's erasure certificate, once verified.
    var certificate: Data?
}

/// A note from a provider abroad.
struct VisitNote: PatientRecordValue {
    static let kind = "visit-note"
    /// Several pages.
    static let bytesMax = 16 << 10
    /// Keeps another network from flooding a chart.
    static let perPassMax = 100

    let pass, patient: Identifier
    let author, text: String
    let classes: UInt32
    let atMs: UInt64

    /// Named by its text, since a call may arrive twice.
    var filing: PatientFiling {
        PatientFiling(
            name: "\(pass)\(author)\(text)", patient: patient, keys: ["\(pass)"],
            sensitivity: Choice(bits: classes))
    }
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
