import Glibc
package import LedgerCore
package import NodeSupport
package import Synchronization
import Vault

/// `DIR/lost`: this member's versions that are on the ledger but missing here, because they are
/// newer than the restored backup or had too few fragments when indexed. Each entry is a record (16
/// bytes), a version (4, big-endian) and a locator (16).
///
/// The index omits them, but a record's next version is still numbered after them.
///
/// A lost consent is stored as version 0, with the halves of its transaction id as record and
/// locator. An entry with the greatest version says that its locator was recovered.
package final class LostVersions: Sendable {
    package struct Version: Hashable {
        package let record: Identifier
        package let number: UInt32
    }

    package struct Known {
        package var versions: [Identifier: Version] = [:]
        var newest: [Identifier: UInt32] = [:]

        var consents: Set<Digest> = []
        /// The record of each lost version, in the order of the file.
        var records: [Identifier] = []
        /// Records whose first version is lost.
        var created: Set<Identifier> = []
        /// The locators of versions that another member has returned.
        var recovered: Set<Identifier> = []

        mutating func add(_ version: Version, _ locator: Identifier) {
            guard version.number > 0 else {
                if let id = Digest(version.record.bytes + locator.bytes) { consents.insert(id) }
                return
            }
            guard version.number < .max else {
                if versions.removeValue(forKey: locator)?.number == 1 {
                    created.remove(version.record)
                }
                recovered.insert(locator)
                return
            }
            versions[locator] = version
            records.append(version.record)
            if version.number == 1 { created.insert(version.record) }
            newest[version.record] = max(newest[version.record] ?? 0, version.number)
        }
    }

    private let path: String
    /// The time of the restored backup, in ms since 1970; `nil` once this node has caught up. After
    /// that, anything missing is damage.
    package let backupMs: UInt64?
    /// Whether more lost versions may still be found.
    package var mayGrow: Bool { backupMs != nil }
    package let known: Mutex<Known>

    private static let entryBytes = 2 * Identifier.size + 4
    /// Some ten million versions.
    private static let bytesMax = 512 << 20

    package init(_ directory: DataDirectory) throws {
        path = directory.lost
        if FileSystem.exists(directory.restored) {
            let text = try FileSystem.read(directory.restored, limitBytes: 32)
            backupMs = UInt64(String(decoding: text, as: UTF8.self).dropLast()) ?? 0
        } else {
            backupMs = nil
        }
        var known = Known()
        if let bytes = try FileSystem.readIfPresent(path, limitBytes: LostVersions.bytesMax) {
            // A crash may have torn the last entry; it will be recorded again.
            for start in stride(
                from: 0, through: bytes.count - LostVersions.entryBytes,
                by: LostVersions.entryBytes)
            {
                let entry = bytes[start..<start + LostVersions.entryBytes]
                guard let record = Identifier(entry.prefix(Identifier.size)),
                    let locator = Identifier(entry.suffix(Identifier.size))
                else { continue }
                let number = entry.dropFirst(Identifier.size).prefix(4)
                    .reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
                known.add(Version(record: record, number: number), locator)
            }
        }
        self.known = Mutex(known)
    }

    /// The newest lost version of a record; `nil` where none is.
    func newest(_ record: Identifier) -> UInt32? { known.withLock { $0.newest[record] } }

    /// Whether a write is lost, or the whole record that satisfied its condition.
    func includes(_ write: Attachment.WriteAttachment) -> Bool {
        known.withLock {
            $0.versions[write.locator] != nil || write.satisfiedBy.map($0.created.contains) == true
        }
    }

    /// The record of each lost version, in the order in which they were found.
    package func records(from position: Int) -> [Identifier] {
        known.withLock { Array($0.records.dropFirst(position)) }
    }

    /// How many versions are lost.
    package var count: Int { known.withLock { $0.versions.count } }

    /// How many more were lost, and have been recovered.
    package var recoveredCount: Int { known.withLock { $0.recovered.count } }

    /// Records that a lost version is in the vault and the index again.
    package func noteRecovered(_ row: VersionRow) throws {
        try note(Version(record: row.record, number: .max), row.locator)
    }

    /// The locators of all lost versions.
    package var locators: Set<Identifier> { known.withLock { Set($0.versions.keys) } }

    /// The consents whose terms this node has lost.
    package var consents: Set<Digest> { known.withLock { $0.consents } }

    /// Records a consent as lost.
    package func note(consent id: Digest) throws {
        guard !consents.contains(id), let record = Identifier(id.bytes.prefix(Identifier.size)),
            let locator = Identifier(id.bytes.suffix(Identifier.size))
        else { return }
        try note(Version(record: record, number: 0), locator)
    }

    /// Whether a version that a transaction wrote is lost. After a restore, any version missing
    /// from the vault is recorded as lost.
    func holds(
        _ locator: Identifier, of transaction: UnverifiedTransaction, _ vault: Vault
    ) throws -> Bool {
        if known.withLock({ $0.versions[locator] != nil }) { return true }
        guard mayGrow, try !vault.hasWhole(locator) else { return false }
        try note(locator, of: transaction)
        return true
    }

    /// Records a transaction's version as lost.
    func note(_ locator: Identifier, of transaction: UnverifiedTransaction) throws {
        let writes = try RecordsCommand.writes(transaction.intent.command)
        for (write, place) in zip(writes, transaction.attachment.writes)
        where place.locator == locator {
            try note(Version(record: write.record, number: write.previous + 1), locator)
        }
    }

    /// The lost versions of a record: their numbers, by locator.
    package func versions(of record: Identifier) -> [Identifier: UInt32] {
        // There may be millions, and most records have none.
        guard newest(record) != nil else { return [:] }
        return known.withLock { $0.versions }.filter { $0.value.record == record }
            .mapValues(\.number)
    }

    private func note(_ version: Version, _ locator: Identifier) throws {
        let number = withUnsafeBytes(of: version.number.bigEndian) { [UInt8]($0) }
        let entry = version.record.bytes + number + locator.bytes
        let descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw FileStream.failure("cannot write", path) }
        defer { close(descriptor) }
        // Overwrite a torn last entry.
        let end = Int(lseek(descriptor, 0, SEEK_END)) / entry.count * entry.count
        guard pwrite(descriptor, entry, entry.count, off_t(end)) == entry.count,
            fsync(descriptor) == 0
        else { throw FileStream.failure("cannot write", path) }
        known.withLock { $0.add(version, locator) }
    }
}
