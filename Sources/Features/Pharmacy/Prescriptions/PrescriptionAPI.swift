import CairnKit
import Formulary
import FoundationEssentials
import PrescriptionsContract

/// The routes below /api/v1/prescriptions, and their bodies. Those that take a token are POST,
/// which keeps it out of URLs.
enum PrescriptionAPI {
    static let check = Route<CheckRequest, Check>(.post, "/api/v1/prescriptions/check")
    static let token = Route<TokenRequest, Reply>(.post, "/api/v1/prescriptions/token")
    static let status = Route<Name, Reply>(.post, "/api/v1/prescriptions/status")
    static let cancel = Route<Name, Reply>(.post, "/api/v1/prescriptions/cancel")
    static let dispense = Route<Dispense, Reply>(.post, "/api/v1/prescriptions/dispense")
    static let undo = Route<Undo, Reply>(.post, "/api/v1/prescriptions/undo")
    static let worklist = Route<NoBody, Worklist>(.get, "/api/v1/prescriptions/worklist")
    static let stock = Route<NoBody, Stock>(.get, "/api/v1/prescriptions/stock")
    static let count = Route<Count, Stock>(.post, "/api/v1/prescriptions/stock")

    /// A token, the Digital Links of a fill's packs, and two reasons.
    static let bodyBytesMax = 16_384

    struct CheckRequest: Codable {
        let patient, medicine: String
        let dose: String?
        /// Asks for `Check.notes`.
        let notes: Bool?
    }

    struct Check: Codable {
        let recognised: Bool
        let alerts: [SafetyAlert]
        let notChecked: [String]
        /// How the medicine was read, by which formulary, and what no check covers.
        let notes: [String]?

        init(_ report: SafetyReport, withNotes: Bool) {
            let reading = report.checkedAs.joined(separator: " + ")
            notes =
                !withNotes
                ? nil
                : [
                    report.recognised ? "read as \(reading)" : "the medicine was not recognised",
                    "formulary: \(report.source)", report.scope,
                ] + [report.note].compactMap(\.self)
            recognised = report.recognised
            alerts =
                withNotes
                ? report.alerts
                : report.alerts.map {
                    SafetyAlert(kind: $0.kind, severity: $0.severity, text: $0.text)
                }
            notChecked = report.notChecked
        }
    }

    struct Override: Codable {
        let reason: String
        /// The code from the refusal that listed the alerts.
        let alerts: String
    }

    /// A check in the shape that `token` has had since 0.4.0.
    struct Warning: Codable {
        enum Kind: String, CaseIterable, Codable {
            case allergy, interaction, dose, deceased, incomplete
            case duplicateTherapy = "duplicate-therapy"
        }

        let kind: Kind
        let text: String

        static func all(in report: SafetyReport) -> [Warning] {
            report.alerts.map {
                Warning(kind: Kind(rawValue: $0.kind.rawValue) ?? .duplicateTherapy, text: $0.text)
            } + report.notChecked.map { Warning(kind: .incomplete, text: "Not checked: \($0)") }
        }
    }

    struct TokenRequest: Codable {
        let prescription: String
        let override: Override?
    }

    struct Name: Codable {
        var prescription, token: String?
    }

    struct Dispense: Codable {
        /// The patient's token, or else a prescription of this member.
        let token, prescription: String?
        let quantity: Quantity
        let pack, product: String?
        /// Besides `pack`, or in its place.
        let packs: [String]?
        /// The reason for handing over another medicine.
        let substitution: String?
        let override: Override?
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
        var warnings: [Warning]?
        var check: Check?
        /// The code of the alerts that need an override.
        var alerts: String?
        var overrides: [AlertOverride]?
        /// What was handed over, and why if it is a substitute.
        var product, substitution: String?
        var resource: Order?
        /// The part of `dispensed` that a pharmacy abroad has not confirmed.
        var unconfirmed: Amount?
        /// The serial numbers of the packs that were handed over.
        var packs: [String]?
        /// The counted stock from which the product was taken.
        var stock: StockLine?

        enum CodingKeys: String, CodingKey {
            case state, summary, medication, dosage, unit, repeats, quantity, total, dispensed
            case remaining, patient, prescriber, token, prescription, dispense, replay, dispenses
            case warnings, check, alerts, overrides, product, substitution, resource, unconfirmed
            case packs, stock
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
