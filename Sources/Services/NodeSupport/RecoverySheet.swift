package import Identity

/// A node's one offline key, which opens its continuous backup, and its keys if their passphrase or
/// token is lost.
///
/// The node keeps the private half only until the operator has saved it, and never more openly than
/// its own keys.
package struct RecoverySheet: Sendable {
    private let directory: DataDirectory

    package init(_ directory: DataDirectory) { self.directory = directory }

    /// The unsaved sheet of a node whose keys are unprotected.
    package var plainFile: String { directory.path + "/recovery.key" }
    /// The unsaved sheet of any other node, encrypted with its keys.
    private var boundFile: String { directory.keys + "/recovery.bound" }
    private var publicFile: String { directory.keys + "/backup.pub" }

    /// Whether the operator has yet to save it.
    package var isUnsaved: Bool { FileSystem.exists(boundFile) || FileSystem.exists(plainFile) }

    /// The private half; `nil` once it was saved.
    package func unsavedKey(_ keys: NodeKeys) throws -> OfflineKey? {
        if FileSystem.exists(boundFile) { return try OfflineKey.read(boundFile, boundTo: keys) }
        return FileSystem.exists(plainFile) ? try OfflineKey.read(plainFile) : nil
    }

    /// Deletes the node's copy of the private half.
    package func noteSaved() throws {
        try SecretFile.destroy(plainFile)
        try SecretFile.destroy(boundFile)
    }

    /// The public half. The pair is made if the node has none.
    package func publicKey(_ keys: NodeKeys) throws -> OfflinePublicKey {
        if FileSystem.isAbsent(publicFile) {
            let key = try unsavedKey(keys) ?? generate(keys)
            try write(key.publicKey)
        }
        let bytes = try FileSystem.read(publicFile, limitBytes: OfflinePublicKey.fileBytesMax)
        return try OfflinePublicKey(bytes: bytes, path: publicFile)
    }

    /// Takes a key of the operator's own in the sheet's place.
    package func replace(by key: OfflinePublicKey, _ keys: NodeKeys) throws {
        if FileSystem.exists(boundFile), try unsavedKey(keys)?.publicKey.bytes != key.bytes {
            try SecretFile.destroy(boundFile)
        }
        try write(key)
    }

    /// Lets the sheet open the node's keys, if they are protected.
    package func cover(_ opened: NodeKeysFile.Opened) throws {
        guard opened.root != nil else { return }
        try directory.keysFile.allowRecovery(of: opened, by: publicKey(opened.keys))
        directory.giveToNode(directory.keysFile.recoveryPath)
    }

    /// Encrypts an unsaved sheet that was made while the keys were unprotected.
    func bind(to keys: NodeKeys) throws {
        guard FileSystem.exists(plainFile) else { return }
        try OfflineKey.read(plainFile).write(to: boundFile, boundTo: keys)
        directory.giveToNode(boundFile)
        try SecretFile.destroy(plainFile)
    }

    private func generate(_ keys: NodeKeys) throws -> OfflineKey {
        let key = try OfflineKey.generate()
        if try directory.keysFile.protection() == .file {
            try key.write(to: plainFile)
        } else {
            try key.write(to: boundFile, boundTo: keys)
            directory.giveToNode(boundFile)
        }
        return key
    }

    private func write(_ key: OfflinePublicKey) throws {
        try FileSystem.writePrivate(key.bytes, to: publicFile)
        directory.giveToNode(publicFile)
    }
}
