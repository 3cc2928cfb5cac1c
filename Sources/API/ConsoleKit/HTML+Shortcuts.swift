/// Common combinations of elements.
extension HTML {
    /// A section that is one worklist.
    ///
    /// - Parameter empty: shown if there are no items. Without it, the section is then left out.
    package mutating func section(
        _ title: String, id: String, listing items: [WorkItem], empty: String? = nil
    ) {
        guard !items.isEmpty || empty != nil else { return }
        section(title, id: id) { $0.worklist(items, empty: empty ?? "") }
    }

    /// A link with text.
    package mutating func link(_ label: String, _ path: String) {
        element("a", [("href", path)], label)
    }

    /// A row with a single link that looks like a button.
    package mutating func buttonRow(_ label: String, _ path: String, isPrimary: Bool = false) {
        element("p", [("class", "buttons")]) { $0.linkButton(label, path, isPrimary: isPrimary) }
    }

    /// An input inside its label.
    package mutating func input(_ label: String, _ attributes: [Attribute]) {
        element("label") { html in
            html.text(label)
            html.void("input", attributes)
        }
    }

    /// A table with column headings. `body` writes its rows.
    package mutating func table(
        _ attributes: [Attribute], columns: [String], _ body: (inout HTML) -> Void
    ) {
        element("table", attributes) { html in
            html.element("thead") { html in
                html.element("tr") {
                    for name in columns { $0.element("th", [("scope", "col")], name) }
                }
            }
            html.element("tbody", [], body)
        }
    }
}
