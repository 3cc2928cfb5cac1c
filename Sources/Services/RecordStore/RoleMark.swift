import FHIR
package import LedgerCore
package import SearchIndex

/// Internal index entries for role limits: who wrote a version, and whether it states a diagnosis.
package enum RoleMark {
    private static let writer = "cairn-writer"
    private static let diagnosis = SearchEntry("cairn-diagnosis", .text("yes"))
    /// What a Claim may contain without saying anything about the patient's health.
    private static let administrative: Set<String> = [
        "Coverage", "Location", "Organization", "Patient", "Practitioner", "PractitionerRole",
        "RelatedPerson",
    ]

    static func entries(of resource: JSONView, _ sidecar: Sidecar) -> [SearchEntry] {
        [entry(sidecar.author)] + (statesDiagnosis(resource) ? [diagnosis] : [])
    }

    /// The marks of an earlier version, which the index no longer has.
    package static func entries(of stored: StoredVersion) throws -> [SearchEntry] {
        guard stored.sidecar.form == .fhirJSON else { return [entry(stored.sidecar.author)] }
        return entries(of: try JSONDocument(parsing: stored.content).root, stored.sidecar)
    }

    private static func entry(_ person: Identifier) -> SearchEntry {
        SearchEntry(writer, .text("\(person)"))
    }

    /// A free-text reason, as a clerk types for an appointment, does not count.
    private static func statesDiagnosis(_ resource: JSONView) -> Bool {
        resource.members.contains { key, value in
            if key.isString("reasonCode") || key.isString("reason") {
                return value.elements.contains { $0["coding"] != nil }
            }
            if key.isString("contained") {
                return value.elements.contains {
                    !administrative.contains($0["resourceType"]?.string ?? "")
                }
            }
            if key.isString("item") { return value.elements.contains { $0["diagnosis"] != nil } }
            return key.isString("diagnosis") || key.isString("reasonReference")
        }
    }

    /// Whether an entry is one of these marks.
    package static func isMark(_ entry: SearchEntry) -> Bool {
        entry.parameter == writer || entry == diagnosis
    }

    /// Whether a person wrote the version that has these entries.
    package static func isWritten(by person: Identifier, _ entries: [SearchEntry]) -> Bool {
        entries.contains(entry(person))
    }

    /// Whether the version that has these entries may state a diagnosis.
    ///
    /// Cairn 0.5.0 indexed no marks. Search parameters then tell it, except of claims.
    package static func mayStateDiagnosis(_ entries: [SearchEntry], type: String) -> Bool {
        if entries.contains(where: { $0.parameter == writer }) {
            return entries.contains(diagnosis)
        }
        return ["Claim", "ExplanationOfBenefit"].contains(type)
            || entries.contains {
                ["diagnosis", "reason-code", "reason-reference"].contains($0.parameter)
            }
    }
}
