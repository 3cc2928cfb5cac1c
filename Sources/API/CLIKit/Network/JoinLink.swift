import ClientKit
package import LedgerCore

/// `URL#INVITATION`, as `cairn network invite` prints it.
package struct JoinLink: Sendable {
    package let server: HTTPURL
    package let invitation: Invitation

    /// Ignores white space, which a Secret made from a file or a wrapped mail brings along.
    package init?(_ text: String) {
        let text = text.filter { !$0.isWhitespace }
        guard let mark = text.firstIndex(of: "#"),
            let server = HTTPURL(base: String(text[..<mark])), server.isSecure,
            let invitation = Invitation(text: String(text[text.index(after: mark)...]))
        else { return nil }
        self.server = server
        self.invitation = invitation
    }
}
