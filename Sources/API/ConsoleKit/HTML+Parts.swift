import Localization

/// A line of a worklist.
package struct WorkItem: Sendable {
    let title: String
    let path: String?
    let detail: String
    let badge: String?
    let isUrgent: Bool

    /// - Parameter badge: a state in a word or two; emphasised if `isUrgent`.
    package init(
        _ title: String, path: String?, detail: String = "", badge: String? = nil,
        isUrgent: Bool = false
    ) {
        self.title = title
        self.path = path
        self.detail = detail
        self.badge = badge
        self.isUrgent = isUrgent
    }
}

/// Parts that many pages have.
extension HTML {
    /// Markup for a script to insert into a page.
    package static func fragment(_ content: (inout HTML) -> Void) -> String {
        var html = HTML(capacityBytes: 1_024)
        content(&html)
        return String(decoding: html.bytes, as: UTF8.self)
    }

    /// Loads a script from `/assets`. A browser runs it once, however often a page names it.
    package mutating func script(_ name: String) {
        element("script", [("type", "module"), ("src", "/assets/\(name)")], "")
    }

    /// Loads a style sheet from `/assets`.
    package mutating func styleSheet(_ name: String) {
        void("link", [("rel", "stylesheet"), ("href", "/assets/\(name)")])
    }

    /// A moment, which the page's script shows in the reader's time zone.
    package mutating func time(ms: Int64) {
        element("time", [("data-ms", "\(ms)")], Local.minute(ms))
    }

    /// A link that looks like a button.
    package mutating func linkButton(_ label: String, _ path: String, isPrimary: Bool = false) {
        element("a", [("class", isPrimary ? "button first" : "button"), ("href", path)], label)
    }

    /// A titled part of a page.
    package mutating func section(_ title: String, id: String, _ content: (inout HTML) -> Void) {
        element("section", [("class", "part"), ("id", id)]) { html in
            html.element("h2", title)
            content(&html)
        }
    }

    /// A paragraph of a style, such as `quiet` or `lead`.
    package mutating func paragraph(_ text: String, style: String) {
        element("p", [("class", style)], text)
    }

    /// A list of names with their values. Those without a value are left out.
    package mutating func facts(_ facts: [(String, String?)], style: String = "facts") {
        element("dl", [("class", style)]) { html in
            for case (let name, let value?) in facts where !value.isEmpty {
                html.element("dt", name)
                html.element("dd", value)
            }
        }
    }

    /// A list of things to do.
    ///
    /// - Parameter empty: says what would appear here.
    package mutating func worklist(_ items: [WorkItem], empty: String) {
        guard !items.isEmpty else { return element("p", [("class", "quiet")], empty) }
        element("ul", [("class", "work")]) { html in
            for item in items {
                let link: [Attribute] = if let path = item.path { [("href", path)] } else { [] }
                html.element("li") { html in
                    html.element("a", link) { html in
                        html.element("strong", item.title)
                        html.element("span", [("class", "quiet")], item.detail)
                        if let badge = item.badge { html.status(badge, isUrgent: item.isUrgent) }
                    }
                }
            }
        }
    }
}
