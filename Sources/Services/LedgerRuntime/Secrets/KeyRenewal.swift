import Glibc
package import Identity
package import LedgerCore
package import NodeSupport

/// A request to rotate one kind of node key: the file `DIR/keys/renew.KIND`. Completion is recorded
/// by the modification time of `DIR/keys/renewed.KIND`.
///
/// It is a file because whoever can write there has the keys anyway, and because a stopped or
/// crashed node then carries it out at its next start.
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

    /// The file's content once the new key is generated and steps remain.
    private static let begun = Array("begun\n".utf8)
    /// Size limit of the file; the largest content is a certificate.
    private static let bytesMax = 32 * 1_024

    package init(_ kind: NodeKeys.Kind, in directory: DataDirectory) {
        path = "\(directory.keys)/renew.\(kind.rawValue)"
        donePath = "\(directory.keys)/renewed.\(kind.rawValue)"
    }

    /// Creates the request, unless it exists.
    package func ask() throws {
        unlink(refusalPath)
        if !isWaiting { try FileSystem.write([], to: path, mode: 0o600) }
    }

    /// Whether it is still to be done.
    package var isWaiting: Bool { !FileSystem.isAbsent(path) }

    /// When the last rotation finished, in ms since 1970; `nil` if there was none.
    package var doneMs: UInt64? {
        var status = stat()
        guard stat(donePath, &status) == 0 else { return nil }
        let time = status.st_mtim
        return UInt64(clamping: time.tv_sec) * 1_000 + UInt64(time.tv_nsec) / 1_000_000
    }

    /// Whether the new key was generated. A failed read throws, or a second key would be drawn.
    func isBegun() throws -> Bool {
        try isWaiting && !FileSystem.read(path, limitBytes: KeyRenewal.bytesMax).isEmpty
    }

    /// The text of a file; `nil` if it is absent or unreadable.
    private func text(at path: String) -> String? {
        do {
            return String(
                decoding: try FileSystem.read(path, limitBytes: KeyRenewal.bytesMax), as: UTF8.self)
        } catch {
            if !FileSystem.isAbsent(path) {
                FailureLog.note("reading a key rotation's file", error)
            }
            return nil
        }
    }

    /// The command that awaits an administrator's signature, if any.
    package var need: Need? { text(at: path).flatMap { Need($0) } }

    func need(_ need: Need) throws {
        guard text(at: path) != need.text else { return }
        try FileSystem.write(Array(need.text.utf8), to: path, mode: 0o600)
    }

    /// Why the node rejected the last request; `nil` if it did not.
    package var refusal: String? { text(at: refusalPath) }

    func refuse(because reason: String) throws {
        try FileSystem.write(Array(reason.utf8), to: refusalPath, mode: 0o600)
        try FileSystem.remove(path)
    }

    func begin() throws { try FileSystem.write(KeyRenewal.begun, to: path, mode: 0o600) }

    /// Removes the request last and never empties it, which would trigger another rotation.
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
            let command = WireMembersCommand(command: bytes)
        else { return nil }
        switch command.command {
        case .replaceKey(let replace): self = .replace(replace)
        case .endKey(let end): self = .end(end)
        default: return nil
        }
    }
}
