import LedgerCore
import Localization

/// A form of the console. `forms.js` submits it with the session's CSRF token.
package struct Form {
    package var title: String
    /// The path to which it is posted.
    package var action: String
    package var fields: [Field]
    package var button: String
    /// Where localized("Cancel") leads; `nil` for no such link.
    package var cancel: String?
    /// What stands between the title and the fields, such as the patient's name.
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

    /// The same with a layout of the caller's, which is given the function that writes a field.
    package func write(
        _ html: inout HTML, draft: FormValues?, errors: [FormError],
        layout: (inout HTML, @escaping (Field, inout HTML) -> Void) -> Void
    ) {
        let values = draft ?? FormValues(initial: fields)
        html.form(action, style: "form", key: draft?[FormValues.keyName]) { html in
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
    /// A form of a single button, with values that it passes on.
    package mutating func postButton(
        _ label: String, action: String, values: KeyValuePairs<String, String> = [:],
        isPrimary: Bool = false
    ) {
        form(action, style: "inline", key: nil) { html in
            for (name, value) in values { html.hidden(name, value) }
            html.element("button", [("class", isPrimary ? "first" : "plain")], label)
        }
    }

    mutating func hidden(_ name: String, _ value: String) {
        void("input", [("type", "hidden"), ("name", name), ("value", value)])
    }

    fileprivate mutating func form(
        _ action: String, style: String, key: String?, _ content: (inout HTML) -> Void
    ) {
        var random = SystemRandomNumberGenerator()
        let attributes: [Attribute] = [
            ("class", style), ("method", "post"), ("action", action), ("data-form", ""),
            ("novalidate", ""), ("autocomplete", "off"),
        ]
        element("form", attributes) { html in
            html.hidden(FormValues.keyName, key ?? "\(Identifier(using: &random))")
            content(&html)
        }
        script("forms.js")
    }
}
