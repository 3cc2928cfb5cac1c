import FHIR
import NodeSupport

extension Planner {
    /// Consent scopes that are not about access, such as do-not-resuscitate orders.
    private static let otherScopes: Set<String> = ["adr", "treatment"]

    /// Refuses a Consent that appears to deny access, since a stored resource enforces nothing.
    func requireHarmless(_ consent: JSONView) throws {
        let scopes = consent.codes("scope")
        guard consent["status"]?.string == "active",
            !scopes.contains(where: Planner.otherScopes.contains),
            Planner.optsOut(consent) || consent["provision"].map(Planner.denies) ?? false
        else { return }
        throw NodeError(
            .unprocessable, "a Consent stored as a plain resource does not restrict access",
            hint: "send it to /api/v1/consents and sign the response, or use cairn consent refuse; "
                + "store a Consent that applied elsewhere with the status inactive"
        )
    }

    /// Whether its policy rule denies everybody, and its provision has at most a period.
    private static func optsOut(_ consent: JSONView) -> Bool {
        guard let rule = consent["policyRule"], ConsentPolicyRule.closes(rule) else { return false }
        return consent["provision"]?.members.allSatisfy { key, _ in key.string == "period" } ?? true
    }

    private static func denies(_ provision: JSONView) -> Bool {
        provision["type"]?.string == "deny"
            || provision["provision"]?.elements.contains(where: denies) ?? false
    }
}
