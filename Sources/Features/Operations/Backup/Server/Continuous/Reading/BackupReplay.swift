import CairnKit
import Erasure
import Glibc

/// Applies a backup's entries to a new directory.
struct BackupReplay {
    /// Which of an object's entries count.
    enum Scope {
        case everything
        /// Keys and packs.
        case vault
        /// The receipts of erasures that the files so far do not know.
        case receipts
        /// Keys, and those receipts.
        case keys
    }

    private static let packsAtOnce = 16
    private static let receiptPrefix = "erasures/"
    private static let receiptSuffix = ".receipt"

    private let history: BackupHistory
    private let directory: DataDirectory
    private var keys: KeyValueStore
    /// Records under 0 ‖ id, and small packs under 1 ‖ id. Only those left at the end are restored.
    private let packs: KeyValueStore
    private(set) var point: RestorePoint?
    /// Of the files and packs.
    private(set) var sizes: [String: UInt64] = [:]

    private var laterErasures: ErasedSince { ErasedSince(directory.path) }

    init(_ history: BackupHistory, into directory: DataDirectory) throws {
        self.history = history
        self.directory = directory
        keys = try Self.openKeys(directory)
        packs = try KeyValueStore.open(path: directory.path + "/packs")
    }

    private static func openKeys(_ directory: DataDirectory) throws -> KeyValueStore {
        try FileSystem.makeDirectory(directory.keyrings, mode: 0o700)
        return try KeyValueStore.open(path: directory.keyrings)
    }

    func close() { for store in [keys, packs] { store.close() } }

    /// Removes all that it has written.
    func undo() throws {
        close()
        for store in [keys, packs] { FileSystem.removeTree(store.path) }
        for path in sizes.keys { try FileSystem.remove(path) }
    }

    /// - Throws: `BackupDamage`.
    mutating func apply(_ object: BackupObject, _ scope: Scope) async throws {
        var keyRows = [KeyValueRow]()
        var packRows = [KeyValueRow]()
        for entry in try BackupEntry.all(in: await history.read(object)) {
            switch entry.kind {
            case .write, .writeBlob, .removeFile: try await apply(file: entry, scope)
            case .putKey, .putEarlierKey: keyRows.append(KeyValueRow(entry.key, entry.value))
            case .removeKey: keyRows.append(KeyValueRow(entry.key, nil))
            case .putPack: packRows.append(KeyValueRow([0] + entry.key, entry.value))
            case .packBytes: packRows.append(KeyValueRow([1] + entry.key, entry.value))
            case .removePack: packRows += [0, 1].map { KeyValueRow([$0] + entry.key, nil) }
            case .commit: point = try RestorePoint(json: entry.value)
            }
        }
        guard scope != .receipts else { return }
        try keys.apply(keyRows, durable: false)
        if scope != .keys { try packs.apply(packRows, durable: false) }
    }

    /// Takes the keystore of a later commit. A damaged object of the log costs only its own rows.
    ///
    /// - Returns: `false` if the snapshot is damaged.
    mutating func replaceKeys(along route: BackupRoute) async throws -> Bool {
        keys.close()
        FileSystem.removeTree(keys.path)
        keys = try Self.openKeys(directory)
        for object in route.parts + route.log {
            do { try await apply(object, .keys) } catch is BackupDamage {
                guard object.kind.isLog else { return false }
            }
        }
        return true
    }

    /// Takes the receipts of a later commit, as far as they are intact.
    mutating func collectReceipts(along route: BackupRoute) async throws {
        for object in route.parts + route.log {
            do { try await apply(object, .receipts) } catch is BackupDamage { continue }
        }
    }

    func put(generation: [UInt8]) throws {
        try FileSystem.writePrivate(generation + generation, to: directory.keyrings + ".generation")
    }

    private mutating func apply(file entry: BackupEntry, _ scope: Scope) async throws {
        let name = String(decoding: entry.key, as: UTF8.self)
        guard !Restore.parts(name).isEmpty else {
            throw NodeError(.damaged, "the backup names a file outside the data directory")
        }
        var path = "\(directory.path)/\(name)"
        if scope != .everything {
            // The first whole copy counts, since an attack may have changed or deleted the file.
            guard scope != .vault, sizes[path] == nil, let id = Self.receiptID(name),
                !hasLaterReceipt(id)
            else { return }
            path = laterReceiptPath(id)
        }
        switch entry.kind {
        case .removeFile: if sizes.removeValue(forKey: path) != nil { try FileSystem.remove(path) }
        case .writeBlob:
            let blob = String(decoding: entry.value, as: UTF8.self)
            try write(await history.read(blob, at: history.location.blobs), at: entry.offset, path)
        default: try write(entry.value, at: entry.offset, path)
        }
    }

