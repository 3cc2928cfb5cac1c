import CairnKit
import CoreFoundation
import Glibc

/// Reads what a replica copies, page by page.
struct Tables: Sendable {
    let vault: Vault
    let directory: DataDirectory
    let stores: StoreTable

    /// At a replica: the height of the last block that the primary had indexed.
    static let heightKey: [UInt8] = [255]
    /// A page ends with the row that takes it beyond this.
    private static let pageBytes = 512 << 10
    private static let packsAtOnce = 256
    /// An erasure certificate lists every version.
    private static let receiptBytesMax = 64 << 20

    /// Whether a row of the keystore is about its own node: whether it is open, how long its
    /// catalogue is, and how far it has followed.
    static func isLocal(_ key: [UInt8]) -> Bool { key == [8] || key == [16] || key == heightKey }

    /// The next rows after a key, and the last key where more may follow. Blocking.
    func page(_ table: Table, after: [UInt8]?) throws -> (rows: [KeyValueRow], last: [UInt8]?) {
        var rows = [KeyValueRow]()
        var sizeBytes = 0
        try scan(table, after: after) { row in
            rows.append(row)
            sizeBytes += row.key.count + (row.value?.count ?? 0)
            return sizeBytes < Tables.pageBytes
        }
        return (rows, sizeBytes < Tables.pageBytes ? nil : rows.last?.key)
    }

    /// The rows after a key, up to and with another or to the end. Blocking.
    func rows(_ table: Table, after: [UInt8]?, through last: [UInt8]?) throws -> [KeyValueRow] {
        var rows: [KeyValueRow] = []
        try scan(table, after: after) { row in
            if let last, last.lexicographicallyPrecedes(row.key) { return false }
            rows.append(row)
            return true
        }
        return rows
    }

    /// When a receipt was last added, in ns since 1970.
    var receiptsNs: Int64 {
        var status = stat()
        guard stat(directory.erasures, &status) == 0 else { return 0 }
        return Int64(status.st_mtim.tv_sec) * 1_000_000_000 + Int64(status.st_mtim.tv_nsec)
    }

    /// Writes a file of the primary's folder of receipts.
    func keepReceipt(_ row: KeyValueRow) throws {
        let name = String(decoding: row.key, as: UTF8.self)
        guard let bytes = row.value, Tables.isReceipt(name) else { return }
        try FileSystem.makeDirectory(directory.erasures, mode: 0o700)
        try FileSystem.write(bytes, to: "\(directory.erasures)/\(name)", mode: 0o600)
    }

    private static func isReceipt(_ name: String) -> Bool {
        if ReceiptFolder.restoredNames.contains(name) { return true }
        let parts = name.split(separator: ".").map(String.init)
        return parts.count == 2 && Digest(hex: parts[0]) != nil
            && (["receipt", "certificate"].contains(parts[1]) || Identifier(hex: parts[1]) != nil)
    }

    private func scan(_ table: Table, after: [UInt8]?, _ visit: (KeyValueRow) -> Bool) throws {
        switch table {
        case .keystore:
            try vault.keystore.store.scan(from: after.map { $0 + [0] } ?? [], to: nil) {
                let row = KeyValueRow([UInt8]($0), [UInt8]($1))
                return Tables.isLocal(row.key) || visit(row) ? .continue : .stop
            }
        case .packs:
            var last = after.flatMap { Identifier($0) }
            repeat {
                let packs = try vault.packs(after: last, limit: Tables.packsAtOnce)
                for pack in packs {
                    guard let record = try vault.mirrored(pack: pack) else { continue }
                    guard visit(KeyValueRow(pack.bytes, record)) else { return }
                }
                last = packs.last
            } while last != nil
        case .stores: try stores.scan(after: after, visit)
        case .receipts:
            guard FileSystem.exists(directory.erasures) else { return }
            for name in try FileSystem.names(in: directory.erasures)
            where Tables.isReceipt(name) && after?.lexicographicallyPrecedes(name.utf8) ?? true {
                let bytes = try FileSystem.read(
                    "\(directory.erasures)/\(name)", limitBytes: Tables.receiptBytesMax)
                guard visit(KeyValueRow(Array(name.utf8), bytes)) else { return }
            }
        }
    }
}
