import HTTPKit

extension APIOperation {
    /// A page, unless a known application asked wrongly.
    private static func question(_ summary: String, problems: [Int]) -> APIOperation {
        APIOperation(
            summary: summary, query: asked,
            answers: [(200, [("text/html", APISchema.string)]), (302, [])], problems: problems,
            form: .page)
    }

    private static let lasting = APISchema.object([
        ("id", APISchema.id), ("client", APISchema.string), ("name", APISchema.string),
        ("scope", APISchema.string), ("sinceMs", APISchema.integer), ("usedMs", APISchema.integer),
        ("endsMs", APISchema.integer),
    ])

    private static func form(_ summary: String, problems: [Int] = []) -> APIOperation {
        APIOperation(
            summary: summary, body: [("application/x-www-form-urlencoded", APISchema.any)],
            answers: [(200, [(json, APISchema.any)])], problems: problems + [404, 413, 429, 503],
            form: .oauth)
    }

    private static let asked = [
        "client_id", "redirect_uri", "response_type", "scope", "aud", "code_challenge",
        "code_challenge_method", "state", "launch", "nonce", "q",
    ].map {
        Parameter(name: $0, summary: "As RFC 6749 and SMART have it.", schema: APISchema.string)
    }

    static var smartConfiguration: APIOperation {
        one("Where applications sign in.", json, APISchema.any, problems: [404])
    }

    static var fhirSmartConfiguration: APIOperation {
        one(
            "The same, below the FHIR base.", json, APISchema.any, problems: [404],
            form: .outcome)
    }

    static var openIDConfiguration: APIOperation {
        one("The same, for OpenID Connect.", json, APISchema.any, problems: [404])
    }

    static var signingKeys: APIOperation {
        one("The key of ID tokens.", json, APISchema.any)
    }

    static var authorize: APIOperation {
        question("Where applications send people; it leads on.", problems: [404, 503])
    }

    static var authorizeForm: APIOperation {
        APIOperation(
            summary: "The authorization endpoint, with its parameters in a form.",
            body: [("application/x-www-form-urlencoded", APISchema.any)],
            answers: [(200, [("text/html", APISchema.string)]), (303, [])],
            problems: [404, 413, 429, 503], form: .page)
    }

    static var applicationRequest: APIOperation {
        question("What an application asks of a person.", problems: [404, 410, 503])
    }

    static var answerApplication: APIOperation {
        APIOperation(
            summary: "A person's answer to it, in a session or under their own key.",
            query: asked, body: [(json, APISchema.object([("answer", APISchema.string)]))],
            answers: [(200, [(json, APISchema.object([("location", APISchema.string)]))])],
            problems: [404, 410, 413, 429, 503])
    }

    static var applicationToken: APIOperation {
        form("Tokens for an application (RFC 6749).")
    }

    static var introspect: APIOperation {
        form(
            "Token introspection (RFC 7662), with client credentials or an access token.",
            problems: [401])
    }

    static var revoke: APIOperation {
        form("Ends all that hangs on one of the application's tokens (RFC 7009).")
    }

    static var openSession: APIOperation {
        APIOperation(
            summary: "Uses a log-in link up.",
            body: [(json, APISchema.object([("token", APISchema.string)]))],
            answers: [(204, [])], problems: [401, 403, 413, 429, 503])
    }

    static var closeSession: APIOperation {
        APIOperation(summary: "Ends a session.", answers: [(204, [])])
    }

    static var logInChallenge: APIOperation {
        one(
            "What a passkey signs to log in.", json,
            APISchema.object([("challenge", APISchema.string)]))
    }

    static var logInByPasskey: APIOperation {
        APIOperation(
            summary: "Begins a session with a passkey's answer, all in hexadecimal digits.",
            body: [
                (json, APISchema.object(PasskeyAnswer.names.map { ($0, APISchema.string) }))
            ],
            answers: [(204, [])], problems: [403, 413, 429, 503])
    }

    static var makeLink: APIOperation {
        APIOperation(
            summary: "A log-in link, under one's own key.",
            body: [(json, APISchema.object([("person?", APISchema.id)]))],
            bodyIsRequired: false,
            answers: [(200, [(json, APISchema.named("Link"))])],
            problems: [404, 413, 429, 503])
    }

    static var leaveToSignIn: APIOperation {
        APIOperation(
            summary: "Sends a person to the service where they have their account.",
            answers: [(302, []), (303, [])], problems: [404, 503], form: .page)
    }

    static var returnFromSignIn: APIOperation {
        one(
            "Where that service sends them back, which begins a session, or opens the records.",
            "text/html", APISchema.string,
            query: ["code", "state"].map {
                Parameter(
                    name: $0, summary: "As that service gives it.", schema: APISchema.string)
            }, problems: [403, 404, 429, 503, 507], form: .page)
    }

    static var applications: APIOperation {
        one(
            "Applications that go on while a person is away.", json,
            APISchema.object([("applications", APISchema.list(lasting))]),
            problems: [404, 503])
    }

    static var endApplication: APIOperation {
        APIOperation(
            summary: "Ends what one of them may do.", answers: [(204, [])],
            problems: [404, 429])
    }
}
