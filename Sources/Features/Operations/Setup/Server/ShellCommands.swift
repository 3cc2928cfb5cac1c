import CairnKit

/// Command lines for this node that work from any folder on its machine.
struct ShellCommands {
    let node: CairnNode
    /// The URL at which the node was reached.
    let origin: String

    private var directory: DataDirectory {
        let path = node.configuration.directory.path
        return DataDirectory(Machine.resolved(path) ?? path)
    }

    /// A command that works on the data directory.
    func local(_ words: String) -> String { "cairn \(words) --data \(quoted(directory.path))" }

    /// A command that calls the node as an administrator.
    func signed(_ words: String, server: String? = nil) -> String {
        Self.signed(words, server: server ?? origin, directory)
    }

    static func signed(_ words: String, server: String, _ directory: DataDirectory) -> String {
        let wallet = Machine.resolved(directory.administratorWallet) ?? "WALLET"
        return "cairn \(words) --server \(quoted(server)) --wallet \(quoted(wallet))"
    }

    func quoted(_ word: String) -> String { Self.quoted(word) }

    private static func quoted(_ word: String) -> String {
        word.allSatisfy { $0.isLetter || $0.isNumber || "/.:_-".contains($0) }
            ? word : "'\(word.replacing("'", with: #"'\''"#))'"
    }
}
