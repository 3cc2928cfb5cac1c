import CairnKit

/// An invitation by mail. It names no person, since it may reach a stranger.
struct InvitationMail {
    let link: String
    /// Whether it opens a chart, and so can be accepted at another member.
    let isForChart: Bool
    /// The member's name.
    let sender: String
    let sentMs: UInt64

    static var adviceForAccountHolders: String {
        localized(
            """
            If you already have an account at another provider, create no second one. Log in \
            there, open Sharing, and enter this link under Connect another provider.
            """)
    }

    /// What a form asks for it.
    static func fields(_ address: String?) -> [Field] {
        let languages = Language.offered.map { (value: $0.rawValue, label: $0.name) }
        return [
            Field(
                "email", localized("Email address"),
                hint: localized("Leave it empty to show a QR code instead."),
                initial: address ?? ""),
            Field(
                "language", localized("Language of the email"), .select(languages),
                initial: Language.current.base.rawValue),
        ]
    }

    static func address(in values: FormValues) throws -> MailAddress? {
        guard let text = values["email"] else { return nil }
        guard let address = MailAddress(text), address.domain.contains(".") else {
            throw FormError("email", localized("Enter an address such as ada@example.org."))
        }
        return address
    }

    /// Returns once the mail server has accepted it, so that staff see a refusal.
    func send(to address: MailAddress, _ values: FormValues, through server: MailServer)
        async throws
    {
        let language = values["language"].flatMap(Language.init(rawValue:)) ?? .english
        let (subject, lines) = Language.$current.withValue(language) { text }
        do {
            try await server.send(
                to: address, subject: subject, lines,
                date: HTTPDate.format(Int64(clamping: sentMs)), id: "\(Identifier.random())")
        } catch {
            let reason = (error as? MailServer.Refusal)?.description ?? "no connection"
            throw FormError(
                "email",
                localized(
                    "The email was not sent (\(reason)). Check the address, or use a QR code."))
        }
    }

    private var text: (subject: String, lines: [String]) {
        let lines = [
            localized("Open this link on your own phone or computer. It works once."), "", link, "",
            localized(
                "Nobody needs this link but you. If you did not expect it, delete this email."),
        ]
        let advice = isForChart ? ["", Self.adviceForAccountHolders] : []
        return (localized("Your invitation from \(sender)"), lines + advice)
    }
}
