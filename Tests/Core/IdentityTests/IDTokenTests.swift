import Identity
import JWTKit
import Testing

/// ID tokens, verified with a third-party library.
@Suite struct IDTokenTests {
    private struct Claims: JWTPayload {
        let sub: String

        func verify(using _: some JWTAlgorithm) {}
    }

    @Test func tokenVerifiesOnlyWithTheIssuersJWKS() async throws {
        let signer = IDTokenSigner()
        let other = IDTokenSigner()
        let token = try signer.sign(Array(#"{"sub":"somebody"}"#.utf8))
        let keys = try await JWTKeyCollection().add(
            jwksJSON: String(decoding: signer.keys(), as: UTF8.self))
        #expect(try await keys.verify(token, as: Claims.self).sub == "somebody")
        let others = try await JWTKeyCollection().add(
            jwksJSON: String(decoding: other.keys(), as: UTF8.self))
        await #expect(throws: (any Error).self) {
            try await others.verify(token, as: Claims.self)
        }
    }
}
