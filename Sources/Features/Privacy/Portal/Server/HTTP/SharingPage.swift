import CairnKit
import Consent
import Directory
import FoundationEssentials

/// The records of one account at one member, and the rules about them.
private struct Holding {
    let member: Identifier
    let name: String
    /// `nil` at the home member.
    let connection: Connection?
    let signing: [HTML.Attribute]
    let rules: [PortalCall.Rule]?
    let problem: String?
    /// Nobody can sign at a member that has left the network.
    var hasLeft = false
}

/// GET /patients/{id}/sharing: a patient's consents and objections at all members.
extension PortalHandler {
    func sharingPage() async throws -> Response {
        try requireNoQuery()
        let account = try Account(context)
        let holdings = try await holdings(account)
        let passes = try await node.access.foreignConsents(of: account.row, for: reader)
        let members = try node.peers.members().filter { $0.until == nil }
        let people = try await node.access.careDirectory.choices()
        let audiences =
            members.map { ("member:\($0.id)", localized("All staff at \($0.name)")) }
            + people.map { person in
                let value = person.value + (person.place == nil ? ":\(node.identity.member)" : "")
                return (value, "\(person.name), \(person.place ?? holdings[0].name)")
            }
        // A connected member stays in the list, since it may have restored the person's access.
        let others = try members.filter {
            try $0.id != node.identity.member
                && records.state.overlay.kind(of: $0.id)?.hasPatients != false
        }
        let stamping = try Stamping(try handlers.ledgerPerson(call), node)
        let systems = try await ConsentWords.treatmentSystems(node)
        let title = try await title(localized("Sharing"), of: account)
        return await page(title: title) { html in
            html.paragraph(
                ConsentWords.whileOffline(node)
                    ?? localized(
                        """
                        Changes take effect immediately. If you block access, the only exceptions \
                        are emergencies, legal duties, and orders with their results.
                        """
                    ), style: "lead")
            if let systems { html.element("p", systems) }
            html.signingTools(stamping)
            if !passes.isEmpty {
                html.section(localized("Travel"), id: "travel") { html in
                    html.element("ul", [("class", "lines")]) { html in
                        for pass in passes { pass.write(&html, withButton: true) }
                    }
                }
            }
            for holding in holdings { holding.write(&html, audiences) }
            html.paragraph(ConsentWords.end, style: "quiet footnote")
            guard !others.isEmpty else { return }
            Self.writeConnecting(
                account, home: holdings[0].name, others.map { ("\($0.id)", $0.name) }, &html)
        }
    }

    private static func writeConnecting(
        _ account: Account, home: String, _ providers: [(String, String)], _ html: inout HTML
    ) {
        html.section(localized("Connect another provider"), id: "connect") { html in
            html.element(
                "p",
                localized(
                    """
                    Its records, rules and access log then appear in this account. \
                    \(home) keeps a copy of the records; connecting does not give \
                    its staff access.
                    """
                ))
            html.element(
                "form", [("class", "stack"), ("data-connect", account.row.fhirID)]
            ) { html in
                html.select(
                    localized("Provider"), "member", providers)
                html.input(
                    localized("Code or link of its invitation"),
                    [("name", "invitation"), ("autocomplete", "off"), ("dir", "ltr")])
                html.paragraph(
                    localized(
                        """
                        The provider's front desk gives you an invitation. You need none to \
                        connect again, or for a child whom they have added to your account.
                        """), style: "quiet")
                html.element("button", [("class", "first")], localized("Sign and connect"))
            }
            html.element("div", [("id", "wait"), ("hidden", "")]) { html in
                html.element("p", localized("Tell the staff this code, in person or by phone."))
                html.element("p", [("id", "code"), ("dir", "ltr")], "")
                html.paragraph(
                    localized(
                        """
                        The records appear once they have entered it. You can close this page. \
                        To see the code again, enter the invitation again.
                        """), style: "quiet")
            }
        }
    }

