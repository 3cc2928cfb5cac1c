package import Identity

extension DataDirectory {
    /// The file of the node's keys.
    package var keysFile: NodeKeysFile { NodeKeysFile(path: nodeKeys) }

    /// Reads the node's keys; asks for passphrase or PIN where they are under one.
    package func openKeys() throws -> NodeKeysFile.Opened { try keysFile.open(secrets) }

    /// Puts the node's keys under another protection. A node that runs on them goes on.
    ///
    /// - Parameter new: the new passphrase, or the token's PIN.
    /// - Returns: whether a node runs, and has yet to take note.
    package func protectKeys(as protection: KeyProtection, new: SecretSource) throws -> Bool {
        let lock: DataDirectoryLock?
        do {
            lock = try self.lock()
        } catch let error as NodeError where error.code == .conflict {
            lock = nil
        }
        defer { lock?.release() }
        try keysFile.protect(as: protection, secrets, new: new, isRunning: lock == nil)
        return lock == nil
    }
}
