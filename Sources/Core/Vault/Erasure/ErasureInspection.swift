package import LedgerCore

extension VaultInspector {
    /// The given versions that still have keys.
    package func keysLeft(of locators: [Identifier]) throws -> [Identifier] {
        guard !locators.isEmpty else { return [] }
        let keystore = try Keystore(
            path: Vault.keyrings(configuration.directory), keys: keys, readOnly: true)
        defer { keystore.close() }
        return try locators.filter(keystore.keeps)
    }
}
