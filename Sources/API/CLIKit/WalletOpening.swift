import FoundationEssentials
import Identity
import NodeSupport

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// Opens wallets, and asks for passphrases where the terminal does not show them.
package enum WalletOpening {
    /// Characters of a line that are read; passphrases are shorter.
    private static let lineBytesMax = 4096

    static func open(_ path: String) throws -> Wallet {
        let file = try WalletFile.read(path)
        if file.isBound { return try file.unlock(passphrase: nil, node: nodeKeys(around: path)) }
        guard file.isLocked else { return try file.unlock(passphrase: nil) }
        return try file.unlock(passphrase: try passphrase("passphrase of \(path): "))
    }

    /// The keys of the node in whose data directory a wallet lies; `nil` if it lies elsewhere.
    private static func nodeKeys(around wallet: String) throws -> NodeKeys? {
        let folder = URL(filePath: wallet).absoluteURL.resolvingSymlinksInPath()
            .deletingLastPathComponent().deletingLastPathComponent()
        let directory = DataDirectory.ofNode(folder.path)
        return FileSystem.isAbsent(directory.nodeKeys) ? nil : try directory.openKeys().keys
    }

    /// Opens another person's wallet. If CAIRN_PASSPHRASE does not fit, prompts them for theirs.
    static func openOther(_ path: String) throws -> Wallet {
        do {
            return try open(path)
        } catch let error as KeyFileError where error.code == .wrongPassphrase {
            guard let own = try? typed("passphrase of \(path): ") else { throw error }
            return try WalletFile.read(path).unlock(passphrase: own)
        }
    }

    /// CAIRN_PASSPHRASE, or what is typed.
    package static func passphrase(
        _ prompt: String, for what: String = "the wallet is locked"
    ) throws -> String {
        if let known = Environment.value("CAIRN_PASSPHRASE") { return known }
        return try typed(prompt, for: what)
    }

    /// A new passphrase: typed twice.
    package static func newPassphrase() throws -> String {
        if let known = Environment.value("CAIRN_PASSPHRASE") { return known }
        let first = try typed("new passphrase: ", for: "a new passphrase is needed")
        guard first == (try typed("again: ")) else {
            throw CommandFailure.usage("the two passphrases differ", hint: "run it again")
        }
        return first
    }

    /// Reads a line from the terminal itself, without echo.
    ///
    /// - Parameters:
    ///   - what: the start of the error message if there is no terminal.
    ///   - hint: what to do then.
    package static func typed(
        _ prompt: String, for what: String = "the wallet is locked",
        hint: String = "set CAIRN_PASSPHRASE"
    ) throws -> String {
        let terminal = openFile("/dev/tty", O_RDWR | O_CLOEXEC)
        guard terminal >= 0 else {
            throw CommandFailure.usage("\(what) and there is no terminal to prompt on", hint: hint)
        }
        defer { close(terminal) }
        var before = termios()
        guard tcgetattr(terminal, &before) == 0 else {
            throw CommandFailure.usage("cannot turn off terminal echo", hint: hint)
        }
        var silent = before
        silent.c_lflag &= ~tcflag_t(ECHO)
        tcsetattr(terminal, TCSAFLUSH, &silent)
        defer { tcsetattr(terminal, TCSAFLUSH, &before) }
        say(terminal, TerminalText.escaped(prompt))
        defer { say(terminal, "\n") }
        var bytes = [UInt8]()
        var byte: UInt8 = 0
        while bytes.count < lineBytesMax, read(terminal, &byte, 1) == 1, byte != 0x0a {
            bytes.append(byte)
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private static func say(_ terminal: CInt, _ text: String) {
        let bytes = Array(text.utf8)
        _ = write(terminal, bytes, bytes.count)
    }
}

// `open` inside `WalletOpening` is its own; this reaches the C library's.
private func openFile(_ path: String, _ flags: CInt) -> CInt { open(path, flags) }
