package import FHIR

/// The `policyRule` of a FHIR Consent.
package enum ConsentPolicyRule {
    /// Rules that keep out everybody whom no provision lets in: codes of HL7's ActCode.
    static let closing = ["EMRGONLY", "OPTOUT", "OPTOUTE"]

    /// Whether a rule is one of these.
    package static func closes(_ rule: JSONView) -> Bool {
        rule["coding"]?.elements.contains { $0["code"]?.string.map(closing.contains) ?? false }
            ?? false
    }
}
