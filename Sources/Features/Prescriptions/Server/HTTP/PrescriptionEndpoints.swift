import ConsoleKit
package import HTTPKit
import HTTPTypes
import LedgerCore
import PrescriptionsContract

extension PrescriptionsFeature: EndpointProvider {
    /// Who may have a token.
    static let holders: Set<Role> = [.practitioner, .patient, .guardian]
    private static let doctors = Permissions.Rule.roles([.practitioner])
    private static let pharmacists = Permissions.Rule.roles([.pharmacist])
    static let route = "/api/v1/prescriptions"

    package static let endpoints: [Endpoint] = [api, pages, forms].flatMap { $0 }

    private static let api = [
        Endpoint(
            .post, "\(route)/token", name: "prescriptionToken", permission: .roles(holders),
            traits: .onRecords,
            documentation: .prescription(
                "A prescription's token, which is always the same, and the prescriber's warnings.",
                ["prescription"])
        ) { try await Prescribing($0, $1).tokenRoute() },
        Endpoint(
            .post, "\(route)/status", name: "prescriptionStatus",
            permission: .roles(holders.union([.pharmacist])), traits: .onRecords,
            documentation: .prescription(
                "A prescription and what is left of it.", ["prescription?", "token?"])
        ) { try await Prescribing($0, $1).statusRoute() },
        Endpoint(
            .post, "\(route)/cancel", name: "cancelPrescription", permission: doctors,
            traits: .onRecords,
            documentation: .prescription(
                "Cancels what is left of a prescription.", ["prescription?", "token?"])
        ) { try await Prescribing($0, $1).cancelRoute() },
        Endpoint(
            .post, "\(route)/dispense", name: "dispensePrescription", permission: pharmacists,
            traits: .onRecords, documentation: .dispense
        ) { try await Prescribing($0, $1).dispenseRoute() },
        Endpoint(
            .post, "\(route)/undo", name: "undoDispense", permission: pharmacists,
            traits: .onRecords,
            documentation: .prescription(
                "Undoes a dispense, or this member's newest one for a token.",
                ["dispense?", "token?"])
        ) { try await Prescribing($0, $1).undoRoute() },
    ]

    private static let pages = [
        Endpoint(
            .get, "/prescriptions", name: "prescriptionsPage", permission: .roles(holders),
            traits: [.page, .onRecords], documentation: .page("The caller's prescriptions.")
        ) { try await Prescribing($0, $1).listPage() },
        Endpoint(
            .get, "/prescriptions/{id}", name: "prescriptionPage", permission: .roles(holders),
            traits: [.page, .onRecords],
            documentation: .page("A prescription and its QR code.", problems: [404, 409, 410, 422])
        ) { try await Prescribing($0, $1).prescriptionPage() },
        Endpoint.post(
            "/prescriptions/{id}/cancel", name: "cancelPrescriptionSubmit", permission: doctors,
            summary: "Cancels a prescription."
        ) { try await Prescribing($0, $1).cancelSubmit() },
        Endpoint(
            .get, "/pharmacy/dispenses/{id}", name: "dispensePage", permission: pharmacists,
            traits: [.page, .onRecords],
            documentation: .page("One of this member's dispenses.", problems: [404, 409, 410])
        ) { try await Prescribing($0, $1).dispensePage() },
        Endpoint.post(
            "/pharmacy/dispenses/{id}/undo", name: "undoDispenseSubmit", permission: pharmacists,
            summary: "Undoes a dispense."
        ) { try await Prescribing($0, $1).undoSubmit() },
    ]

    private static let forms =
        Endpoint.form(
            "/prescribe/{id}", name: "prescribeForm", permission: doctors,
            summary: "Checks, signs and saves a prescription for a patient."
        ) { try await Prescribing($0, $1).prescribePage() }
        + Endpoint.form(
            "/pharmacy", name: "pharmacyForm", permission: pharmacists,
            summary: "Shows the prescription behind a token, and dispenses from it."
        ) { try await Prescribing($0, $1).pharmacyPage() }
}

extension APIOperation {
    private static let decimal = JSONTree.object([("type", .text("number"))])
    private static let failures = [404, 409, 410, 412, 413, 415, 422]

    private static func strings(_ names: [String]) -> [(String, JSONTree)] {
        names.map { ($0, APISchema.string) }
    }

    private static let prescriptionView: JSONTree = {
        let states = PrescriptionStatus.allCases.map(\.rawValue).joined(separator: "|")
        var members = strings([
            "summary", "medication", "dosage?", "unit?", "valid_from?", "valid_until?", "token?",
            "prescription?", "dispense?",
        ])
        members += ["quantity", "total", "dispensed", "remaining", "dispense_quantity?"].map {
            ($0, decimal)
        }
        let prescriber = ["person", "name?", "member", "member_name", "signature", "signed_with"]
        members += [
            ("state", APISchema.pattern("^(\(states))$")), ("repeats", APISchema.count),
            ("replay?", APISchema.flag), ("resource?", APISchema.any),
            ("dispenses?", APISchema.list(APISchema.string)),
            ("patient?", APISchema.object(strings(["name?", "birth_date?"]))),
            ("prescriber", APISchema.object(strings(prescriber))),
            ("warnings?", APISchema.list(APISchema.object(strings(["kind", "text"])))),
        ]
        return APISchema.object(members)
    }()

    fileprivate static func prescription(_ summary: String, _ fields: [String]) -> APIOperation {
        APIOperation(
            summary: summary, body: [(json, APISchema.object(strings(fields)))],
            answers: [(200, [(json, prescriptionView)])], problems: failures)
    }

    fileprivate static let dispense = APIOperation(
        summary: "Dispenses from a prescription. A repeated request gets 200 and changes nothing.",
        headers: [
            Parameter(
                name: "Idempotency-Key", summary: "The same for every attempt at one dispense.",
                schema: APISchema.string)
        ], body: [(json, APISchema.object(strings(["token", "pack?"]) + [("quantity", decimal)]))],
        answers: [(200, [(json, prescriptionView)]), (201, [(json, prescriptionView)])],
        problems: failures)
}
