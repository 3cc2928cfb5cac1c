import CairnKit
import Governance

/// How far an invited person has got.
struct InvitationStatus: Codable {
    /// The code that the invited person tells staff; absent until they have sent a key.
    let code: String?
    let needsBirthDate: Bool
    let isActive: Bool
}

/// What the holder of a link sees. None of it names a person.
struct InviteeHandler: RouteHandler {
    let context: RouteContext

    /// GET /invitations/{id}: the same page whether or not anybody is invited.
    func invitationPage() throws -> Response {
        try requireNoQuery()
        guard let person = Identifier(hex: call.argument(0)) else {
            throw NodeError(.notFound, translatable("this invitation link is incomplete"))
        }
        let member = try node.memberName
        let page = ConsolePage(title: localized("Invitation"), kind: "login", network: member)
        let attributes: [HTML.Attribute] = [
            ("class", "notice"), ("id", "invited"), ("data-person", "\(person)"),
            ("data-member", member),
        ]
        return Response.page(
            page.showing(handlers.siteNotices(for: nil)).html { html in
                html.styleSheet("accounts.css")
                html.element("section", attributes) { html in
                    html.element("h1", localized("Welcome to \(member)"))
                    Self.writeSteps(&html)
                    html.element("p", [("role", "status"), ("id", "state")], "")
                }
                html.script("invitation.js")
            })
    }

    private static func writeSteps(_ html: inout HTML) {
        html.element("form", [("id", "create"), ("hidden", "")]) { html in
            html.element(
                "p",
                localized(
                    """
                    Create a passkey on your own device. You then log in with its fingerprint, \
                    face or screen lock, and need no password.
                    """))
            html.element(
                "p", [("id", "elsewhere"), ("hidden", "")], InvitationMail.adviceForAccountHolders)
            html.element("label", [("hidden", "")]) { html in
                html.text(localized("Patient's date of birth"))
                html.void("input", [("type", "date"), ("id", "birth-date")])
            }
            html.element(
                "button", [("class", "first"), ("id", "make")], localized("Create a passkey"))
        }
        html.element("div", [("id", "wait"), ("hidden", "")]) { html in
            html.element(
                "p", localized("Tell the staff this code, in person or by phone."))
            html.element("p", [("id", "code"), ("dir", "ltr")], "")
            html.paragraph(
                localized("To see the code again, open the same link in this browser."),
                style: "quiet")
        }
        html.element("div", [("id", "done"), ("hidden", "")]) { html in
            html.element("p", localized("Your account is ready."))
            html.element(
                "button", [("type", "button"), ("class", "first"), ("id", "enter")],
                localized("Log in with a passkey"))
        }
    }

    /// POST /invitations/{id}: checks the secret and the date of birth, and takes the key if there
    /// is one. Sending the same key again only reports the status.
    func answerInvitation() async throws -> Response {
        try requireNoQuery()
        let values = try await FormValues(call)
        guard values["invitation"] != nil || values["key"] != nil else {
            throw NodeError(.badRequest, translatable("this invitation link is incomplete"))
        }
        let offered =
            values["key"] == nil ? nil : try PeopleHandler(context: context).keyRequest(values).0
        let digest = Digest.sha256(Array((values["invitation"] ?? "").utf8))
        let date = values["birth-date"]
        if let person = Identifier(hex: call.argument(0)),
            try PeopleHandler(context: context)
                .answerInvitation(of: person, secret: digest, with: offered)
        {
            let key = offered?.key?.id
            let isActive = try key.flatMap(node.people.holder)?.person.id == person
            return try .json(
                encoding: InvitationStatus(
                    code: key?.code, needsBirthDate: false, isActive: isActive))
        }
        let stored = try await services[Invitations.self].store.update(call.argument(0)) { stored in
            guard var invitation = stored, invitation.digest == digest,
                invitation.state(atMs: clock()) == .sent, date != nil || invitation.birthDate == nil
            else { return nil }
            guard invitation.birthDate == nil || invitation.birthDate == date else {
                invitation.noteWrongDate()
                return invitation
            }
            guard let offered else { return nil }
            invitation.request = offered
            invitation.language = Language.current.base.rawValue
            invitation.answer()
            return invitation
        }
        guard let invitation = stored, invitation.digest == digest else {
            throw Invitation.refusal(
                translatable("this link is incomplete, or a newer one has replaced it"))
        }
        return try .json(encoding: try status(of: invitation, key: offered?.key, birthDate: date))
    }

    private func status(of invitation: Invitation, key: PublicKey?, birthDate: String?) throws
        -> InvitationStatus
    {
        try invitation.requireValid(atMs: clock())
        guard invitation.progress == .sent else {
            guard key == invitation.key else { throw Invitation.usedAlready }
            return InvitationStatus(
                code: invitation.code, needsBirthDate: false,
                isActive: invitation.progress == .activated)
        }
        let isAsked = invitation.birthDate != nil && invitation.birthDate != birthDate
        guard !isAsked || birthDate == nil else {
            throw NodeError(
                .unprocessable, translatable("this date of birth does not match the invitation"),
                hint: translatable(
                    "if it is correct, tell the staff: the link may be for somebody else"))
        }
        return InvitationStatus(code: nil, needsBirthDate: isAsked, isActive: false)
    }
}

/// What the holder of an invitation is told, here and at their home member.
extension Invitation {
    func requireValid(atMs nowMs: UInt64) throws {
        switch state(atMs: nowMs) {
        case .expired: throw Self.refusal(translatable("this invitation has expired"))
        case .withdrawn: throw Self.refusal(translatable("this invitation was withdrawn"))
        case .locked:
            throw Self.refusal(translatable("this invitation is locked after too many wrong dates"))
        case .sent, .answered, .activated: return
        }
    }

    static func refusal(_ message: String) -> NodeError {
        NodeError(.forbidden, message, hint: translatable("ask the staff for a new invitation"))
    }

    static let usedAlready = NodeError(
        .forbidden, translatable("this invitation was used already"),
        hint: translatable("if that was not you, tell the staff who invited you at once"))
}
