package import FHIR

/// The `policyRule` of a FHIR Consent.
package enum ConsentPolicyRule {
    /// HL7 ActCode policies that deny everybody whom no provision permits.
    static let closing = ["EMRGONLY", "OPTOUT", "OPTOUTE"]

    /// Whether a policy rule denies access by default.
    package static func closes(_ rule: JSONView) -> Bool { rule.hasCode(Set(closing)) }
}
