package import CairnKit

/// A person of this member, as an administrator sees them.
struct ListedPerson {
    let person: PeopleDirectory.Person
    let name: String
    let entry: Roster.Entry
    /// The key that they ask for, until the ledger has it or the request expires.
    let requested: PublicKey?

    var path: String { "/people/\(person.id)" }
    /// The roles that a suspension took away; empty while they have one.
    var formerRoles: [String] { person.roles.isEmpty ? entry.formerRoles ?? [] : [] }

    var status: String? {
        if requested != nil { return "asks for a key" }
        if person.roles.isEmpty { return person.entry.hadKeys ? "removed" : "suspended" }
        return person.keys.isEmpty ? "no key" : nil
    }

    var item: WorkItem {
        WorkItem(
            name, path: path, detail: words(person.roles), badge: status, isUrgent: requested != nil
        )
    }
}

/// Ledger names such as `privacy-officer`, as people write them.
func words(_ names: [String]) -> String {
    names.map { $0.replacing("-", with: " ") }.joined(separator: ", ")
}

/// The list of people and each person's page.
package struct PeopleHandler: RouteHandler {
    package let context: RouteContext

    package init(context: RouteContext) { self.context = context }

    var roster: Roster { services[Roster.self] }

    /// GET /people
    func peopleList() async throws -> Response {
        try requireNoQuery()
        var people: [ListedPerson] = []
        for person in try node.people.staff(and: Set(try roster.people()))
        where person.member == node.identity.member {
            let listed = try await listed(person)
            if !isPatient(person) || listed.requested != nil { people.append(listed) }
        }
        people.sort { ($0.name.lowercased(), $0.path) < ($1.name.lowercased(), $1.path) }
        return await page(title: "People") { html in
            html.buttonRow("Enrol a person", "/people/new", isPrimary: true)
            html.section(
                "Staff", id: "staff",
                listing: people.filter { !$0.person.roles.isEmpty }.map(\.item), empty: "")
            html.section(
                "Suspended or removed", id: "former",
                listing: people.filter(\.person.roles.isEmpty).map(\.item), empty: "Nobody.")
        }
    }

    /// GET /people/{id}
    func personPage() async throws -> Response {
        try requireNoQuery()
        let listed = try await listed()
        let person = listed.person
        let action = "\(listed.path)/change"
        let isSelf = person.id == call.caller?.person
        let grant = Form(
            "Grant a role", action: "\(listed.path)/grant", fields: [try roleField(for: person)],
            button: "Grant role")
        let recorded = await handlers.recordedName(of: person.id, isOwn: false)
        let isNamedHere = try recorded == nil || publishesNames
        return await page(title: listed.name) { html in
            html.element("p", [("class", "lead quiet")]) { html in
                html.text(listed.status.map { ConsolePage.sentence($0) + " " } ?? "")
                html.element("code", "\(person.id)")
            }
            html.section("Roles", id: "roles") { html in
                rows(&html, person.roles, empty: "No role, and so no access.") { html, role in
                    html.element("th", [("scope", "row")], words([role]))
                    html.element("td") {
                        $0.postButton("Revoke", action: action, values: ["revoke": role])
                    }
                }
                grant.write(&html)
            }
            html.section("Keys", id: "keys") { keys(&$0, listed) }
            guard !isSelf || isNamedHere else { return }
            html.section("Account", id: "account") { html in
                html.element("div", [("class", "buttons")]) { html in
                    if isNamedHere, !isPatient(person) {
                        html.linkButton("Change name", "\(listed.path)/name")
                    }
                    if !listed.formerRoles.isEmpty {
                        html.postButton("Reinstate", action: action, values: ["do": "reinstate"])
                    }
                    if !isSelf, !person.roles.isEmpty {
                        html.postButton("Suspend", action: action, values: ["do": "suspend"])
                    }
                    if !isSelf, !person.roles.isEmpty || !person.keys.isEmpty {
                        html.postButton("Remove", action: action, values: ["do": "remove"])
                    }
                }
            }
        }
    }

    private func keys(_ html: inout HTML, _ listed: ListedPerson) {
        let action = "\(listed.path)/change"
        let nowMs = clock()
        if let key = listed.requested {
            html.element("p", "They ask you to register a new key with the code \(key.id.code).")
            html.element("div", [("class", "buttons")]) { html in
                html.postButton(
                    "Register key", action: action, values: ["do": "register"], isPrimary: true)
                html.postButton("Dismiss", action: action, values: ["do": "dismiss"])
            }
        }
        let empty = "No key yet. To log in they need a passkey, a wallet or a work account."
        rows(&html, listed.person.keys, empty: empty) { html, key in
            html.element("th", [("scope", "row")]) { html in
                html.text(key.scheme == .webauthn ? "Passkey" : "Wallet")
                html.element("code", [("class", "hash")], key.id.code)
            }
            html.element(
                "td",
                key.fromMs > nowMs
                    ? "Valid from \(FHIRTime.minute(Int64(clamping: key.fromMs)))" : "In use")
            html.element("td") {
                $0.postButton("Revoke", action: action, values: ["revoke-key": "\(key.id)"])
            }
        }
        guard !listed.person.roles.isEmpty else { return }
        html.element("div", [("class", "buttons")]) { html in
            let isNew = listed.person.keys.isEmpty && !listed.person.entry.hadKeys
            // The access of patients and guardians is restored from the chart.
            if !isPatient(listed.person) {
                html.linkButton(
                    isNew ? "Invite" : "Restore access", "/accounts/\(listed.person.id)",
                    isPrimary: isNew)
                if isNew { return }
            }
            html.postButton(
                isNew ? "Invite" : "Add a key after a delay", action: action,
                values: ["do": "invite"])
        }
    }

    private func rows<Row>(
        _ html: inout HTML, _ rows: [Row], empty: String, _ cells: (inout HTML, Row) -> Void
    ) {
        guard !rows.isEmpty else { return html.paragraph(empty, style: "quiet") }
        html.element("table", [("class", "actions")]) { html in
            html.element("tbody") { html in
                for row in rows { html.element("tr") { cells(&$0, row) } }
            }
        }
        html.styleSheet("people.css")
    }

    /// The staff roles that somebody does not hold yet.
    func roleField(for person: PeopleDirectory.Person?) throws -> Field {
        let excluded = (person?.roles ?? []) + [Role.patient, .guardian].map(\.rawValue)
        let roles = try node.engine.state.parameters().roles.filter { !excluded.contains($0) }
        return Field("role", "Role", .select(roles.map { ($0, words([$0])) }), isRequired: true)
    }

    /// The person of this member whom the path names.
    func listed() async throws -> ListedPerson {
        guard let id = Identifier(hex: call.argument(0)), let person = try node.people.person(id),
            person.member == node.identity.member
        else {
            throw NodeError(
                .notFound, "this member has no person with this id",
                hint: "choose one from the list of people")
        }
        return try await listed(person)
    }

    func listed(_ person: PeopleDirectory.Person) async throws -> ListedPerson {
        let entry = try roster[person.id]
        let name = await name(of: person.id, isOwn: false) ?? entry.name
        let kind = isPatient(person) ? "Patient or guardian" : "Person"
        return ListedPerson(
            person: person, name: name ?? "\(kind) \(person.id.description.prefix(8))",
            entry: entry, requested: try requestedKey(in: entry))
    }

    /// How administrators know a person.
    package func title(of person: PeopleDirectory.Person) async throws -> String {
        try await listed(person).name
    }

    private func isPatient(_ person: PeopleDirectory.Person) -> Bool {
        !person.roles.isEmpty && person.knownRoles.isSubset(of: [.patient, .guardian])
    }
}
