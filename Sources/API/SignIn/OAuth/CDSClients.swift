import FeatureKit
package import HTTPKit
package import HTTPTypes
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport

extension Handlers {
    /// Authenticates a CDS client by its own JWT (CDS Hooks 2.0, "Trusting CDS Clients"). It reads
    /// as the person that it is registered with.
    ///
    /// - Parameter path: of the service, whose URL is the JWT's audience.
    /// - Returns: `nil` unless the bearer token is a JWT whose issuer is a registered client.
    package func cdsClient(_ head: HTTPRequest, path: String) async throws -> Authenticator.Outcome?
    {
        let words = head.headerFields[.authorization]?.split(separator: " ") ?? []
        guard words.count == 2, words[0].lowercased() == "bearer",
            let assertion = ClientAssertion(cdsHooks: String(words[1])),
            let client = try clients().client(assertion.client)
        else { return nil }
        func refusal(_ reason: String) -> NodeError {
            NodeError(
                .unauthorized, "the CDS client's JWT was refused: \(reason)",
                hint: "sign a new JWT for each call; see docs/guides/formulary.md")
        }
        guard let base = authenticator.address.base(head) else {
            throw refusal("the node has no public URL for this host")
        }
        do {
            try await admit(assertion, of: client, audience: base + path)
        } catch let error as OAuthError {
            throw error.code == .busy ? NodeError(.busy, error.message) : refusal(error.message)
        }
        guard let id = client.person.flatMap({ Identifier(hex: $0) }),
            let person = try node.people.person(id), person.member == node.identity.member,
            person.canAct(atMs: clock(), by: nil)
        else { throw refusal("the client has no active --person at this member") }
        var caller = Caller(
            person: id, member: person.member, roles: person.knownRoles, tier: .bearer, key: nil,
            evidence: .sha256(Array(words[1].utf8)))
        let reading = AskedScopes("system/*.rs", for: .service)
        caller.scope = TokenScope(client: client.id, grants: reading.grants, patient: nil)
        return Authenticator.Outcome(caller)
    }
}
