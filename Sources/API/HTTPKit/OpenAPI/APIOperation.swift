/// What the API's document says of one operation, beside its path and who may do it.
package struct APIOperation: Sendable {
    package let summary: String
    package var query: [Parameter] = []
    package var headers: [Parameter] = []
    /// Media types that the body may have, each with its schema; empty for no body.
    package var body: [(type: String, schema: JSONSchema)] = []
    package var bodyIsRequired = true
    /// By status: media types with their schemas; none for an answer without a body.
    package var answers: [(status: Int, forms: [(type: String, schema: JSONSchema)])]
    /// Error statuses besides the common ones: 400 and, unless the route is open, 401 and 403.
    package var problems: [Int] = []
    package var form = ProblemForm.error

    package init(
        summary: String, query: [Parameter] = [], headers: [Parameter] = [],
        body: [(type: String, schema: JSONSchema)] = [], bodyIsRequired: Bool = true,
        answers: [(status: Int, forms: [(type: String, schema: JSONSchema)])], problems: [Int] = [],
        form: ProblemForm = .error
    ) {
        self.summary = summary
        self.query = query
        self.headers = headers
        self.body = body
        self.bodyIsRequired = bodyIsRequired
        self.answers = answers
        self.problems = problems
        self.form = form
    }

    /// How its failures look.
    package enum ProblemForm: Sendable {
        /// `{"error": …}`
        case error
        /// An OperationOutcome.
        case outcome
        /// `{"error": …}`, and a page for browsers.
        case page
        /// As OAuth has them: `{"error": "invalid_grant", "error_description": …}`.
        case oauth
    }

    /// A value in the query or the head.
    package struct Parameter: Sendable {
        package let name: String
        package let summary: String
        package let schema: JSONSchema
        package var isRequired = false

        package init(name: String, summary: String, schema: JSONSchema, isRequired: Bool = false) {
            self.name = name
            self.summary = summary
            self.schema = schema
            self.isRequired = isRequired
        }
    }

    /// One answer, of one media type.
    package static func one(
        _ summary: String, _ type: String, _ schema: JSONSchema, status: Int = 200,
        query: [Parameter] = [], problems: [Int] = [], form: ProblemForm = .error
    ) -> APIOperation {
        APIOperation(
            summary: summary, query: query, answers: [(status, [(type, schema)])],
            problems: problems, form: form)
    }

    /// The description of a status code.
    static func words(_ status: Int) -> String {
        switch status {
        case 200: "Success."
        case 201: "Created."
        case 202: "Durable but not yet final (in response to wait=final)."
        case 204: "Success, with no content."
        case 206: "The requested range of the file."
        case 302: "Invalid request; redirects to the application with an error."
        case 303: "Redirect to another location."
        case 304: "Not modified."
        case 400: "The request is malformed or has an unknown parameter."
        case 401: "Authentication is missing or invalid."
        case 403: "The caller is not allowed to do this."
        case 404: "Not found."
        case 406: "Only JSON and XML are supported."
        case 409: "The request conflicts with the current state."
        case 410: "Deleted, erased, or older than the data this node stores."
        case 412: "The current version is not the expected one."
        case 413: "The body is too large."
        case 415: "The body's media type is not supported."
        case 416: "The requested range is outside the file."
        case 422: "The content violates a rule."
        case 429: "Too many requests; try again later."
        case 503: "Temporarily unavailable; try again later."
        case 507: "The disk is full; nothing was stored or read."
        default: "The request failed."
        }
    }
}

extension APIOperation {
    package static let json = "application/json"

    /// A page of the console.
    package static func page(_ summary: String, problems: [Int] = [404]) -> APIOperation {
        one(
            summary, "text/html", APISchema.string, problems: problems, form: .page)
    }

    /// The `since` parameter of a consistency proof.
    package static let since = Parameter(
        name: "since",
        summary: "An earlier log size that the proof's checkpoint must be consistent with.",
        schema: APISchema.count)
}

extension APIOperation {
    /// `wait=final` of every write.
    package static let wait = Parameter(
        name: "wait", summary: "Wait until a quorum has cosigned the write.",
        schema: APISchema.words(["final"]))
}
