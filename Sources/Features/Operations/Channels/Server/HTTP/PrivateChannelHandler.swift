import CairnKit
import ChannelsContract

/// Lists private channels, and prepares an administrator's agreements for signing.
struct PrivateChannelHandler: RouteHandler {
    let context: RouteContext

    /// GET /api/v1/ledgers
    func list() throws -> PrivateChannelList {
        try requireNoQuery()
        var list = try PrivateChannelList(
            node.engine.state, member: node.identity.member, nowMs: clock())
        let statuses = node.ledgers.statuses
        for (index, channel) in list.channels.enumerated() {
            list.channels[index].problem = statuses.first { $0.name == channel.name }?.problem
        }
        return list
    }

    /// GET /ledgers
    func listPage() async throws -> Response {
        let list = try list()
        let decides = try caller.holds(.administrator)
        return await page(title: "Private channels") { html in
            html.paragraph(
                list.channels.isEmpty
                    ? "You have no private channels. A private channel is a ledger for trade that "
                        + "only its members store and see."
                    : "Only a channel's members store and see its transactions.", style: "quiet")
            for channel in list.channels {
                html.section(channel.name, id: "channel-\(channel.name)") { html in
                    describe(channel, list, &html)
                    guard decides else { return }
                    html.element("div", [("class", "buttons")]) { buttons(channel, list, &$0) }
                }
            }
            if decides { html.element("p") { $0.linkButton("Propose a channel", "/new-ledger") } }
        }
    }

    private func describe(_ channel: PrivateChannel, _ list: PrivateChannelList, _ html: inout HTML)
    {
        html.element("p", "Status: \(channel.status). Members: \(list.names(channel.members)).")
        if let problem = channel.problem { html.paragraph("Stuck: \(problem).", style: "alert") }
        if let height = channel.anchoredHeight, let ms = channel.anchoredMs {
            html.paragraph(
                "Block \(height) was anchored on main at \(FHIRTime.minute(Int64(clamping: ms))).",
                style: "quiet")
        }
        for change in channel.pending { html.element("p", "Pending: \(list.words(change)).") }
    }

    private func buttons(_ channel: PrivateChannel, _ list: PrivateChannelList, _ html: inout HTML)
    {
        func offer(_ label: String, _ action: PrivateChannel.Action, _ member: Identifier? = nil) {
            let change = channel.pending.first { $0.action == action && $0.member == member }
            guard change?.awaits.contains(list.member) ?? channel.members.contains(list.member)
            else { return }
            html.postButton(
                label, action: "/ledgers/\(channel.name)",
                values: ["change": action.rawValue, "member": member?.description ?? ""],
                isPrimary: change != nil)
        }
        switch channel.status {
        case .proposed:
            offer("Agree", .create)
            offer("Decline", .close)
        case .open:
            for other in list.members where !channel.members.contains(other.id) {
                offer(other.id == list.member ? "Join" : "Add \(other.name)", .addMember, other.id)
            }
            offer("Close", .close)
        case .closed: break
        }
    }

    /// POST /ledgers/{id}
    func agree() async throws -> Response {
        let list = try list()
        let values = try await FormValues(call)
        let name = call.argument(0)
        let action = values["change"].flatMap(PrivateChannel.Action.init(rawValue:))
        switch (list[name], action, values["member"].flatMap(Identifier.init(hex:))) {
        case (let channel?, .create, _) where channel.status == .proposed:
            return try await create(name, channel.members, channel.challengeMs, list)
        case (let channel?, .close, _) where channel.status == .proposed:
            return try await sign(
                "Decline the private channel \(name).", "This ends the proposal for all members.",
                ChannelCommand.close(name))
        case (let channel?, .close, _) where channel.status == .open:
            return try await sign(
                "Close the private channel \(name).",
                "Once all members have signed, it is read-only for good. Move packs to main first.",
                ChannelCommand.close(name))
        case (let channel?, .addMember, let member?) where channel.status == .open:
            return try await sign(
                "Add \(list.names([member])) to the private channel \(name).",
                "Once it and all members have signed, it receives the channel's whole history.",
                ChannelCommand.add(name, member: member))
        default:
            throw NodeError(
                .conflict, "this change to the channel is not possible now", hint: "reload the page"
            )
        }
    }

    /// GET and POST /new-ledger
    func propose() async throws -> Response {
        let list = try list()
        let others = list.members.filter { $0.id != list.member }.map { ("\($0.id)", $0.name) }
        let fields =
            [Field("name", "Name", isRequired: true, hint: "The whole network sees the name.")]
            + (others.isEmpty ? [] : [Field("members", "Other members", .checkboxes(others))])
        let form = Form(
            "Propose a private channel", action: call.path, fields: fields, button: "Continue",
            cancel: "/ledgers")
        return try await answer(form: form) { values in
            let name = values["name"] ?? ""
            guard LedgerCore.Name.isValid(name) else {
                throw FormError("name", "Use up to 64 lower-case letters, digits and hyphens.")
            }
            guard ChannelRules.isName(name),
                try node.engine.state.overlay.channel(name)?.isFounded != true
            else { throw FormError("name", "This name is taken.") }
            let members = [list.member] + values.list("members").compactMap(Identifier.init(hex:))
            return try await create(name, members, ChannelCommand.challengeMsDefault, list)
        }
    }

    private func create(
        _ name: String, _ members: [Identifier], _ challengeMs: UInt64, _ list: PrivateChannelList
    ) async throws -> Response {
        try await sign(
            "Create the private channel \(name) for \(list.names(members)).",
            "It opens once all members have signed. An exit from it can be challenged for "
                + "\(PrivateChannel.period(challengeMs)).",
            ChannelCommand.create(name, members: members, challengeMs: challengeMs))
    }

    private func sign(_ sentence: String, _ detail: String, _ command: [UInt8]) async throws
        -> Response
    {
        try await signaturePage(
            SignatureRequest(
                title: "Sign for your organisation", sentence: sentence, detail: detail,
                commands: [.init(ChannelRules.name.rawValue, command)], next: "/ledgers"))
    }
}

extension PrivateChannel {
    /// A challenge period, in hours if they are whole.
    static func period(_ ms: UInt64) -> String {
        let hour = Duration.hours(1).ms
        return ms % hour == 0 ? "\(ms / hour) h" : "\(ms / 1_000) s"
    }
}
