import Glibc
package import Identity
package import LedgerCore
package import NodeSupport

/// Somebody's wish that a node draws another key of a kind: `DIR/keys/renew.KIND`. Once that is
/// done it is `DIR/keys/renewed.KIND`, whose time says when.
///
/// A file, for whoever may write there has the keys anyhow; and a node that is not running, or is
/// killed on the way, carries it out at its next start.
package struct KeyRenewal: Sendable {
    private let path: String
    private let donePath: String
    private var refusalPath: String { path + ".refused" }

    /// What an administrator of the member is to put on the ledger.
    package enum Need: Hashable, Sendable {
        case replace(WireReplaceKey)
        case end(WireEndKey)

        /// The version of the contract `members` that knows such commands.
        package static let version: UInt32 = 3
    }

    /// What the file says once the new key is drawn and there is more to do.
    private static let begun = Array("begun\n".utf8)
    /// A certificate is the longest that others are to know.
    private static let bytesMax = 32 * 1_024

    package init(_ kind: NodeKeys.Kind, in directory: DataDirectory) {
        path = "\(directory.keys)/renew.\(kind.rawValue)"
        donePath = "\(directory.keys)/renewed.\(kind.rawValue)"
    }

    /// Leaves the wish, where it is not there already.
    package func ask() throws {
        unlink(refusalPath)
        if !isWaiting { try FileSystem.write([], to: path, mode: 0o600) }
    }

    /// Whether it is still to be done.
    package var isWaiting: Bool { !FileSystem.isAbsent(path) }

    /// When a key of the kind was last drawn, in ms since 1970; `nil` where that was never asked.
    package var doneMs: UInt64? {
        var status = stat()
        guard stat(donePath, &status) == 0 else { return nil }
        let time = status.st_mtim
        return UInt64(clamping: time.tv_sec) * 1_000 + UInt64(time.tv_nsec) / 1_000_000
    }

    /// Whether the new key was drawn.
    var isBegun: Bool { !text.isEmpty }

    private var text: [UInt8] {
        (try? FileSystem.read(path, limitBytes: KeyRenewal.bytesMax)) ?? []
    }

    /// What the node waits for; `nil` where it is nobody's stamp.
    package var need: Need? { Need(String(decoding: text, as: UTF8.self)) }

    func need(_ need: Need) throws {
        let bytes = Array(need.text.utf8)
        if text != bytes { try FileSystem.write(bytes, to: path, mode: 0o600) }
    }

    /// Why the node dropped the last wish; `nil` where it did not.
    package var refusal: String? {
        (try? FileSystem.read(refusalPath, limitBytes: KeyRenewal.bytesMax))
            .map { String(decoding: $0, as: UTF8.self) }
    }

    func refuse(because reason: String) throws {
        try FileSystem.write(Array(reason.utf8), to: refusalPath, mode: 0o600)
        try FileSystem.remove(path)
    }

    func begin() throws { try FileSystem.write(KeyRenewal.begun, to: path, mode: 0o600) }

    /// The wish stays as it is until the end: an empty one would have a further key drawn.
    func finish() throws {
        // A new file, whose time is now.
        try FileSystem.write([], to: donePath, mode: 0o600)
        guard unlink(path) == 0 || errno == ENOENT else {
            throw NodeError(
                .damaged, "cannot remove \(path)", hint: "check that this user may write there")
        }
        try FileSystem.syncParent(of: path)
    }
}

extension KeyRenewal.Need {
    /// The command of the contract `members`.
    package var command: [UInt8] {
        var command = WireMembersCommand()
        switch self {
        case .replace(let replace): command.replaceKey = replace
        case .end(let end): command.endKey = end
        }
        return Wire.encode(command)
    }

    /// The command in base64url.
    fileprivate var text: String { "\(Base64.encodeURL(command))\n" }

    fileprivate init?(_ text: String) {
        guard text.hasSuffix("\n"), let bytes = Base64.decodeURL(String(text.dropLast())),
            let command = try? Wire.decode(
                WireMembersCommand.self, from: bytes, what: "command",
                limitBytes: WireLimit.intentBytes)
        else { return nil }
        switch command.command {
        case .replaceKey(let replace): self = .replace(replace)
        case .endKey(let end): self = .end(end)
        default: return nil
        }
    }
}
