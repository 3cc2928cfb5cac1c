import FHIR
package import SearchIndex

/// An internal index entry on active medications and advance directives. They are few among many
/// records, and emergency care needs them first.
package enum EssentialMark {
    private static let parameter = "cairn-essential"
    private static let code = "yes"
    /// LOINC document types of advance directives.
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
            return resource.codes("scope").contains("adr")
        case "DocumentReference"?:
            return resource.codes("type", in: "http://loinc.org").contains(
                where: directives.contains)
        default: return false
        }
    }

    /// Matches only marked records.
    package static var present: IndexClause {
        .token(parameter: parameter, anyOf: [.noSystem(code: code)])
    }
}
