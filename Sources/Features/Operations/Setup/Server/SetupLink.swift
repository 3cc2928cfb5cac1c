import CLIKit
import FeatureKit
import Glibc
package import HTTPKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport

extension SetupFeature {
    /// Whether stderr is systemd's journal. Children inherit the variable, so it is compared.
    package static var logsToJournal: Bool {
        var status = stat()
        return fstat(STDERR_FILENO, &status) == 0
            && Environment.value("JOURNAL_STREAM") == "\(status.st_dev):\(status.st_ino)"
    }

    /// The path of a single-use link that logs the first administrator in at the checklist.
    ///
    /// - Returns: `nil` if their wallet was moved or has a passphrase, which a link would bypass.
    package static func logInPath(_ handlers: Handlers) throws -> String? {
        let path = handlers.node.configuration.directory.administratorWallet
        guard FileSystem.exists(path) else { return nil }
        let file = try WalletFile.read(path)
        guard !file.isLocked else { return nil }
        let wallet = try file.unlock(passphrase: nil)
        let secret = try handlers.sessions.makeLink(
            for: wallet.person, by: wallet.defaultKey.id, nowMs: handlers.clock())
        return "/setup#login=\(secret)"
    }
}
