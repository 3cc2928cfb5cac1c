import FoundationEssentials
import HTTPKit
import NodeSupport
import PrescriptionsContract

/// The routes below /api/v1/prescriptions, and their bodies. All are POST, which keeps tokens out
/// of URLs.
enum PrescriptionAPI {
    static let token = Route<TokenRequest, Reply>(.post, "/api/v1/prescriptions/token")
    static let status = Route<Name, Reply>(.post, "/api/v1/prescriptions/status")
    static let cancel = Route<Name, Reply>(.post, "/api/v1/prescriptions/cancel")
    static let dispense = Route<Dispense, Reply>(.post, "/api/v1/prescriptions/dispense")
    static let undo = Route<Undo, Reply>(.post, "/api/v1/prescriptions/undo")

    /// A token and a pack's Digital Link.
    static let bodyBytesMax = 4_096

    struct TokenRequest: Codable {
        let prescription: String
    }

    struct Name: Codable {
        var prescription, token: String?
    }

    struct Dispense: Codable {
        let token: String
        let quantity: Quantity
        let pack: String?
    }

    struct Undo: Codable {
        var dispense, token: String?
    }

    /// A number, or its digits as a string. The handler checks it against `Amount.rule`.
    struct Quantity: Codable, APIDescribed {
        static var schema: JSONSchema? { APISchema.anyOf([APISchema.decimal, APISchema.string]) }
        static var sample: Quantity? { Quantity(text: "1") }

        let text: String

        func encode(to encoder: any Encoder) throws { try Amount(text: text).encode(to: encoder) }
    }

    /// A prescription with its state, and what a route adds to that.
    struct Reply: Codable {
        let state: PrescriptionStatus
        let summary, medication: String
        let dosage, unit: String?
        let repeats: UInt32
        let quantity, total, dispensed, remaining: Amount
        let validFrom, validUntil: String?
        let patient: Patient?
        let prescriber: Prescriber
        var token, prescription, dispense: String?
        var dispenseQuantity: Amount?
        var replay: Bool?
        var dispenses: [String]?
        var warnings: [PrescriptionWarning]?
        var resource: Order?

        enum CodingKeys: String, CodingKey {
            case state, summary, medication, dosage, unit, repeats, quantity, total, dispensed
            case remaining, patient, prescriber, token, prescription, dispense, replay, dispenses
            case warnings, resource
            case validFrom = "valid_from"
            case validUntil = "valid_until"
            case dispenseQuantity = "dispense_quantity"
        }
    }

    struct Patient: Codable {
        let name, birthDate: String?

        enum CodingKeys: String, CodingKey {
            case name
            case birthDate = "birth_date"
        }
    }

    struct Prescriber: Codable {
        let person: String
        let name: String?
        let member, memberName, signature, signedWith: String

        enum CodingKeys: String, CodingKey {
            case person, name, member, signature
            case memberName = "member_name"
            case signedWith = "signed_with"
        }
    }

    /// Stands for the disclosed MedicationRequest, which the handler inserts byte for byte.
    struct Order: Codable, APIDescribed {
        static var schema: JSONSchema? {
            APISchema.standard("FHIR R4", "https://hl7.org/fhir/R4/medicationrequest.html")
        }
    }
}

extension PrescriptionAPI.Quantity {
    init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        text = try (try? value.decode(String.self)) ?? value.decode(Decimal.self).description
    }
}
