import FHIR
import HTTPKit
import Hummingbird
import Identity
import NodeSupport

/// Bearer tokens, for whoever signs the request with their own key.
extension Handlers {
    func issueToken(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let caller = try call.requireCaller()
        try await call.body.collect(limitBytes: GatewayLimits.tokenBodyBytesMax) { body in
            guard body.isEmpty || (try? JSONDocument(input: body).root.kind) == .object else {
                throw NodeError(.badRequest, "the body is not a JSON object", hint: "send {}")
            }
        }
        let token: String
        do {
            token = try tokens.issue(
                person: caller.person, member: caller.member, audience: audience, by: caller.key,
                nowMs: Int64(clamping: clock()))
        } catch {
            throw NodeError(.damaged, "the token could not be signed")
        }
        var writer = JSONWriter(capacityBytes: 1_024)
        writer.beginObject()
        writer.member("access_token", token)
        writer.member("token_type", "Bearer")
        writer.key("expires_in")
        writer.integer(Int(TokenIssuer.lifetimeSecondsStandard))
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }
}
