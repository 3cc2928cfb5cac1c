package import CairnKit

/// `/receivers`: every outside system, and a privacy officer's decision about each.
struct ReceiverPages: RouteHandler {
    static let path = "/receivers"

    let context: RouteContext

    private var register: ReceiverRegister { services[ReceiverRegister.self] }

    func list() async throws -> Response {
        try requireNoQuery()
        let rows = try await register.all().map { ($0, try register.status(of: $0)) }
        var names: [Identifier: String] = [:]
        for person in Set(rows.compactMap(\.0.owner)) {
            names[person] = await handlers.name(of: person, isOwn: false)
        }
        let decides = try caller.holds(.privacyOfficer)
        return await page(title: "Receivers") { html in
            html.paragraph(
                "These systems outside the network get records, or news of them.", style: "lead")
            html.table([], columns: ["Receiver", "Gets", "Set up by", "Status"]) { html in
                for (receiver, standing) in rows.filter({ $1 == .waiting })
                    + rows.filter({ $1 != .waiting })
                {
                    html.element("tr") { html in
                        html.element("td") {
                            decides
                                ? $0.link(receiver.title, "\(Self.path)/\(receiver.id)")
                                : $0.text(receiver.title)
                        }
                        html.element("td", receiver.detail)
                        html.element("td", receiver.owner.map { names[$0] ?? "Person \($0)" } ?? "")
                        html.element("td", standing.words)
                    }
                }
            }
        }
    }

    func decide() async throws -> Response {
        try requireNoQuery()
        let receiver = try await register.receiver(call.argument(0))
        var options: [(ReceiverStatus, String)] = [
            (.active, "it gets what may be exported"), (.stopped, "it gets nothing"),
        ]
        if [.hl7, .dicom, .application].contains(receiver.kind), receiver.owner == nil {
            options.insert(
                (
                    .treatment,
                    "it gets records despite an objection to exports, and patients are told so"
                ), at: 1)
        }
        let field = Field(
            "status", "Status", .radio(options.map { ($0.rawValue, "\($0.words): \($1)") }),
            isRequired: true, initial: try register.status(of: receiver).rawValue)
        let form = Form(
            receiver.title, action: call.path, fields: [field], button: "Save", cancel: Self.path
        ) { $0.paragraph(receiver.detail, style: "lead") }
        return try await answer(form: form) { values in
            if let chosen = values["status"].flatMap(ReceiverStatus.init) {
                try register.set(receiver, to: chosen)
            }
            return .saved(next: Self.path)
        }
    }
}

extension ReceiversFeature: EndpointProvider, PageContributor {
    package static let endpoints: [Endpoint] =
        ReceiverRoutes.endpoints + [
            .page(
                ReceiverPages.path, name: "receivers",
                permission: .roles([.administrator, .privacyOfficer]),
                traits: [.onRecords, .actingOfficer],
                summary: "The systems outside the network that get records."
            ) { try await ReceiverPages($0).list() }
        ]
        + Endpoint.form(
            ReceiverPages.path + "/{id}", name: "decideReceiver",
            permission: .roles([.privacyOfficer]), traits: [.onRecords, .actingOfficer],
            summary: "Approves or stops a receiver, or marks it as part of treatment."
        ) { try await ReceiverPages($0).decide() }

    package static func prepare(_ handlers: Handlers) {
        let node = handlers.node
        node.services.add(
            ApplicationReceivers(
                authenticator: handlers.authenticator, people: node.people,
                register: node.services[ReceiverRegister.self]),
            as: (any ReceiverSource).self)
    }

    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        caller.holds(.privacyOfficer) || handlers.actsAsOfficer(caller)
            ? [PageLink("Receivers", ReceiverPages.path, .privacy)] : []
    }
}
