import CairnKit
import Glibc

/// Creates a data directory from a continuous backup, atomically.
struct ContinuousRestore {
    /// What opens the backup.
    enum Key {
        case offline(OfflineKey)
        case node(NodeIdentity)
    }

    let location: BackupLocation
    let key: Key
    let features: [any Feature.Type]
    /// Whether every storage backend becomes a folder in the new directory.
    let usesLocalStorage: Bool

    func run(to directory: DataDirectory) async throws -> Restore.Summary {
        // A running node keeps adding objects. The second listing is sure to include all objects up
        // to the first listing's newest commit.
        let first = try await location.listing()
        let listing = try await location.listing()
        guard let base = first.base, let last = first.newest(.commit) else {
            throw NodeError(
                .notFound, "\(location.name) contains no complete continuous backup",
                hint:
                    "give the target of `cairn serve --backup-to`; one that `cairn backup` "
                    + "made needs --keys"
            )
        }
        try Restore.requirePlace(for: directory)
        let draft = try RestoreDraft(for: directory)
        defer { draft.discard() }
        let (network, keys) = try await restoreKeys(
            listing.all.last { $0.kind == .keys && $0.series == base.series }, draft.directory)
        let source = BackupSource(
            location: location,
            seal: AccessSeal(network: network) { [keys.storageRoot] + keys.earlierStorageRoots })
        let reached = UInt64(networkOrder: try await source.read(base))
        let log = listing.all.filter {
            $0.series == base.series && [.changes, .commit].contains($0.kind)
                && $0.number >= base.number
                && ($0.number <= last.number || $0.number < reached)
        }
        guard let end = log.last, end.number >= reached - 1,
            end.number - base.number == log.count - 1
        else {
            throw source.damaged("an object of its log is missing")
        }
        var replay = try BackupReplay(source, into: draft.directory)
        defer { replay.close() }
        for object in (0..<base.detail).map({ base.with(.snapshot, detail: $0) }) + log {
            try await replay.apply(BackupEntry.all(in: source.read(object)))
        }
        guard var point = replay.point else { throw source.damaged("its log has no commit") }
        if listing.newest(.abandoned) != nil { point.hasAllAcknowledged = false }
        try FormerBackups.note(location, in: draft.directory)
        if usesLocalStorage { try PackRestore.useLocalStorage(draft.directory) }
        try await replay.finish(signer: CatalogueSigning.signer(keys))
        try draft.finish(point, from: nil, features.all((any BackupParticipant.Type).self))
        return Restore.Summary(
            network: network, createdMs: point.timeMs, files: replay.sizes.count,
            bytes: replay.sizes.values.reduce(0, +), isAbandoned: listing.newest(.abandoned) != nil)
    }

    private func restoreKeys(_ object: BackupObject?, _ draft: DataDirectory) async throws -> (
        Digest, NodeKeys
    ) {
        guard let object, let sealed = try await location.log.get(object.name, nil) else {
            throw NodeError(.damaged, "the backup in \(location.name) lacks the node's keys")
        }
        let opened: [UInt8]? =
            switch key {
            case .offline(let key):
                EscrowSeal.open(sealed, with: key.key, context: Array(object.name.utf8))
            case .node(let own):
                own.node.bytes.starts(with: object.node)
                    ? own.genesis.digest.bytes + own.keys.rendered : nil
            }
        guard let opened, let network = Digest(opened.prefix(Digest.size)) else {
            throw NodeError(
                .forbidden,
                "cannot decrypt \(location.name): it was made for another key, or was altered",
                hint: "use that node's recovery.key, or the private half of its --backup-key")
        }
        try FileSystem.writePrivate(Array(opened.dropFirst(Digest.size)), to: draft.nodeKeys)
        return (network, try NodeKeys.read(draft.nodeKeys))
    }
}

/// Reads and decrypts the objects of a continuous backup.
struct BackupSource {
    let location: BackupLocation
    let seal: AccessSeal

    func read(_ object: BackupObject) async throws -> [UInt8] {
        try await read(object.name, at: location.log)
    }
    func blob(_ name: String) async throws -> [UInt8] { try await read(name, at: location.blobs) }

    private func read(_ name: String, at backend: any StorageBackend) async throws -> [UInt8] {
        let place = "\(backend.place)/\(FragmentPath.path(name))"
        guard let bytes = try await backend.get(name, nil) else {
            throw damaged("\(place) is missing")
        }
        do { return try seal.open(bytes, number: AccessSeal.number(ofObject: name)) } catch {
            throw damaged("\(place) was altered")
        }
    }

