import Crypto
import Identity
import Synchronization
import TestSupport
import Testing

extension ApplicationTests {
    @Test func anApplicationMayPublishItsKeys() async throws {
        let stage = try await Stage.make()
        let key = P384.Signing.PrivateKey()
        let own = SignedJWT.jwk(key.publicKey.x963Representation, "P-384")
        TestProvider.keys.withLock { $0 = #"{"keys":[\#(own)]}"# }
        try stage.register([
            OAuthClient(
                id: "remote", name: "Remote", redirects: [], launch: nil,
                person: "\(stage.person)", keys: [], keysURL: TestProvider.keysURL)
        ])
        let asked = ["grant_type": "client_credentials", "scope": "system/*.rs"]
        func ask(_ id: String, keysAt url: String) async throws -> TestResponse {
            var fields = asked
            fields["client_assertion_type"] = ClientAssertion.type
            fields["client_assertion"] = try SignedJWT.make(
                #"{"alg":"ES384","typ":"JWT","jku":"\#(url)"}"#,
                #"{"iss":"remote","sub":"remote","aud":"\#(stage.base)/oauth/token","#
                    + #""jti":"\#(id)","exp":\#(stage.server.clock() / 1_000 + 240)}"#
            ) { [UInt8](try key.signature(for: $0).rawRepresentation) }
            return try await stage.ask("/oauth/token", fields)
        }
        let known = try await ask("published", keysAt: TestProvider.keysURL)
        #expect(known.json["scope"] as? String == "system/*.rs", "\(known.text)")
        let strange = try await ask("strange", keysAt: "https://strange.example/keys")
        #expect(strange.json["error"] as? String == "invalid_client", "\(strange.text)")
        let bare = try await stage.ask(
            "/oauth/token", asked.merging(["client_id": "remote"]) { $1 })
        #expect(bare.json["error"] as? String == "invalid_client", "\(bare.text)")
    }
}
