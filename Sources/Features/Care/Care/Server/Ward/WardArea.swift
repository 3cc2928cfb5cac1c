import CairnKit

/// Beds, inpatients and the ward round.
enum WardArea: ClinicArea {
    static let endpoints: [Endpoint] = (pages + formPages.joined()).translated
    static let forms: [EntryForm] = [.bed, .round, .omitted]

    private static let pages: [Endpoint] = [
        Endpoint.page(
            "/care/ward", name: "ward", permission: clinicians, summary: "Beds and inpatients."
        ) { try await WardPages($0).wardPage() }.inEmergencies,
        Endpoint.page(
            "/care/round", name: "wardRound", permission: clinicians,
            summary: "The doses that are due, late or omitted."
        ) { try await WardRound($0).roundPage() }.inEmergencies,
    ]

    private static let formPages: [[Endpoint]] = [
        Endpoint.form(
            "/care/beds", name: "beds", permission: clinicians, summary: "Adds and removes beds."
        ) { try await WardPages($0).bedsPage() }
    ]
}
