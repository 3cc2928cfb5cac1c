import Crypto
import FoundationEssentials
import LedgerCore

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// `DIR/keys/node.keys`: open, or under a passphrase or a token (docs/operations/node-keys.md).
///
/// Contract:
/// - The file is whole at any moment: a crash leaves it as it was, or as it was to be.
/// - Whoever changes it holds a lock on its folder meanwhile: changes follow each other.
package struct NodeKeysFile: Sendable {
    package let path: String

    package init(path: String) { self.path = path }

    /// A root secret and its encrypted form: enough to re-encrypt the file with other keys.
    package struct Root: Sendable {
        let key: SymmetricKey
        let guarding: RootGuard
    }

    /// What the file holds.
    package struct Opened: Sendable {
        package var keys: NodeKeys
        /// `nil` where the file's mode alone protects it.
        package let root: Root?

        package init(keys: NodeKeys, root: Root?) {
            self.keys = keys
            self.root = root
        }
    }

    /// The file's protection, read without prompting.
    package func protection() throws(KeyFileError) -> KeyProtection {
        let bytes = try SecretFile.read(path)
        guard SealedKeys.format.isVersion(of: bytes) else { return .file }
        return try SealedKeys(bytes, path: path).guarding.protection
    }

    /// Reads the keys.
    ///
    /// - Throws: ``KeyFileError`` of any code but `exists`; what asking for a secret throws.
    package func open(_ secrets: SecretSource) throws -> Opened {
        try open(try SecretFile.read(path), secrets)
    }

    private func open(_ bytes: [UInt8], _ secrets: SecretSource) throws -> Opened {
        guard SealedKeys.format.isVersion(of: bytes) else {
            return Opened(keys: try NodeKeys(bytes: bytes, path: path), root: nil)
        }
        let sealed = try SealedKeys(bytes, path: path)
        let root =
            try secrets.recoveryKey().map { try recoveredRoot(of: sealed, with: $0) }
            ?? sealed.guarding.open(secrets, path: path)
        guard let keys = try sealed.open(root, path: path) else {
            throw SealedKeys.format.damaged(path)
        }
        return Opened(keys: keys, root: Root(key: root, guarding: sealed.guarding))
    }

    /// Puts the keys under another protection, and a new root secret.
    ///
    /// - Parameters:
    ///   - secrets: opens the file as it is.
    ///   - new: the new passphrase, or the token's PIN.
    ///   - isRunning: whether a running node uses the keys. If so, the new root secret is handed
    ///     over to it, so that it continues without a prompt.
    /// - Returns: what the file now holds.
    @discardableResult
    package func protect(
        as protection: KeyProtection, _ secrets: SecretSource, new: SecretSource, isRunning: Bool
    ) throws -> Opened {
        // Prompt before taking the lock, so that others do not wait for the input.
        _ = try open(secrets)
        let root = SymmetricKey(size: .bits256)
        let guarding = try RootGuard.seal(
            root.withUnsafeBytes { [UInt8]($0) }, as: protection, new, path: path)
        return try locked {
            let keys = try open(secrets).keys
            let sealed = try guarding.map {
                try SealedKeys(keys, root: root, $0, handedTo: isRunning ? keys.storageRoot : nil)
            }
            try replace(by: sealed?.rendered ?? keys.rendered)
            return Opened(keys: keys, root: guarding.map { Root(key: root, guarding: $0) })
        }
    }

    /// Writes a new node's keys, which reach the disk only under this protection.
    package func create(
        _ keys: NodeKeys, as protection: KeyProtection, _ secrets: SecretSource
    ) throws {
        let root = SymmetricKey(size: .bits256)
        let guarding = try RootGuard.seal(
            root.withUnsafeBytes { [UInt8]($0) }, as: protection, secrets, path: path)
        let sealed = try guarding.map { try SealedKeys(keys, root: root, $0, handedTo: nil) }
        try SecretFile.write(sealed?.rendered ?? keys.rendered, to: path, overwrite: true)
    }

    /// Whether the file holds a new root secret for the running node to pick up.
    package func isHandedOver() throws(KeyFileError) -> Bool {
        let bytes = try SecretFile.read(path)
        guard SealedKeys.format.isVersion(of: bytes) else { return false }
        return try SealedKeys(bytes, path: path).handover != nil
    }

    /// Durably changes a running node's keys, under the file's current protection.
    ///
    /// - Parameters:
    ///   - known: the keys as the node has them.
    ///   - change: modifies the keys, or returns `false` to leave them unchanged.
    package func change(
        _ known: Opened, _ change: (inout NodeKeys) throws -> Bool
    ) throws -> Opened {
        try locked {
            let bytes = try SecretFile.read(path)
            var found = try reopen(bytes, known)
            guard found.keys.rendered == known.keys.rendered else { throw changed }
            let isChanged = try change(&found.keys)
            let rendered =
                try found.root.map {
                    try SealedKeys(found.keys, root: $0.key, $0.guarding, handedTo: nil).rendered
                } ?? found.keys.rendered
            let isHandedOver = try found.root != nil && isHandedOver()
            if isChanged || isHandedOver { try replace(by: rendered) }
            return found
        }
    }

    /// Opens the file by the root secret that the node has, or by the one that is handed over.
    private func reopen(_ bytes: [UInt8], _ known: Opened) throws -> Opened {
        guard SealedKeys.format.isVersion(of: bytes) else {
            return Opened(keys: try NodeKeys(bytes: bytes, path: path), root: nil)
        }
        let sealed = try SealedKeys(bytes, path: path)
        let roots = [sealed.root(handedTo: known.keys.storageRoot), known.root?.key]
        for case let root? in roots {
            guard let keys = try sealed.open(root, path: path) else { continue }
            return Opened(keys: keys, root: Root(key: root, guarding: sealed.guarding))
        }
        throw changed
    }

    private var changed: KeyFileError {
        KeyFileError(
            .damaged, path: path, "was replaced and no longer matches the running node",
            hint: "restore the original file, or restart the node to use the new one")
    }

    /// Replaces the file, and zeroes its old content and any drafts left by a crash, which may hold
    /// plaintext keys.
    private func replace(by bytes: [UInt8]) throws {
        let slash = path.lastIndex(of: "/") ?? path.startIndex
        let folder = String(path[..<slash])
        let name = path[slash...].dropFirst()
        for draft in try FileManager.default.contentsOfDirectory(atPath: folder)
        where draft.hasPrefix("\(name).") && draft.hasSuffix(SecretFile.draftSuffix) {
            SecretFile.wipe("\(folder)/\(draft)") { unlink("\(folder)/\(draft)") }
        }
        try SecretFile.replace(path, by: bytes)
    }

    /// Runs `body` under an exclusive cross-process lock on the file's folder.
    private func locked<Result>(_ body: () throws -> Result) throws -> Result {
        let folder = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
        let descriptor = openFolder(folder)
        guard descriptor >= 0 else { throw SecretFile.openError(folder) }
        defer { close(descriptor) }
        while flock(descriptor, LOCK_EX) != 0 {
            guard errno == EINTR else { throw SecretFile.openError(folder) }
        }
        return try body()
    }
}

// `open` inside `NodeKeysFile` is its own; this reaches the C library's.
private func openFolder(_ path: String) -> Int32 { open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) }
