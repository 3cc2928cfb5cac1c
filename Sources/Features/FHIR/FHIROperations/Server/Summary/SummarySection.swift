import CairnKit

/// A section of the International Patient Summary, and which resources belong in it.
struct SummarySection: Sendable {
    let title: String
    let loinc: String
    let types: [String]
    /// Whether only the most recent record of each code is listed.
    var isLatestOnly = false
    /// What a required section says when it is empty; other empty sections are left out.
    var absence: Absence?
    let includes: @Sendable (JSONView) -> Bool
    /// `nil` takes any.
    var state: ClinicalState?

    /// An entry that says that nothing is known, which is not to say that there is nothing.
    struct Absence: Sendable {
        let type: String
        let code: String
        let display: String
    }

    /// The required sections, the recommended ones, then some optional ones.
    static let all: [SummarySection] = [
        SummarySection(
            title: translatable("Problem List"), loinc: "11450-4", types: ["Condition"],
            absence: Absence(
                type: "Condition", code: "no-problem-info", display: "No information about problems"
            ), includes: { _ in true }, state: .current),
        SummarySection(
            title: translatable("Allergies and Intolerances"), loinc: "48765-2",
            types: ["AllergyIntolerance"],
            absence: Absence(
                type: "AllergyIntolerance", code: "no-allergy-info",
                display: "No information about allergies"), includes: { _ in true }, state: .current
        ),
        SummarySection(
            title: translatable("Medication Summary"), loinc: "10160-0",
            types: ["MedicationStatement", "MedicationRequest"],
            absence: Absence(
                type: "MedicationStatement", code: "no-medication-info",
                display: "No information about medications"),
            includes: { _ in true }),
        SummarySection(
            title: translatable("Immunizations"), loinc: "11369-6", types: ["Immunization"],
            includes: { _ in true }),
        SummarySection(
            title: translatable("Results"), loinc: "30954-2",
            types: ["Observation", "DiagnosticReport"],
            isLatestOnly: true,
            includes: {
                $0["result"] != nil || $0.statesFinding
                    || $0.has("category", in: ["laboratory", "imaging", "LAB", "RAD"])
            }),
        SummarySection(
            title: translatable("History of Procedures"), loinc: "47519-4", types: ["Procedure"],
            includes: { _ in true }),
        SummarySection(
            title: translatable("Medical Devices"), loinc: "46264-8",
            types: ["DeviceUseStatement", "Device"],
            includes: { !$0.has("status", in: ["inactive"]) }),
        SummarySection(
            title: translatable("Vital Signs"), loinc: "8716-3", types: ["Observation"],
            isLatestOnly: true,
            includes: { $0.has("category", in: ["vital-signs"]) }),
        SummarySection(
            title: translatable("History of Past Problems"), loinc: "11348-0", types: ["Condition"],
            includes: { _ in true }, state: .past),
        SummarySection(
            title: translatable("Social History"), loinc: "29762-2", types: ["Observation"],
            isLatestOnly: true,
            includes: { $0.has("category", in: ["social-history"]) }),
        SummarySection(
            title: translatable("Plan of Care"), loinc: "18776-5", types: ["CarePlan"],
            includes: { $0.has("status", in: ["active", "on-hold"]) }),
    ]

    /// Whether a resource is a mistake, or records what did not happen: no section lists it.
    static func isVoid(_ resource: JSONView) -> Bool {
        resource.has("status", in: ["not-done", "cancelled", "registered"])
            || resource.isVoid
    }

    /// Whether a medicine is current, says that there is none, or reports a listed one as stopped.
    static func lists(_ entry: MedicationEntry, beside listed: Set<String?>) -> Bool {
        entry.state.isCurrent || entry.state == .absence
            || entry.json.stoppedMedicines.contains(where: listed.contains)
    }

    /// Whether an application's scopes may leave out some of its records.
    func isLimited(for reader: RecordReader) -> Bool {
        let category = ["8716-3": "vital-signs", "29762-2": "social-history"][loinc]
        let filters =
            category.map {
                [
                    "category=" + $0,
                    "category=http://terminology.hl7.org/CodeSystem/observation-category|" + $0,
                ]
            } ?? []
        return !reader.scopeWarnings(Set(types), covers: filters.contains).isEmpty
    }

    func lists(_ resource: JSONView, nowMs: Int64) -> Bool {
        includes(resource) && state.map { $0 == ClinicalState(resource, nowMs: nowMs) } != false
    }
}

extension JSONView {
    /// The references to the medicines that a statement reports as stopped.
    var stoppedMedicines: [String] {
        has("status", in: ["stopped"]) ? references("derivedFrom").compactMap(\.literal) : []
    }

    /// Whether an element of type code or CodeableConcept has one of these codes.
    func has(_ name: String, in wanted: Set<String>) -> Bool {
        !wanted.isDisjoint(with: strings(name) + codes(name))
    }
}
