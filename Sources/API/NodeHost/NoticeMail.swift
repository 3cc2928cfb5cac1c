import CairnKit

/// The text of every notification mail, in the current language. It says nothing of its cause.
enum NoticeMail {
    /// The `Subject` header.
    private static var subject: String { localized("Look into your inbox") }

    /// The body.
    private static var lines: [String] {
        [
            localized("You have a new notification. Log in as usual and check your inbox."), "",
            localized("Email is not confidential, so this message has no details."),
            localized("It never contains a link: do not follow links in messages like this one."),
            "",
            localized("This address is in your record, or somebody subscribed with it."),
            localized("Whoever subscribed can delete the subscription."),
        ]
    }

    static func send(to text: String, by server: MailServer) async throws {
        guard let receiver = MailAddress(text) else {
            throw NodeError(.forbidden, "the recipient is not a valid email address")
        }
        var random = SystemRandomNumberGenerator()
        do {
            try await server.send(
                to: receiver, subject: subject, lines,
                date: HTTPDate.format(Int64(clamping: WallClock.nowMs())),
                id: "\(Identifier(using: &random))")
        } catch let refusal as MailServer.Refusal {
            throw NodeError(.unavailable, refusal.description)
        } catch {
            throw NodeError(.unavailable, "the connection to the mail server failed")
        }
    }
}
