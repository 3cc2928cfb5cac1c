import FHIR
import NodeSupport

extension Planner {
    /// Consents about something else than who sees what, such as not being resuscitated.
    private static let otherScopes: Set<String> = ["adr", "treatment"]

    /// Refuses a Consent by which somebody would believe that they keep others out: a record hides
    /// nothing.
    func requireHarmless(_ consent: JSONView) throws {
        let scopes = consent["scope"]?["coding"]?.elements.compactMap { $0["code"]?.string } ?? []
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

    /// Whether its rule alone keeps all out, and no provision says more than for how long.
    private static func optsOut(_ consent: JSONView) -> Bool {
        guard let rule = consent["policyRule"], ConsentPolicyRule.closes(rule) else { return false }
        return consent["provision"]?.members.allSatisfy { key, _ in key.string == "period" } ?? true
    }

    private static func denies(_ provision: JSONView) -> Bool {
        provision["type"]?.string == "deny"
            || provision["provision"]?.elements.contains(where: denies) ?? false
    }
}
