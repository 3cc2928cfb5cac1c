import CairnKit
import Insurance
import Prescriptions

/// What a pharmacy asks in a prescription's home network.
struct PharmacyCall: Codable {
    static let name = "crossborder"

    enum Request: Codable {
        /// Any member answers, with the record's custodian.
        case locate(record: Identifier)
        /// Answered with `Shown`.
        case lookup(record: Identifier, proof: Identifier)
        /// Answered with `true`.
        case lock(record: Identifier, proof: Identifier, id: Identifier, supply: ForeignSupply)
        /// Answered with `DispenseDetails`.
        case dispense(id: Identifier, step: Step)
    }

    enum Step: Codable {
        case read, confirm
        case claim(ForwardedBill)
    }

    struct Shown: Codable {
        let prescription: ForeignPrescription
        let proof: Identifier
    }

    let pharmacist: Identifier
    let pharmacistName: String?
    let request: Request
}

/// Tells an issuer that the pack of a dispense was recalled. Answered with `true`.
struct RecallCall: Codable {
    static let name = "crossborder.recall"

    let id, lot: Identifier
}

extension ForeignToken {
    /// Shows that one member has the token. It is of no use to any other.
    func proof(of member: Identifier, in network: Digest) -> Identifier {
        hash(for: member, "holder/\(network)")
    }
}

/// What the issuer has recorded of a dispense.
struct DispenseDetails: Codable, Sendable {
    let product, quantity: String
    let notes: [String]
    let claim: ForwardedDecision?
    /// Whether it has the recall of the pack.
    let isRecalled: Bool
}
