import CairnClient
import ConsoleKit
import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport

/// The response to a key request: the code that the person tells their administrator.
struct KeyCode: Codable {
    let code: String
}

/// How a key that was made in a browser reaches an administrator: from a session, or through an
/// invitation link. A link logs nobody in, and the key counts only once it is on the ledger.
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
        try roster.change(person) { ($0.request, $0.invitation) = (request, nil) }
        return try .json(encoding: KeyCode(code: key.id.code))
    }

    /// POST /invitations/{id}
    func answerInvitation() async throws -> Response {
        try requireNoQuery()
        let values = try await FormValues(call)
        let refusal = NodeError(
            .forbidden, "this invitation was used already or has expired",
            hint: "ask your administrator for a new link")
        guard let person = Identifier(hex: call.argument(0)) else { throw refusal }
        let (request, key) = try keyRequest(values)
        let digest = Digest.sha256(Array((values["invitation"] ?? "").utf8))
        try roster.change(person) { entry in
            guard let invitation = entry.invitation, invitation.digest == "\(digest)",
                invitation.untilMs > clock()
            else { throw refusal }
            (entry.request, entry.invitation) = (request, nil)
        }
        return try .json(encoding: KeyCode(code: key.id.code))
    }

    private func keyRequest(_ values: FormValues) throws -> (Roster.KeyRequest, PublicKey) {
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

    /// GET /invitations/{id}: the same page whether or not anybody is invited.
    func invitationPage() throws -> Response {
        try requireNoQuery()
        guard let person = Identifier(hex: call.argument(0)) else {
            throw NodeError(.notFound, "this invitation link is incomplete", hint: "copy all of it")
        }
        let network = node.identity.genesis.body.name
        let page = ConsolePage(title: "Invitation", kind: "login", network: network)
        return Response.page(
            page.html { html in
                html.element("section", [("class", "notice")]) { html in
                    html.element("h1", "Welcome to \(network)")
                    html.element("p", "Create a passkey on this device to log in and to sign.")
                    html.raw(#"<p><button type="button" class="first" id="make">"#)
                    html.raw(#"Create a passkey</button></p><p role="status" id="state"></p>"#)
                    html.element("p", [("class", "quiet")]) { html in
                        html.text("Once your administrator has registered it, ")
                        html.link("log in", "/")
                        html.text(".")
                    }
                }
                html.element(
                    "div", [("id", "stamping"), ("hidden", ""), ("data-person", "\(person)")], "")
                html.script("keys.js")
            })
    }
}
