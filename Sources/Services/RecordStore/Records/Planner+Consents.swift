import FHIR
import NodeSupport

extension Planner {
    /// Consent scopes that are not about access, such as do-not-resuscitate orders.
    private static let otherScopes: Set<String> = ["adr", "treatment"]

    /// Refuses a Consent that appears to deny or narrow access, since a stored resource enforces
    /// nothing.
    func requireHarmless(_ consent: JSONView) throws {
        let provision = consent["provision"]
        let isOther =
            consent.codes("scope").contains(where: Planner.otherScopes.contains)
            && provision?["action"]?.hasCode(["access", "collect", "correct", "disclose", "use"])
                != true
            && ["securityLabel", "class", "data", "dataPeriod"].allSatisfy { provision?[$0] == nil }
        guard consent["status"]?.string == "active", !isOther,
            consent["policyRule"].map({ ConsentPolicyRule.closes($0) || $0.hasCode(["OPTINR"]) })
                == true || provision.map(Planner.restricts) == true
        else { return }
        throw NodeError(
            .unprocessable, "a Consent stored as a plain resource does not restrict access",
            hint: "send it to /api/v1/consents and sign the response, or use cairn consent refuse; "
                + "store a Consent that applied elsewhere with the status inactive"
        )
    }

    /// A nested provision is an exception, whatever its type.
    private static func restricts(_ provision: JSONView) -> Bool {
        provision["type"]?.string == "deny"
            || ["provision", "securityLabel", "class", "data", "dataPeriod"].contains {
                provision[$0] != nil
            }
    }
}
