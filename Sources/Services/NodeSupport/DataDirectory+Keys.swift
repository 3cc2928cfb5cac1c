package import Identity

extension DataDirectory {
    /// The file of the node's keys.
    package var keysFile: NodeKeysFile { NodeKeysFile(path: nodeKeys) }

    /// Reads the node's keys, asking for the passphrase or PIN if they are protected.
    package func openKeys() throws -> NodeKeysFile.Opened { try keysFile.open(secrets) }

    /// Changes how the node's keys are protected. A running node keeps running.
    ///
    /// - Parameter new: the new passphrase, or the token's PIN.
    /// - Returns: whether a node is running and has yet to pick up the change.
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
