import HTTPKit

extension APIOperation {
    /// An authorization page, or an error redirect for a registered client's invalid request.
    static func question(_ summary: String, problems: [Int]) -> APIOperation {
        APIOperation(
            summary: summary, query: asked,
            answers: [(200, [("text/html", APISchema.string)]), (302, [])], problems: problems,
            form: .page)
    }

    private static let smart = APISchema.standard(
        "SMART App Launch", "https://hl7.org/fhir/smart-app-launch/conformance.html")

    private static func form(_ summary: String, _ answer: JSONSchema, problems: [Int] = [])
        -> APIOperation
    {
        APIOperation(
            summary: summary, body: [("application/x-www-form-urlencoded", APISchema.any)],
            answers: [(200, [(json, answer)])], problems: problems + [404, 413, 429, 503],
            form: .oauth)
    }

    private static let asked = [
        "client_id", "redirect_uri", "response_type", "scope", "aud", "code_challenge",
        "code_challenge_method", "state", "launch", "nonce", "q",
    ].map {
        Parameter(
            name: $0, summary: "As defined by RFC 6749 and SMART App Launch.",
            schema: APISchema.string)
    }

    static var smartConfiguration: APIOperation {
        one("SMART discovery document.", json, smart, problems: [404])
    }

    static var fhirSmartConfiguration: APIOperation {
        one(
            "SMART discovery document, under the FHIR base.", json, smart, problems: [404],
            form: .outcome)
    }

    static var openIDConfiguration: APIOperation {
        one(
            "OpenID Connect discovery document.", json,
            APISchema.standard(
                "OpenID Connect Discovery",
                "https://openid.net/specs/openid-connect-discovery-1_0.html"), problems: [404])
    }

    static var signingKeys: APIOperation {
        one(
            "The key that verifies ID tokens, as a JWK Set.", json,
            APISchema.standard("RFC 7517", "https://www.rfc-editor.org/rfc/rfc7517"))
    }

    static var authorizeForm: APIOperation {
        APIOperation(
            summary: "The authorization endpoint, with its parameters in a form.",
            body: [("application/x-www-form-urlencoded", APISchema.any)],
            answers: [(200, [("text/html", APISchema.string)]), (303, [])],
            problems: [404, 413, 429, 503], form: .page)
    }

    static var answerApplication: APIOperation {
        APIOperation(
            summary: "Approves or denies an application; needs a session or a signed request.",
            query: asked, body: [(json, APISchema.of(ConsentAnswer.self))],
            answers: [(200, [(json, APISchema.object([("location", APISchema.string)]))])],
            problems: [404, 410, 413, 429, 503])
    }

    static var applicationToken: APIOperation {
        form(
            "Issues tokens to an application (RFC 6749).",
            APISchema.standard(
                "SMART App Launch", "https://hl7.org/fhir/smart-app-launch/app-launch.html"))
    }

    static var introspect: APIOperation {
        form(
            "Token introspection (RFC 7662), with client credentials or an access token.",
            APISchema.standard("RFC 7662", "https://www.rfc-editor.org/rfc/rfc7662"),
            problems: [401])
    }

    static var revoke: APIOperation {
        form("Revokes a token and the grant that it belongs to (RFC 7009).", APISchema.object([]))
    }

    static var openSession: APIOperation {
        APIOperation(
            summary: "Redeems a one-time log-in link for a session.",
            body: [(json, APISchema.object([("token", APISchema.string)]))],
            answers: [(204, [])], problems: [401, 403, 413, 429, 503])
    }

    static var closeSession: APIOperation {
        APIOperation(summary: "Ends a session.", answers: [(204, [])])
    }

    static var logInByPasskey: APIOperation {
        APIOperation(
            summary: "Starts a session from a passkey assertion; all fields are hexadecimal.",
            body: [
                (json, APISchema.object(PasskeyAnswer.names.map { ($0, APISchema.string) }))
            ],
            answers: [(204, [])], problems: [403, 413, 429, 503])
    }

    static var makeLink: APIOperation {
        APIOperation(
            summary: "Creates a log-in link; needs a signed request.",
            body: [(json, APISchema.object([("person?", APISchema.id)]))],
            bodyIsRequired: false,
            answers: [(200, [(json, APISchema.of(LogInLink.self))])],
            problems: [404, 413, 429, 503])
    }

    static var leaveToSignIn: APIOperation {
        APIOperation(
            summary: "Redirects to the identity provider for single sign-on.",
            answers: [(302, []), (303, [])], problems: [404, 503], form: .page)
    }

    static var returnFromSignIn: APIOperation {
        one(
            "The single sign-on callback; starts a session or confirms break-glass access.",
            "text/html", APISchema.string,
            query: ["code", "state"].map {
                Parameter(
                    name: $0, summary: "Set by the identity provider.", schema: APISchema.string)
            }, problems: [403, 404, 429, 503, 507], form: .page)
    }

    static var endApplication: APIOperation {
        APIOperation(
            summary: "Revokes an offline access grant.", answers: [(204, [])],
            problems: [404, 429])
    }
}
