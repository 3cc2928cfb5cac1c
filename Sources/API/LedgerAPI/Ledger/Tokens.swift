import FHIR
import HTTPKit
import Hummingbird
import Identity
import NodeSupport

/// Bearer tokens, for whoever signs the request with their own key.
extension LedgerHandler {
    func issueToken() async throws -> Response {
        try requireNoQuery()
        let caller = try caller
        try await call.body.collect(limitBytes: GatewayLimits.tokenBodyBytesMax) { body in
            guard body.isEmpty || (try? JSONDocument(input: body).root.kind) == .object else {
                throw NodeError(.badRequest, "the body is not a JSON object", hint: "send {}")
            }
        }
        let token: String
        do {
            token = try handlers.tokens.issue(
                person: caller.person, member: caller.member, audience: handlers.audience,
                by: caller.key,
                nowMs: Int64(clamping: clock()))
        } catch {
            throw NodeError(.damaged, "the token could not be signed")
        }
        return try .json(
            encoding: TokenReport(
                access: token, type: "Bearer", lifetimeSeconds: TokenIssuer.lifetimeSecondsStandard)
        )
    }
}

struct TokenReport: Codable, APIDescribed {
    static let schemaName: String? = "Token"
    let access, type: String
    let lifetimeSeconds: Int64

    enum CodingKeys: String, CodingKey {
        case access = "access_token"
        case type = "token_type"
        case lifetimeSeconds = "expires_in"
    }
}
