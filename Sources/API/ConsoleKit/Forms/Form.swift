import LedgerCore
import Localization

/// A console form: its title, its ``Field``s and the path to which it is posted.
///
/// Register the GET and POST routes with `Endpoint.form`, and answer both from one method of a
/// `RouteHandler`:
///
/// ```swift
/// let form = Form(
///     "Rename the ward", action: "/ward/name",
///     fields: [Field("name", "New name", isRequired: true)], cancel: "/ward")
/// return try await answer(form: form) { values in
///     guard let name = values["name"], !takenNames.contains(name) else {
///         throw FormError("name", "Another ward has this name.")
///     }
///     try await wards.rename(to: name)
///     return .saved(next: "/ward")
/// }
/// ```
///
/// The closure runs only for a POST whose values are valid for their fields. Invalid values, or a
/// `FormError`, show the form again with what was typed. In the browser, `forms.js` submits the
/// form with the session's CSRF token.
///
/// A form applies only to what its page showed. If that has changed, it comes back with the
/// difference and the typing: see `requireSeen`.
package struct Form {
    package var title: String
    /// The path to which it is posted.
    package var action: String
    package var fields: [Field]
    package var button: String
    /// The target of the Cancel link; `nil` for no link.
    package var cancel: String?
    /// Content between the title and the fields, such as the patient's name.
    package var introduction: PageSection?

    package init(
        _ title: String, action: String, fields: [Field], button: String = translatable("Save"),
        cancel: String? = nil, introduction: PageSection? = nil
    ) {
        self.title = title
        self.action = action
        self.fields = fields
        self.button = button
        self.cancel = cancel
        self.introduction = introduction
    }

    /// Writes the form without its title: empty, or with a draft and its errors.
    package func write(_ html: inout HTML, draft: FormValues? = nil, errors: [FormError] = []) {
        write(&html, draft: draft, errors: errors) { html, write in
            for field in fields { write(field, &html) }
        }
    }

    /// Writes the form with a custom layout. `layout` is given a function that writes one field.
    package func write(
        _ html: inout HTML, draft: FormValues?, errors: [FormError],
        layout: (inout HTML, @escaping (Field, inout HTML) -> Void) -> Void
    ) {
        let present = draft ?? FormValues(initial: fields)
        let returned = FormRequest.current?.returned(self, showing: present)
        let values = returned?.values ?? present
        let key = values[FormValues.keyName]
        html.form(action, style: "form", key: key, fields: fields, hasDraft: draft != nil) { html in
            returned?.conflict.write(&html)
            if !errors.isEmpty { summary(&html, errors) }
            layout(&html) { field, html in
                field.write(&html, values, error: errors.first { $0.field == field.name }?.message)
            }
            html.element("p", [("class", "buttons")]) { html in
                html.element("button", [("class", "first")], localized(key: button))
                if let cancel { html.element("a", [("href", cancel)], localized("Cancel")) }
            }
        }
    }

    private func summary(_ html: inout HTML, _ errors: [FormError]) {
        html.element("div", [("class", "alert"), ("role", "alert"), ("tabindex", "-1")]) { html in
            html.element("strong", localized("Not saved"))
            for error in errors {
                let label = fields.first { $0.name == error.field }?.label ?? ""
                let lead =
                    label.isEmpty ? "" : Local.isolated(label) + (label.hasSuffix("?") ? " " : ": ")
                html.element("p", lead + error.message)
            }
        }
    }
}

extension HTML {
    /// A button that posts `values` as hidden fields.
    package mutating func postButton(
        _ label: String, action: String, values: KeyValuePairs<String, String> = [:],
        isPrimary: Bool = false
    ) {
        form(action, style: "inline", key: nil) { html in
            for (name, value) in values { html.hidden(name, value) }
            html.element("button", [("class", isPrimary ? "first" : "plain")], label)
        }
    }

    /// A button that posts again what a form has posted.
    ///
    /// - Parameter keepsKey: whether it is the same form instance, which is saved only once.
    mutating func postButton(
        _ label: String, action: String, repeating posted: FormValues, keepsKey: Bool = false
    ) {
        form(action, style: "inline", key: keepsKey ? posted[FormValues.keyName] : nil) { html in
            for name in posted.values.keys.sorted() where name != FormValues.keyName {
                for value in posted.list(name) { html.hidden(name, value) }
            }
            html.element("button", [("class", "plain")], label)
        }
    }

    mutating func hidden(_ name: String, _ value: String) {
        void("input", [("type", "hidden"), ("name", name), ("value", value)])
    }

    fileprivate mutating func form(
        _ action: String, style: String, key: String?, fields: [Field] = [], hasDraft: Bool = false,
        _ content: (inout HTML) -> Void
    ) {
        let seen = FormRequest.current?.token(for: action, fields: fields, hasDraft: hasDraft)
        var random = SystemRandomNumberGenerator()
        let attributes: [Attribute] = [
            ("class", style), ("method", "post"), ("action", action), ("data-form", ""),
            ("novalidate", ""), ("autocomplete", "off"),
        ]
        element("form", attributes) { html in
            html.hidden(FormValues.keyName, key ?? "\(Identifier(using: &random))")
            html.hidden(Seen.fieldName, seen ?? "")
            content(&html)
        }
        script("forms.js")
    }
}