    /// The home member's first.
    private func holdings(_ account: Account) async throws -> [Holding] {
        var (own, problem): ([PortalCall.Rule]?, String?)
        do {
            own = try await accounts.rules(of: account, try reader)
        } catch let error as NodeError where error.code == .forbidden {
            problem = ConsolePage.sentence(error.message)
        }
        let home = node.identity.member
        let remote: [(connection: Connection, answer: [PortalCall.Rule]?, problem: String?)] =
            await accounts.ask(try accounts.connections(of: account), .rules)
        return try [
            Holding(
                member: home, name: accounts.memberName(home), connection: nil,
                signing: signing(account, nil), rules: own, problem: problem)
        ]
            + remote.map { connection, rules, problem in
                Holding(
                    member: connection.member, name: connection.memberName, connection: connection,
                    signing: try signing(account, connection), rules: rules, problem: problem,
                    hasLeft: try records.state.departedName(of: connection.member) != nil)
            }
    }

    /// Tells `sharing.js` whose rule an element changes, and as whom to sign.
    func signing(_ account: Account, _ connection: Connection?) throws -> [HTML.Attribute] {
        let patient: HTML.Attribute = ("data-patient", account.row.fhirID)
        guard let connection else { return [patient] }
        let signer = try JSONEncoder().encode(Signer(connection.person, node))
        return [
            patient, ("data-connection", "\(connection.id)"),
            ("data-signer", String(decoding: signer, as: UTF8.self)),
        ]
    }
}

extension Holding {
    fileprivate func write(_ html: inout HTML, _ audiences: [(String, String)]) {
        html.element("section", [("class", "part"), ("data-member", "\(member)")] + signing) {
            html in
            html.element("h2", localized("Records at \(name)"))
            writeRules(&html, audiences)
            guard let connection else { return }
            guard !hasLeft else {
                return html.element(
                    "p", localized("To have its records removed from this account, ask the staff."))
            }
            html.confirmation(
                localized("Disconnect \(name)"),
                localized(
                    """
                    You may see all the records at \(name) in this account. Withdraw this \
                    consent? The records then leave this account, and your rules there stay in \
                    force.
                    """
                ),
                button: localized("Sign and disconnect"), ("data-disconnect", "\(connection.id)"))
        }
    }

    private func writeRules(_ html: inout HTML, _ audiences: [(String, String)]) {
        guard let rules else {
            return html.paragraph(
                (problem ?? "") + " " + localized("Its rules are not shown."), style: "alert")
        }
        if rules.isEmpty {
            html.paragraph(
                localized("You have no rules here, so the usual access rules of \(name) apply."),
                style: "quiet")
        } else {
            html.element("ul", [("class", "lines")]) { html in
                for rule in rules { html.rule(rule) }
            }
        }
        html.element("details") { html in
            html.element("summary", localized("Add a rule"))
            form(&html, audiences)
        }
    }

    private func form(_ html: inout HTML, _ audiences: [(String, String)]) {
        html.element("form", [("class", "stack"), ("data-rule", "")]) { html in
            html.select(
                localized("I"), "type",
                [("permit", localized("allow")), ("deny", localized("block", context: "verb"))])
            html.select(localized("access to these records for"), "audience", audiences)
            html.input(localized("until (optional)"), [("name", "until"), ("type", "date")])
            html.sensitiveOption()
            html.element("button", [("class", "first")], localized("Sign and save"))
        }
    }
}

extension HTML {
    fileprivate mutating func rule(_ rule: PortalCall.Rule) {
        element("li") { html in
            html.element("span", rule.translations[Language.current.rawValue] ?? rule.sentence)
            html.confirmation(
                localized("Withdraw"),
                localized("Withdraw the rule above? It stops applying immediately."),
                button: localized("Sign and withdraw"), ("data-end", rule.id))
        }
    }

    /// An action that opens a question; only the button below that signs.
    fileprivate mutating func confirmation(
        _ action: String, _ question: String, button: String, _ target: HTML.Attribute
    ) {
        element("details") { html in
            html.element("summary", action)
            html.element("p", question)
            html.element("button", [("type", "button"), ("class", "first"), target], button)
        }
    }

    mutating func sensitiveOption() {
        element("label", [("class", "option")]) { html in
            html.void("input", [("name", "sensitive"), ("type", "checkbox")])
            html.text(
                localized(
                    "Also allow notes, files and sensitive records, such as mental health or HIV"))
        }
    }

    /// The status line and the script.
    mutating func signingTools(_ stamping: Stamping) {
        styleSheet("portal.css")
        element("div", [("id", "signing")]) { html in
            html.element("p", [("role", "status"), ("id", "state")], "")
        }
        stamping.write(&self)
        script("sharing.js")
    }
}