    func damaged(_ what: String) -> NodeError {
        NodeError(
            .damaged, "the backup in \(location.name) is damaged: \(what)",
            hint: "if the node still has its data, delete any altered object and restart the node, "
                + "which repairs the backup; otherwise use another copy")
    }
}

/// Applies a backup's entries to a new directory.
private struct BackupReplay {
    private static let packsAtOnce = 16

    private let source: BackupSource
    private let directory: DataDirectory
    private let keys: KeyValueStore
    /// Records under 0 ‖ id, and small packs under 1 ‖ id. Only those left at the end are restored.
    private let packs: KeyValueStore
    private(set) var point: RestorePoint?
    /// Of the files and packs.
    private(set) var sizes: [String: UInt64] = [:]

    init(_ source: BackupSource, into directory: DataDirectory) throws {
        self.source = source
        self.directory = directory
        try FileSystem.makeDirectory(directory.keyrings, mode: 0o700)
        keys = try KeyValueStore.open(path: directory.keyrings)
        packs = try KeyValueStore.open(path: directory.path + "/packs")
    }

    func close() { for store in [keys, packs] { store.close() } }

    mutating func apply(_ entries: [BackupEntry]) async throws {
        var keyRows = [KeyValueRow]()
        var packRows = [KeyValueRow]()
        for entry in entries {
            switch entry.kind {
            case .write: try write(entry.value, entry)
            case .writeBlob:
                try await write(source.blob(String(decoding: entry.value, as: UTF8.self)), entry)
            case .removeFile:
                let path = try path(entry)
                if sizes.removeValue(forKey: path) != nil { try FileSystem.remove(path) }
            case .putKey: keyRows.append(KeyValueRow(entry.key, entry.value))
            case .removeKey: keyRows.append(KeyValueRow(entry.key, nil))
            case .putPack: packRows.append(KeyValueRow([0] + entry.key, entry.value))
            case .packBytes: packRows.append(KeyValueRow([1] + entry.key, entry.value))
            case .removePack: packRows += [0, 1].map { KeyValueRow([$0] + entry.key, nil) }
            case .commit: point = try RestorePoint(json: entry.value)
            }
        }
        try keys.apply(keyRows, durable: false)
        try packs.apply(packRows, durable: false)
    }

    private func path(_ entry: BackupEntry) throws -> String {
        let path = String(decoding: entry.key, as: UTF8.self)
        guard !Restore.parts(path).isEmpty else { throw source.damaged("it names a file outside") }
        return "\(directory.path)/\(path)"
    }

    private mutating func write(_ bytes: [UInt8], _ entry: BackupEntry) throws {
        let path = try path(entry)
        let offset = off_t(clamping: entry.offset)
        if sizes[path] == nil { try FileSystem.writePrivate([], to: path) }
        let file = open(path, O_WRONLY | O_CLOEXEC)
        defer { Glibc.close(file) }
        errno = file < 0 ? errno : ENOSPC  // A short write sets none.
        guard file >= 0, ftruncate(file, offset) == 0,
            pwrite(file, bytes, bytes.count, offset) == bytes.count
        else {
            throw FileStream.failure("cannot write", path)
        }
        sizes[path] = entry.offset + UInt64(bytes.count)
    }

    /// Makes the files durable, and puts the packs at the storage backends and into the catalogue.
    mutating func finish(signer: CatalogueSigner) async throws {
        for path in sizes.keys { try FileStream(reading: path).sync() }
        try keys.flush()
        var storage = try PackRestore(directory)
        try await Vault.makeCatalogue(in: directory.path, signer: signer) { append in
            var page: [PackRecord] = []
            repeat {
                let start: [UInt8] =
                    exchange(&page, with: []).last.map { [0] + $0.pack.bytes + [0] } ?? [0]
                try packs.scan(from: start, to: [1]) { _, value in
                    page.append(try PackRecord(row: [UInt8](value)))
                    return page.count < Self.packsAtOnce ? .continue : .stop
                }
                for record in page {
                    let id = record.pack.bytes
                    let bytes =
                        if let small = try packs.get([1] + id) { small } else {
                            try await source.blob(BackupUploader.blobName(id))
                        }
                    try await storage.put(bytes, as: record)
                    try append(record)
                    sizes["\(record.pack)"] = UInt64(record.size)
                }
            } while !page.isEmpty
        }
        close()
        FileSystem.removeTree(packs.path)
    }
}
