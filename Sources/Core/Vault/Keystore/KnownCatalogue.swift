import KeyValue
import LedgerCore

/// Rollback detection: the keystore remembers the catalogue's length, because an older catalogue
/// restored with its lookup store is self-consistent.
extension Keystore {
    private static let catalogueKey: [UInt8] = [16]

    /// Stores the catalogue's record count.
    ///
    /// - Parameter durable: needed when the count decreases. Otherwise a power cut may undo the
    ///   write, unless keys were written since.
    func remember(catalogueRecords count: UInt64, durable: Bool = false) throws {
        var row: [UInt8] = []
        row.append(bigEndian: count)
        var batch = WriteBatch()
        batch.put(Self.catalogueKey, row)
        try vaultErrors { try store.write(batch, durable: durable) }
    }

    /// Makes a closed vault's keystore accept a rebuilt catalogue of `count` records, before that
    /// is moved into place. The next start sweeps for fragments of replaced packs.
    static func accept(
        _ count: UInt64, in configuration: VaultConfiguration, _ keys: StorageKeys
    ) throws {
        let path = Vault.keyrings(configuration.directory)
        guard Posix.exists(path) else { return }
        let keystore = try Keystore(path: path, keys: keys)
        defer { keystore.close() }
        _ = try keystore.markOpen()
        try keystore.remember(catalogueRecords: count, durable: true)
    }

    fileprivate var catalogueRecords: UInt64 {
        get throws {
            try vaultErrors { try store.get(Self.catalogueKey) }.map { UInt64(bigEndian: $0) } ?? 0
        }
    }
}

extension Vault {
    /// Throws `olderCatalogue` if the catalogue has fewer records than it once had.
    package func requireNewestCatalogue() throws {
        let found = catalogue.log.count
        let known = try keystore.catalogueRecords
        guard found >= known else { throw VaultError.olderCatalogue(records: found, known: known) }
    }

    /// Accepts the catalogue as current, as after a restore.
    package func acceptCatalogue() throws {
        try keystore.remember(catalogueRecords: catalogue.log.count, durable: true)
    }
}
