package import Crypto
package import LedgerCore

/// Operations on a closed keystore that was restored from a backup.
package enum RestoredKeys {
    /// Destroys the keys of versions that were erased after the copy was made. Blocking.
    ///
    /// - Parameter directory: of the vault.
    package static func destroy(
        _ locators: [Identifier], directory: String, storageRootKey: SymmetricKey,
        earlierRootKeys: [SymmetricKey] = []
    ) throws {
        let keystore = try Keystore(
            path: Vault.keyrings(directory),
            keys: StorageKeys(root: storageRootKey, earlier: earlierRootKeys))
        defer { keystore.close() }
        try keystore.destroy(locators, noting: nil) { _ in }
        try keystore.compactAndPurge()
    }
}
