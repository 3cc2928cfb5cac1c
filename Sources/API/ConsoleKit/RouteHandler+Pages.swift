package import AccessPolicy
package import FHIR
import FHIRAPI
package import HTTPKit
import HTTPTypes
package import Hummingbird
import Identity
package import LedgerCore
import Localization
import NodeSupport
package import RecordStore

extension RouteHandler {
    /// Shows a form on GET. On POST, validates it and passes the values to `submit`.
    ///
    /// Invalid values, and a `FormError` from `submit`, bring the form back with what was typed
    /// (422). After any other error the page stays as it is and shows the message.
    ///
    /// - Parameter submit: answers with `Response.saved`, or with a page to show instead.
    package func answer(
        form: Form, submit: (FormValues) async throws -> Response
    ) async throws -> Response {
        guard call.head.method == .post else { return await page(form: form) }
        let takesFile = form.fields.contains { if case .file = $0.kind { true } else { false } }
        let values = try await FormValues(call, takesFile: takesFile).withASCIIDigits(
            in: form.fields)
        try await requirePageSeen(fields: form.fields)
        let errors = values.errors(in: form.fields)
        guard errors.isEmpty else {
            return await page(form: form, draft: values, errors: errors)
        }
        do {
            return try await submit(values)
        } catch let error as FormError {
            return await page(form: form, draft: values, errors: [error])
        }
    }

    /// The page of a form.
    package func page(
        form: Form, draft: FormValues? = nil, errors: [FormError] = []
    ) async -> Response {
        let status: HTTPResponse.Status = errors.isEmpty ? .ok : .unprocessableContent
        return await page(title: form.title, kind: "form", status: status) { html in
            form.introduction?(&html)
            form.write(&html, draft: draft, errors: errors)
        }
    }

    /// Writes the entries of a transaction bundle as the caller, once per form instance, and only
    /// over versions that the form's user has seen.
    ///
    /// - Parameters:
    ///   - values: empty for a write that follows the form's own, and must not send it back.
    ///   - reader: the caller's, if it is not the usual one.
    @discardableResult
    package func save(
        _ entries: [JSONObject], _ values: FormValues, as reader: RecordReader? = nil
    ) async throws -> [WriteOutcome] {
        if !values.values.isEmpty { try await requireSeen(entries: entries, values, as: reader) }
        let bundle = JSONObject.transaction(entries)
        do {
            let request = WriteRequest(
                caller: try caller, idempotencyKey: values.idempotencyKey, base: call.serverBase,
                reader: try reader ?? self.reader)
            let written = try await BundleProcessor(records, request).process(bundle.bytes).written
            let changed = written.filter { $0.effect != .unchanged }
            FormRequest.current?.add(versions: changed.compactMap(\.row))
            return written
        } catch let error as NodeError where error.code == .preconditionFailed {
            // Somebody wrote after the check above.
            try await requireSeen(entries: entries, values, as: reader)
            throw error
        } catch let error as NodeError
            where error.code == .unprocessable && error.message.contains("Idempotency-Key")
        {
            throw NodeError(
                .conflict, translatable("this form was already saved"),
                hint: translatable("check the record, and open a new form to add another entry"))
        }
    }

    /// A FHIR Reference to the caller: their Practitioner if they have one, and their ledger id.
    package func author() async throws -> JSONObject {
        let person = try caller.person
        return JSONObject([
            "reference": try await records.introduction("Practitioner", of: person)?.row.reference,
            "identifier": JSONObject.identifier(Records.personSystem, "\(person)"),
            "display": await name(of: person, isOwn: false),
        ])
    }

    /// A person's name, if this node knows it.
    package func name(of person: Identifier, isOwn: Bool) async -> String? {
        await handlers.name(of: person, isOwn: isOwn)
    }
}

extension Response {
    /// Tells a form's script where to go. It would follow a redirect itself, and so read the next
    /// page twice.
    package static func saved(next path: String) -> Response {
        guarded(empty(.noContent, headers: [.location: path]))
    }
}

extension Endpoint {
    /// A page of the console.
    package static func page(
        _ pattern: String, name: String, permission: Permissions.Rule,
        traits: Traits = [.onRecords], summary: String, problems: [Int] = [404, 409, 410],
        handler: @escaping Handler
    ) -> Endpoint {
        Endpoint(
            .get, pattern, name: name, permission: permission, traits: traits.union(.page),
            documentation: .page(summary, problems: problems), handler: handler)
    }

    /// The GET and POST routes of a form. The second is named `name` + "Submit".
    package static func form(
        _ pattern: String, name: String, permission: Permissions.Rule,
        traits: Traits = [.onRecords], summary: String, handler: @escaping Handler
    ) -> [Endpoint] {
        [
            Endpoint(
                .get, pattern, name: name, permission: permission, traits: traits.union(.page),
                documentation: .page(summary, problems: [404, 409, 410, 422]), handler: handler),
            post(
                pattern, name: name + "Submit", permission: permission, traits: traits,
                summary: summary, hasPage: true, handler: handler),
        ]
    }

    /// The route to which a form or a button is posted.
    ///
    /// - Parameter hasPage: whether the handler also answers GET, with the form.
    package static func post(
        _ pattern: String, name: String, permission: Permissions.Rule,
        traits: Traits = [.onRecords], summary: String, hasPage: Bool = false,
        handler: @escaping Handler
    ) -> Endpoint {
        Endpoint(
            .post, pattern, name: name, permission: permission, traits: traits.union(.page),
            documentation: APIOperation(
                summary: summary, body: [(FormValues.mediaType, APISchema.any)],
                bodyIsRequired: false,
                answers: [(200, [("text/html", APISchema.string)]), (204, [])],
                problems: [404, 409, 410, 412, 413, 415, 422, 503], form: .page),
            handler: { try await $0.answerPosted(by: handler, hasPage: hasPage) })
    }
}
