import FHIR
package import SearchIndex

/// What tells in the index which prescriptions go on, and which consents and documents are advance
/// directives: a search row that no search parameter reaches. They are few among many others, and
/// whoever helps a patient needs them first.
package enum EssentialMark {
    private static let parameter = "cairn-essential"
    private static let code = "yes"
    /// Types of documents, by LOINC, in which people say beforehand what they want.
    private static let directives: Set<String> = ["42348-3", "81334-5", "86533-7", "64298-3"]

    static func entries(of resource: JSONView) -> [SearchEntry] {
        guard isMeant(resource) else { return [] }
        return [SearchEntry(parameter, .token(system: nil, code: code))]
    }

    private static func isMeant(_ resource: JSONView) -> Bool {
        switch resource["resourceType"]?.string {
        case "MedicationRequest"?, "MedicationStatement"?:
            return resource["status"]?.string == "active"
        case "Consent"?:
            // An advance directive, by FHIR's scope of consents.
            return resource["scope"]?["coding"]?.elements.contains { coding in
                coding["code"]?.string == "adr"
            } ?? false
        case "DocumentReference"?:
            return resource["type"]?["coding"]?.elements.contains { coding in
                coding["system"]?.string == "http://loinc.org"
                    && directives.contains(coding["code"]?.string ?? "")
            } ?? false
        default: return false
        }
    }

    /// Holds for those alone.
    package static var present: IndexClause {
        .token(parameter: parameter, anyOf: [.noSystem(code: code)])
    }
}
