package import CairnKit

/// The response to a key request: the code that the person tells their administrator.
struct KeyCode: Codable {
    let code: String
    /// Whether the key is on the ledger already, as the first administrator's first passkey is.
    let isRegistered: Bool
}

/// How a key that was made in a browser reaches an administrator. It counts only once it is on
/// the ledger.
extension PeopleHandler {
    func requestedKey(in entry: Roster.Entry) throws -> PublicKey? {
        guard let request = entry.request, request.untilMs > clock(), let key = request.key,
            try node.engine.state.keyState(key.id) == nil
        else { return nil }
        return key
    }

    /// The people whose keys wait for an administrator.
    func keyRequests() async throws -> [WorkItem] {
        var items: [WorkItem] = []
        for id in try roster.people() where try requestedKey(in: roster[id]) != nil {
            if let person = try node.people.person(id) {
                items.append(try await listed(person).item)
            }
        }
        return items
    }

    /// POST /key-requests
    func requestKey() async throws -> Response {
        try requireNoQuery()
        let person = try caller.person
        let (request, key) = try keyRequest(try await FormValues(call))
        let isRegistered = try await registerFirstPasskey(key)
        if !isRegistered {
            try roster.change(person) {
                $0.request = request
                $0.invitation = nil
            }
        }
        return try .json(encoding: KeyCode(code: key.id.code, isRegistered: isRegistered))
    }

    /// A link for a key request, which needs no second member of staff.
    func invite(_ listed: ListedPerson) async throws -> Response {
        var random = SystemRandomNumberGenerator()
        let secret = "\(Identifier(using: &random))\(Identifier(using: &random))"
        let invitation = Roster.Invitation(
            digest: "\(Digest.sha256(Array(secret.utf8)))", untilMs: clock() + Roster.waitingMs)
        try roster.change(listed.person.id) { $0.invitation = invitation }
        // Passkeys need a host name.
        let origin = call.origin.replacing("//127.0.0.1:", with: "//localhost:")
        return await page(title: "Invitation for \(listed.name)") { html in
            html.element(
                "p", [("class", "lead")],
                "Send them this link. It works once, within seven days, and lets them create a "
                    + "passkey. You then find their request on your home page.")
            html.element("p") { html in
                html.element(
                    "code", [("id", "invitation")],
                    "\(origin)/invitations/\(listed.person.id)#invitation=\(secret)")
            }
            html.element("p") { $0.linkButton("Done", listed.path) }
        }
    }

    /// Whether a secret is that of such a link. The first key offered becomes the request.
    package func answerInvitation(
        of person: Identifier, secret digest: Digest, with offered: Roster.KeyRequest?
    ) throws -> Bool {
        guard try roster[person].invitation?.digest == "\(digest)" else { return false }
        try roster.change(person) { entry in
            guard let invitation = entry.invitation, invitation.digest == "\(digest)",
                invitation.untilMs > clock(), [nil, offered?.text].contains(invitation.answer)
            else {
                throw NodeError(
                    .forbidden, "this invitation was used already or has expired",
                    hint: "ask your administrator for a new link")
            }
            guard invitation.answer == nil, let offered else { return }
            entry.request = offered
            entry.invitation?.answer = offered.text
        }
        return true
    }

    /// The public key in a form; throws if it is not valid.
    package func keyRequest(_ values: FormValues) throws -> (Roster.KeyRequest, PublicKey) {
        let text = values["key"] ?? ""
        let isPasskey = text.hasPrefix("webauthn:")
        let request = Roster.KeyRequest(
            text: text, relyingParty: isPasskey ? values["relying-party"] : nil,
            origin: isPasskey ? values["origin"] : nil, untilMs: clock() + Roster.waitingMs)
        guard let key = request.key else {
            throw NodeError(
                .badRequest, "the key is not valid",
                hint: "send key=p256:BASE64URL, or key=webauthn:BASE64URL with relying-party and "
                    + "origin")
        }
        return (request, key)
    }

    func registerKey(_ listed: ListedPerson) async throws -> Response {
        guard let key = listed.requested else {
            throw NodeError(.conflict, "this person asks for no key", hint: "reload the page")
        }
        let person = listed.person
        let isImmediate =
            person.id == call.caller?.person
            || person.keys.isEmpty && !person.entry.hadKeys
                && person.entry.recovery(atMs: clock()) == nil
        let kind = key.relyingParty.map { "passkey for \($0.origins.joined())" } ?? "browser key"
        return try await sign(
            listed, "Register a key",
            "Register the \(kind) with the code \(key.id.code) for \(listed.name).",
            [.addKey(person: person.id, key: key)],
            detail: "Ask them for the code first: whoever has this key can act as them. "
                + (isImmediate
                    ? "It is valid at once."
                    : "It becomes valid after their recovery delay, three days by default."))
    }
}
