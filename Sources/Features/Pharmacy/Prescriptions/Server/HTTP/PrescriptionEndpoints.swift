package import CairnKit
import PrescriptionsContract

extension PrescriptionsFeature: EndpointProvider {
    /// Who may have a token.
    static let holders: Set<Role> = [.practitioner, .patient, .guardian]
    private static let doctors = Permissions.Rule.roles([.practitioner])
    private static let pharmacists = Permissions.Rule.roles([.pharmacist])
    private static let problems = [404, 409, 410, 412, 415, 422]

    package static let endpoints: [Endpoint] = [api, pharmacyAPI, pages, forms, stockForm].flatMap {
        $0
    }

    private static let api: [Endpoint] = [
        Endpoint(
            PrescriptionAPI.check, name: "checkPrescription",
            permission: .roles([.practitioner, .pharmacist]), traits: .onRecords,
            documentation: .json(
                "Checks a medicine against the records of a patient that the caller may read.",
                PrescriptionAPI.check, problems: problems)
        ) { try await PrescriptionHandler($0).check() }.inEmergencies,
        Endpoint(
            PrescriptionAPI.token, name: "prescriptionToken", permission: .roles(holders),
            traits: .onRecords,
            documentation: .json(
                "A prescription's token, which is always the same, and the prescriber's warnings.",
                PrescriptionAPI.token, problems: problems)
        ) { try await PrescriptionHandler($0).token() }.inEmergencies,
        Endpoint(
            PrescriptionAPI.status, name: "prescriptionStatus",
            permission: .roles(holders.union([.pharmacist])), traits: .onRecords,
            documentation: .json(
                "A prescription and what is left of it.", PrescriptionAPI.status, problems: problems
            )
        ) { try await PrescriptionHandler($0).status() },
        Endpoint(
            PrescriptionAPI.cancel, name: "cancelPrescription", permission: doctors,
            traits: .onRecords,
            documentation: .json(
                "Cancels what is left of a prescription.", PrescriptionAPI.cancel,
                problems: problems)
        ) { try await PrescriptionHandler($0).cancel() }.inEmergencies,
        Endpoint(
            PrescriptionAPI.dispense, name: "dispensePrescription", permission: pharmacists,
            traits: .onRecords, documentation: dispensing
        ) { try await PrescriptionHandler($0).dispense() },
        Endpoint(
            PrescriptionAPI.undo, name: "undoDispense", permission: pharmacists, traits: .onRecords,
            documentation: .json(
                "Undoes a dispense, or this member's newest one for a token.", PrescriptionAPI.undo,
                problems: problems)
        ) { try await PrescriptionHandler($0).undo() }.needingNetwork,
    ]

    private static let pharmacyAPI: [Endpoint] = [
        .json(
            PrescriptionAPI.worklist, name: "pharmacyWorklist", permission: pharmacists,
            traits: .onRecords,
            summary: "This member's open prescriptions that the caller may read, newest first.",
            query: [
                APIOperation.Parameter(
                    name: "page", summary: "Which page of 100, from 1.", schema: APISchema.count)
            ]
        ) { try await PrescriptionHandler($0).worklist().list },
        .json(
            PrescriptionAPI.stock, name: "countedStock", permission: pharmacists,
            summary: "This member's stock without serial numbers."
        ) { .init(products: try $0.services[Pharmacy.self].stock.lines()) },
        .json(
            PrescriptionAPI.count, name: "countStock", permission: pharmacists, traits: .onRecords,
            summary: "Records a count or a delivery, once for each Idempotency-Key.",
            problems: [409]
        ) { try PrescriptionHandler($0).count($1) },
    ]

    private static let stockForm = Endpoint.form(
        PrescriptionHandler.stockPath, name: "countedStockForm", permission: pharmacists,
        summary: "Lists and counts stock without serial numbers."
    ) { try await PrescriptionHandler($0).stockPage() }

    private static var dispensing: APIOperation {
        var operation = APIOperation.json(
            "Dispenses from a prescription. A repeated request gets 200 and changes nothing.",
            PrescriptionAPI.dispense, statuses: [200, 201], problems: problems)
        operation.headers = [
            .init(
                name: "Idempotency-Key", summary: "The same for every attempt at one dispense.",
                schema: APISchema.string)
        ]
        return operation
    }

    private static let pages = [
        Endpoint.page(
            "/prescriptions", name: "prescriptionsPage", permission: .roles(holders),
            summary: "The caller's prescriptions.", problems: [404]
        ) { try await PrescriptionHandler($0).listPage() },
        Endpoint.page(
            "/prescriptions/{id}", name: "prescriptionPage", permission: .roles(holders),
            summary: "A prescription and its QR code.", problems: [404, 409, 410, 422]
        ) { try await PrescriptionHandler($0).prescriptionPage() }.inEmergencies,
        Endpoint.page(
            "/prescriptions/{id}/sheet", name: "prescriptionSheetPage", permission: doctors,
            summary: "The paper for all prescriptions of this one's visit.",
            problems: [404, 409, 410, 422]
        ) { try await PrescriptionHandler($0).sheetPage() }.inEmergencies,
        Endpoint.post(
            "/prescriptions/{id}/cancel", name: "cancelPrescriptionSubmit", permission: doctors,
            summary: "Cancels a prescription."
        ) { try await PrescriptionHandler($0).cancelSubmit() }.inEmergencies,
        Endpoint.post(
            "/prescriptions/{id}/override", name: "overrideAlertsSubmit", permission: doctors,
            summary: "Overrides the severe alerts of a stored prescription."
        ) { try await PrescriptionHandler($0).prescriptionPage() }.inEmergencies,
        Endpoint.post(
            "/prescriptions/{id}/countersign", name: "countersignSubmit", permission: doctors,
            summary: "Signs a prescription that somebody else wrote or changed."
        ) { try await PrescriptionHandler($0).countersignSubmit() }.inEmergencies,
        Endpoint.page(
            "/pharmacy/dispenses/{id}", name: "dispensePage", permission: pharmacists,
            summary: "One of this member's dispenses."
        ) { try await PrescriptionHandler($0).dispensePage() },
        Endpoint.post(
            "/pharmacy/dispenses/{id}/undo", name: "undoDispenseSubmit", permission: pharmacists,
            summary: "Undoes a dispense."
        ) { try await PrescriptionHandler($0).undoSubmit() }.needingNetwork,
    ].translated

    private static let prescribing = [
        Endpoint(
            .get, "/prescribe/{id}", name: "prescribeForm", permission: doctors,
            traits: [.onRecords, .page],
            documentation: APIOperation(
                summary: "Redirects to the chart, with its panel open.", answers: [(303, [])],
                problems: [404, 409, 410], form: .page)
        ) { try await PrescriptionHandler($0).prescribePage() },
        Endpoint.post(
            "/prescribe/{id}", name: "prescribeFormSubmit", permission: doctors,
            summary: "Checks, signs and saves a prescription for a patient."
        ) { try await PrescriptionHandler($0).prescribePage() },
    ]

    private static let forms =
        prescribing.translated.inEmergencies
        + Endpoint.form(
            "/pharmacy", name: "pharmacyForm", permission: pharmacists,
            summary: "Shows the worklist or a prescription, and dispenses from it."
        ) { try await PrescriptionHandler($0).pharmacyPage() }.translated.needingNetwork
}
