package import CairnKit

extension SetupFeature {
    /// The command that prints a login link for the first administrator.
    package static func linkCommand(_ server: String, _ directory: DataDirectory) -> String {
        ShellCommands.signed("link", server: server, directory)
    }

    /// The path of a single-use link that logs the first administrator in at the checklist.
    ///
    /// - Returns: `nil` if their wallet was moved or has a passphrase, which a link would bypass.
    package static func logInPath(_ handlers: Handlers) throws -> String? {
        let directory = handlers.node.configuration.directory
        guard let wallet = try directory.openAdministratorWallet(with: handlers.node.identity.keys)
        else { return nil }
        let secret = try handlers.sessions.makeLink(
            for: wallet.person, by: wallet.defaultKey.id, nowMs: handlers.clock())
        return "/setup#login=\(secret)"
    }
}
