import HTTPKit
import HTTPTypes
import Hummingbird
import Localization
import NodeSupport

extension RouteContext {
    /// Has a route's handler answer a posted form, and turns a `FormConflict` into a page (409).
    ///
    /// - Parameter hasPage: whether the handler also answers GET, with the form.
    func answerPosted(by handler: Endpoint.Handler, hasPage: Bool) async throws -> Response {
        guard let request = FormRequest.current else { return try await handler(self) }
        do {
            // Before the handler, which may refuse a changed record without saying why.
            if FormValues.isText(call) { _ = try await FormValues(call) }
            try await requirePageSeen()
            return try await handler(self)
        } catch let conflict as FormConflict {
            request.beginReturning(conflict)
            var again: Response?
            var refusal: String?
            do {
                if hasPage { again = try await handler(asGet) }
            } catch let error as NodeError {
                if error.code == .conflict {
                    refusal = ConsolePage.sentence(translated(localized(key: error.message)))
                }
            }
            if request.endReturning(), var response = again {
                response.status = .conflict
                return response
            }
            return await conflictPage(conflict, refusal: refusal, repeating: request.values)
        }
    }

    private var asGet: RouteContext {
        var head = call.head
        head.method = .get
        return RouteContext(
            handlers,
            Call(
                endpoint: call.endpoint, arguments: call.arguments, head: head, path: call.path,
                query: call.query, caller: call.caller, session: call.session, body: call.body,
                accessContext: call.accessContext, address: call.address))
    }

    /// For a button, and for a form that has no page of its own or no longer applies. `forms.js`
    /// moves the notice and the new token into such a form, so that its typing stays.
    private func conflictPage(
        _ conflict: FormConflict, refusal: String?, repeating posted: FormValues?
    ) async -> Response {
        let action = call.path + (call.query.map { "?\($0)" } ?? "")
        let values = posted ?? FormValues([:])
        return await page(title: localized("Not saved"), kind: "conflict", status: .conflict) {
            html in
            conflict.write(&html, refusal: refusal)
            html.element("div", [("class", "buttons")]) { html in
                html.postButton(
                    localized("Submit again"), action: action, repeating: values, keepsKey: true)
                html.element("a", [("href", "")], localized("Cancel"))
            }
        }
    }
}
