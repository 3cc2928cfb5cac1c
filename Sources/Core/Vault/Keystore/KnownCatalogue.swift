import KeyValue
import LedgerCore

/// How far the catalogue has come, as the keystore remembers it. An older one that somebody put
/// back together with its lookup store is sound in itself; the keys know better.
extension Keystore {
    private static let catalogueKey: [UInt8] = [16]

    /// Remembers how many records of the catalogue are on the disk.
    ///
    /// - Parameter durable: where there were more before, which a power cut must not bring back.
    ///   Otherwise it may undo the note, for as long as no keys have come since.
    func remember(catalogueRecords count: UInt64, durable: Bool = false) throws {
        var row: [UInt8] = []
        row.append(bigEndian: count)
        var batch = WriteBatch()
        batch.put(Self.catalogueKey, row)
        try vaultErrors { try store.write(batch, durable: durable) }
    }

    /// Has the keystore of a closed vault take a catalogue of so many records for the newest, which
    /// is made anew and not yet in its place. The next start looks for what is left of packs that
    /// others took the place of.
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
    /// Throws `olderCatalogue` where records are missing that the catalogue had.
    package func requireNewestCatalogue() throws {
        let (found, known) = (catalogue.log.count, try keystore.catalogueRecords)
        guard found >= known else { throw VaultError.olderCatalogue(records: found, known: known) }
    }

    /// Takes the catalogue for the newest there is, as after a restore.
    package func acceptCatalogue() throws {
        try keystore.remember(catalogueRecords: catalogue.log.count, durable: true)
    }
}