    /// `nil` unless the file is one of the member's own erasure receipts.
    private static func receiptID(_ name: String) -> Digest? {
        guard name.hasPrefix(receiptPrefix), name.hasSuffix(receiptSuffix) else { return nil }
        let hex = name.dropFirst(receiptPrefix.count).dropLast(receiptSuffix.count)
        return Digest(hex: String(hex))
    }

    private func laterReceiptPath(_ id: Digest) -> String {
        "\(laterErasures.folder)/\(id)\(Self.receiptSuffix)"
    }

    private func hasLaterReceipt(_ id: Digest) -> Bool {
        let signed = try? ReceiptFolder(path: laterErasures.folder).read(id)
        return signed?.unchecked?.node.isEmpty == false
    }

    private mutating func write(_ bytes: [UInt8], at start: UInt64, _ path: String) throws {
        let offset = off_t(clamping: start)
        if sizes[path] == nil { try FileSystem.writePrivate([], to: path) }
        let file = open(path, O_WRONLY | O_CLOEXEC)
        defer { Glibc.close(file) }
        errno = file < 0 ? errno : ENOSPC  // A short write sets none.
        guard file >= 0, ftruncate(file, offset) == 0,
            pwrite(file, bytes, bytes.count, offset) == bytes.count
        else {
            throw FileStream.failure("cannot write", path)
        }
        sizes[path] = start + UInt64(bytes.count)
    }

    /// Makes the files durable, takes the storage backends over, and puts the packs there and into
    /// the catalogue.
    ///
    /// - Returns: the damaged packs and receipts, which it leaves out. The node reports the packs'
    ///   versions as lost.
    mutating func finish(signer: CatalogueSigner) async throws -> [String] {
        for path in sizes.keys { try FileStream(reading: path).sync() }
        try keys.flush()
        keys.close()
        try await ProvidersEdit(directory).takeOver(as: NodeIdentity.open(directory))
        let backends = try ProvidersFile.configuration(directory).providers
        var storage = PackRestore(backends)
        var damaged = [String]()
        try await Vault.makeCatalogue(in: directory.path, signer: signer) { append in
            var page: [PackRecord] = []
            repeat {
                page = try records(after: page.last)
                for record in page {
                    do {
                        try await storage.put(bytes(of: record), as: record)
                        try append(record)
                        sizes["\(record.pack)"] = UInt64(record.size)
                    } catch is BackupDamage where record.isHeldByPeers(among: backends) {
                        try append(record)
                    } catch let damage as BackupDamage { damaged.append(damage.description) }
                }
            } while !page.isEmpty
        }
        close()
        FileSystem.removeTree(packs.path)
        return try await damaged + replayLaterErasures()
    }

    /// - Returns: the damaged receipts. They must not prevent going back to before an attack.
    private mutating func replayLaterErasures() async throws -> [String] {
        var damaged = [String]()
        for id in try ReceiptFolder(path: laterErasures.folder).ids() {
            sizes[laterReceiptPath(id)] = nil
            guard !hasLaterReceipt(id) else { continue }
            try FileSystem.remove(laterReceiptPath(id))
            damaged.append("the erasure receipt \(id) was altered")
        }
        try await laterErasures.replay(in: directory, wereSealed: true)
        FileSystem.removeTree(laterErasures.folder)
        return damaged
    }

    private func records(after last: PackRecord?) throws -> [PackRecord] {
        var page = [PackRecord]()
        try packs.scan(from: last.map { [0] + $0.pack.bytes + [0] } ?? [0], to: [1]) { _, value in
            page.append(try PackRecord(row: [UInt8](value)))
            return page.count < Self.packsAtOnce ? .continue : .stop
        }
        return page
    }

    private func bytes(of record: PackRecord) async throws -> [UInt8] {
        if let small = try packs.get([1] + record.pack.bytes) { return small }
        return try await history.read(
            BackupUploader.blobName(record.pack.bytes), at: history.location.blobs)
    }
}
