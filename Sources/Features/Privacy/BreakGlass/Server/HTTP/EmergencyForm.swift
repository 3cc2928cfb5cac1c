import CairnKit

/// The break-glass form. It appears below a patient search, and on the page of a patient whom the
/// caller cannot see.
struct EmergencyForm {
    /// The prefilled patient identifier, if known: the search text, or the page's `Patient/id`.
    private let words: String
    /// The label of the identifier field.
    private let label: String
    /// The members that can be asked alone, this one among them.
    private let members: [(id: Identifier, name: String)]
    private let stamping: Stamping
    /// Whether staff have single sign-on accounts, with which they can confirm in place of a key.
    private let hasAccounts: Bool

    /// The most common reason comes first. The codes are recorded on the ledger.
    private static var reasons: [(String, String)] {
        [
            ("life-threatening", localized("Life is in danger")),
            ("unconscious", localized("The patient cannot be asked")),
            ("other", localized("Something else")),
        ]
    }

    /// `nil` for people who may not break the glass.
    init?(
        _ caller: Caller?, _ node: CairnNode, hasAccounts: Bool, words: String,
        label: String = localized("Identifier, as on a card or wristband")
    ) throws {
        guard let caller, let person = try node.people.person(caller.person),
            Permissions.mayBreakGlass(caller, home: node.identity.member)
        else { return nil }
        self.words = words
        self.label = label
        self.hasAccounts = hasAccounts
        stamping = try Stamping(person, node)
        let isProvider = try node.access.emergencies.isCareProvider
        members = try node.peers.members().filter { isProvider && $0.until == nil }
            .map { ($0.id, $0.name) }
    }

    /// - Parameter isOpen: whether the form starts expanded, to save a step if no patient was
    ///   found.
    func write(_ html: inout HTML, isOpen: Bool) {
        var attributes: [HTML.Attribute] = [("id", "emergency")]
        if isOpen { attributes.append(("open", "")) }
        html.element("details", attributes) { html in
            html.element("summary", localized("Emergency"))
            // Without its script the form sends nothing, so the identifier never appears in a URL.
            html.element("form", [("class", "stack"), ("method", "dialog")]) { html in
                html.input(
                    label,
                    [
                        ("name", "identifier"), ("value", words), ("required", ""),
                        ("autocomplete", "off"),
                    ])
                html.input(localized("Name"), [("name", "name"), ("autocomplete", "off")])
                html.input(localized("Date of birth"), [("name", "birthdate"), ("type", "date")])
                html.paragraph(
                    localized("With a number, give the name, the date of birth or both."),
                    style: "quiet")
                html.select(localized("Why"), "reason", EmergencyForm.reasons)
                if members.count > 1 {
                    html.select(
                        localized("Whose records"), "custodian",
                        [("", localized("All care providers"))]
                            + members.map { ("\($0.id)", $0.name) })
                }
                html.element(
                    "p",
                    localized(
                        """
                        You get access for one day. The access is recorded on the ledger and \
                        reviewed by another person.
                        """
                    )
                )
                let hasKey = !stamping.passkeys.isEmpty || !stamping.keys.isEmpty
                if !hasKey, !hasAccounts {
                    html.element("p") { html in
                        html.localizedText(
                            """
                            Your device confirms your identity. It has no key yet: create one \
                            before you need it, under <a>Your keys</a>.
                            """,
                            links: "/keys")
                    }
                }
                if hasKey || !hasAccounts {
                    html.element("button", [("class", "first")], localized("Open the records"))
                }
                if hasAccounts {
                    html.element(
                        "button", [("class", hasKey ? "plain" : "first"), ("value", "account")],
                        localized("Open the records with your work account"))
                }
                html.element("p", [("role", "status")], "")
            }
        }
        stamping.write(&html)
        html.script("glass.js")
    }
}
