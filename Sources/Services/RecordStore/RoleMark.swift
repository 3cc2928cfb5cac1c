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
    /// Elements that say why somebody is cared for, in codes or in free text.
    private static let reasons: KeySet = [
        "cancelationReason", "comment", "description", "diagnosis", "note", "patientInstruction",
        "reason", "reasonCode", "reasonReference", "supportingInformation",
    ]
    /// Types without such an element.
    private static let withoutReasons: Set<String> = [
        "Consent", "Coverage", "Linkage", "Person", "RelatedPerson",
    ]

    static func entries(of resource: JSONView, _ sidecar: Sidecar) -> [SearchEntry] {
        guard statesDiagnosis(resource) else { return [entry(sidecar.author)] }
        // Whoever closes a visit or cancels an appointment has not written its reason.
        let isInherited =
            ["Appointment", "Encounter"].contains(sidecar.type)
            && sidecar.earlierAuthors.contains { $0 != sidecar.author }
        return [
            isInherited ? SearchEntry(writer, .text("several")) : entry(sidecar.author), diagnosis,
        ]
    }

    /// The marks of an earlier version, which the index no longer has.
    package static func entries(of stored: StoredVersion) throws -> [SearchEntry] {
        guard stored.sidecar.form == .fhirJSON else { return [entry(stored.sidecar.author)] }
        return entries(of: try JSONDocument(parsing: stored.content).root, stored.sidecar)
    }

    private static func entry(_ person: Identifier) -> SearchEntry {
        SearchEntry(writer, .text("\(person)"))
    }

    private static func statesDiagnosis(_ resource: JSONView) -> Bool {
        func any(in name: String, _ states: (JSONView) -> Bool) -> Bool {
            resource[name]?.elements.contains(where: states) ?? false
        }
        return resource.members.contains { reasons.contains($0.key) }
            || any(in: "contained") { !administrative.contains($0["resourceType"]?.string ?? "") }
            || any(in: "item") { $0["diagnosis"] != nil }
            || any(in: "supportingInfo") { info in
                ["code", "reason", "valueAttachment", "valueQuantity", "valueString"]
                    .contains { info[$0] != nil }
            }
            || resource["text"]?["status"]?.isString("additional") == true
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
    /// A deletion has no marks, nor has a record that awaits reindexing. Only the type tells then.
    package static func mayStateDiagnosis(_ entries: [SearchEntry], type: String) -> Bool {
        guard entries.contains(where: { $0.parameter == writer }) else {
            return !withoutReasons.contains(type)
        }
        return entries.contains(diagnosis)
    }
}
