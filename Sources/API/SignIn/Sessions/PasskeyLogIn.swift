import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport

/// Logging in with a passkey, which signs a challenge of the node.
extension Handlers {
    /// GET /console/challenge
    func logInChallenge(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        var writer = JSONWriter()
        writer.beginObject()
        writer.member("challenge", Hex.encode(sessions.challenges.make(nowMs: clock())))
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    /// POST /console/passkey: begins a session with the answer. Only a good one uses its challenge
    /// up, so that nobody stands in others' way, and why a bad one is bad is not said.
    func logInByPasskey(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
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
            sessions.challenges.use(answer.challenge, by: person.id, nowMs: clock())
        else {
            throw NodeError(
                .forbidden, "this passkey was not accepted",
                hint: "try another one, or use a log-in link")
        }
        // An emergency may come next: a copy keeps nobody out, and the pages tell of it.
        node.passkeys.take(answer.evidence, of: key)
        let secret = try beginSession(of: person.id, by: key)
        return Response.empty(
            .noContent, headers: [.setCookie: cookie.set(secret, isSecure: call.isSecure)])
    }

    /// Which of the person's passkeys made the answer, on a page that the ledger names.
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

/// What a page sends of a passkey's answer.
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
