import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport

/// Logging in with a passkey, which signs a challenge of the node.
extension SignInHandler {
    /// GET /console/challenge
    func logInChallenge() throws -> Response {
        try requireNoQuery()
        return try .json(encoding: [
            "challenge": Hex.encode(handlers.sessions.challenges.make(nowMs: clock()))
        ])
    }

    /// POST /console/passkey: starts a session from an assertion. Only a valid one consumes its
    /// challenge, so nobody can block another's login. A refusal gives no reason.
    func logInByPasskey() async throws -> Response {
        try requireNoQuery()
        guard SessionGuard.isSameOrigin(call.head) else {
            throw NodeError(
                .forbidden, "a session cannot be started from another site",
                hint: "open the console directly")
        }
        let answer = try await call.body.collect(limitBytes: GatewayLimits.formBodyBytesMax) {
            try PasskeyAnswer(body: $0)
        }
        guard let person = try node.people.person(answer.person),
            person.member == node.identity.member, let key = try signer(of: answer, person),
            handlers.sessions.challenges.use(answer.challenge, by: person.id, nowMs: clock())
        else {
            throw NodeError(
                .forbidden, "this passkey was not accepted",
                hint: "try another one, or use a log-in link")
        }
        // A cloned passkey must not block a login in an emergency; the console warns instead.
        node.passkeys.take(answer.evidence, of: key)
        let secret = try handlers.beginSession(of: person.id, by: key)
        return Response.empty(
            .noContent, headers: [.setCookie: handlers.cookie.set(secret, isSecure: call.isSecure)])
    }

    /// Which of the person's passkeys signed the assertion, at an origin registered on the ledger.
    private func signer(
        of answer: PasskeyAnswer, _ person: PeopleDirectory.Person
    ) throws -> Digest? {
        let challenge = Domain.logIn.digest(answer.challenge)
        return try person.keys.first {
            guard $0.scheme == .webauthn, let key = try node.people.holder(ofKey: $0.id)?.key,
                let party = key.relyingParty,
                answer.evidence.fault(challenge: challenge, at: party) == nil
            else { return false }
            return try ParsedKey(key).verifies(
                answer.signature, over: answer.evidence.signedBytes)
        }?.id
    }
}

/// A WebAuthn assertion, as the login page sends it.
struct PasskeyAnswer {
    let challenge: [UInt8]
    let person: Identifier
    let evidence: EStamp.WebAuthnEvidence
    let signature: [UInt8]

    /// The members of the body: hexadecimal digits each.
    static let names = ["challenge", "person", "data", "client", "signature"]

    init(body: [UInt8]) throws {
        let root = try? JSONDocument(input: body).root
        let parts = Self.names.compactMap { root?[$0]?.string.flatMap(Hex.decode) }
        guard parts.count == Self.names.count, let person = Identifier(parts[1]) else {
            throw NodeError(
                .badRequest, "the body is not a valid passkey assertion",
                hint: "send \(Self.names.joined(separator: ", ")) as hexadecimal strings")
        }
        challenge = parts[0]
        self.person = person
        evidence = .init(authenticatorData: parts[2], clientDataJSON: parts[3])
        signature = parts[4]
    }
}
