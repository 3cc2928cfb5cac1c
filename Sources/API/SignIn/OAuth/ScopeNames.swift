import ClinicalModel
import ConsoleKit
import FHIR
import Identity
import Localization

/// Scopes in plain words.
enum ScopeNames {
    /// The types that stand for `*` once something is unticked.
    static let types: KeyValuePairs<String, String> = [
        "Patient": translatable("name and contact details"),
        "AllergyIntolerance": translatable("allergies"),
        "Condition": translatable("diagnoses and problems"),
        "MedicationRequest": translatable("prescriptions"),
        "MedicationStatement": translatable("medicines taken at home"),
        "MedicationDispense": translatable("medicines from the pharmacy"),
        "Medication": translatable("details of medicines"),
        "Immunization": translatable("vaccinations"),
        "Observation": translatable("results and measurements"),
        "DiagnosticReport": translatable("test reports"),
        "ServiceRequest": translatable("test orders and referrals"),
        "ImagingStudy": translatable("scans and X-rays"),
        "MedicationAdministration": translatable("doses given"),
        "FamilyMemberHistory": translatable("family history"),
        "Specimen": translatable("samples"),
        "Procedure": translatable("operations and procedures"),
        "Encounter": translatable("visits and hospital stays"),
        "Appointment": translatable("appointments"),
        "DocumentReference": translatable("notes and documents"),
        "Binary": translatable("attached files"),
        "QuestionnaireResponse": translatable("completed questionnaires"),
        "CarePlan": translatable("care plans"),
        "Goal": translatable("treatment goals"),
        "CareTeam": translatable("care teams"),
        "Device": translatable("implants and devices"),
        "Coverage": translatable("insurance details"),
        "RelatedPerson": translatable("relatives and guardians"),
        "Practitioner": translatable("clinicians"),
        "PractitionerRole": translatable("clinicians' roles"),
        "Organization": translatable("care providers"),
        "Location": translatable("places of care"),
        "Provenance": translatable("sources of records"),
    ]

    private static let hl7 = "category=http://terminology.hl7.org/CodeSystem/"
    private static let usCore = "category=http://hl7.org/fhir/us/core/CodeSystem/"
    /// The filters that stand for their type once one of them is unticked.
    static let categories: [(type: String, query: String, name: String)] = [
        (
            "Condition", hl7 + "condition-category|problem-list-item",
            translatable("ongoing problems")
        ),
        (
            "Condition", hl7 + "condition-category|encounter-diagnosis",
            translatable("diagnoses at visits")
        ),
        (
            "Condition", usCore + "condition-category|health-concern",
            translatable("health concerns")
        ),
        (
            "Observation", hl7 + "observation-category|laboratory",
            translatable("laboratory results")
        ),
        ("Observation", hl7 + "observation-category|vital-signs", translatable("vital signs")),
        ("Observation", hl7 + "observation-category|imaging", translatable("imaging findings")),
        ("Observation", hl7 + "observation-category|exam", translatable("examination findings")),
        (
            "Observation", hl7 + "observation-category|procedure",
            translatable("other clinical tests")
        ),
        (
            "Observation", hl7 + "observation-category|social-history",
            translatable("smoking, alcohol and lifestyle")
        ),
        ("Observation", hl7 + "observation-category|survey", translatable("questionnaire scores")),
        ("Observation", usCore + "us-core-category|sdoh", translatable("living conditions")),
    ]

    /// The records of a type, or those that pass a filter.
    static func records(_ type: String, _ query: String?) -> String {
        if let category = categories.first(where: { $0.type == type && $0.query == query }) {
            return localized(key: category.name)
        }
        let term = translatedTerm(Reading.words(type))
        let what =
            types.first { $0.key == type }.map { localized(key: $0.value) }
            ?? (type == "*" ? localized("any records") : localized("\(term) records"))
        guard let query, let pairs = try? QueryString.pairs(query) else { return what }
        let filters = Local.list(pairs.map { "\($0.name) \($0.value)" })
        return localized("\(what) with \(filters)", context: "records, filter")
    }

    /// A grant as a phrase.
    static func phrase(_ grant: TokenScope.Grant, patient name: String) -> String {
        let verbs: [(TokenScope.Interactions, String)] = [
            (.reading, localized("read", context: "permission")),
            (.create, localized("add", context: "permission")),
            (.update, localized("change", context: "permission")),
            (.delete, localized("delete", context: "permission")),
        ]
        let all = Local.list(verbs.filter { !grant.interactions.isDisjoint(with: $0.0) }.map(\.1))
        let what = records(grant.type, grant.query)
        return grant.context == "patient"
            ? localized("\(all) \(what) of \(name)", context: "verbs, records, patient")
            : localized("\(all) \(what) that you may see")
    }
}
