package import AccessPolicy
package import FHIR
package import HTTPKit
package import HTTPTypes
package import Hummingbird
package import LedgerCore
package import RecordStore

/// The console's helpers for this request. `Handlers` documents each.
extension RouteHandler {
    /// The frame of a page.
    package func page(title: String, kind: String, query: String = "", preload: String? = nil)
        async -> ConsolePage
    {
        await handlers.page(call, title: title, kind: kind, query: query, preload: preload)
    }

    /// A page with its title as heading.
    package func page(
        title: String, kind: String = "work", status: HTTPResponse.Status = .ok,
        _ content: (inout HTML) throws -> Void
    ) async rethrows -> Response {
        try await handlers.page(call, title: title, kind: kind, status: status, content)
    }

    /// The page of a form.
    package func page(form: Form, draft: FormValues? = nil, errors: [FormError] = []) async
        -> Response
    {
        await handlers.page(call, form: form, draft: draft, errors: errors)
    }

    /// Shows a form on GET. On POST, validates it and passes the values to `submit`.
    package func answer(form: Form, submit: (FormValues) async throws -> Response) async throws
        -> Response
    {
        try await handlers.answer(call, form: form, submit: submit)
    }

    /// Writes the entries of a transaction bundle as the caller, once per form instance.
    @discardableResult
    package func save(_ entries: [JSONObject], _ values: FormValues, as reader: RecordReader? = nil)
        async throws -> [WriteOutcome]
    {
        try await handlers.save(entries, call, values, as: reader)
    }

    /// A FHIR Reference to the caller.
    package func author() async throws -> JSONObject { try await handlers.author(call) }

    /// The page on which the caller signs with their own key.
    package func signaturePage(_ request: SignatureRequest) async throws -> Response {
        try await handlers.signaturePage(call, request)
    }

    /// A person's name, if this node knows it.
    package func name(of person: Identifier, isOwn: Bool) async -> String? {
        await handlers.name(of: person, isOwn: isOwn)
    }
}

extension Endpoint {
    /// A page of the console.
    package static func page(
        _ pattern: String, name: String, permission: Permissions.Rule,
        traits: Traits = [.onRecords], summary: String, problems: [Int] = [404, 409, 410],
        handler: @escaping ContextHandler
    ) -> Endpoint {
        Endpoint(
            .get, pattern, name: name, permission: permission, traits: traits.union(.page),
            documentation: .page(summary, problems: problems), handler: handler)
    }

    /// The GET and POST routes of a form. The second is named `name` + "Submit".
    package static func form(
        _ pattern: String, name: String, permission: Permissions.Rule,
        traits: Traits = [.onRecords], summary: String, handler: @escaping ContextHandler
    ) -> [Endpoint] {
        form(pattern, name: name, permission: permission, traits: traits, summary: summary) {
            try await handler(RouteContext($0, $1))
        }
    }

    /// The route to which a form or a button is posted.
    package static func post(
        _ pattern: String, name: String, permission: Permissions.Rule,
        traits: Traits = [.onRecords], summary: String, handler: @escaping ContextHandler
    ) -> Endpoint {
        post(pattern, name: name, permission: permission, traits: traits, summary: summary) {
            try await handler(RouteContext($0, $1))
        }
    }
}
