import CairnKit

/// Ships a node's changes round by round. Each round that found any ends with a commit.
struct BackupLog {
    static let generationPath = "keys/keyrings.generation"
    private static let overflow = NodeError(.busy, "the backup's target is too slow for the writes")

    private let node: CairnNode
    private let plan: BackupPlan
    private let key: OfflinePublicKey
    private(set) var writer: EntryWriter
    private var files: FileFollower
    private var layout: (channels: [String], items: [BackupItem])?
    /// As they were last shipped.
    private var generation: [UInt8] = []
    private var nodeKeys: [UInt8] = []

    private var vault: Vault { node.records.committer.vault }

    init(_ node: CairnNode, _ plan: BackupPlan, _ key: OfflinePublicKey, _ writer: EntryWriter) {
        self.node = node
        self.plan = plan
        self.key = key
        self.writer = writer
        files = FileFollower(node.configuration.directory)
        vault.catalogue.changes.restart()
        vault.keystore.store.changes.restart()
    }

    /// The snapshot that makes all earlier rounds unnecessary.
    mutating func beginSnapshot() -> BackupSnapshot {
        generation = []
        writer.uploader.forgetUses()
        return BackupSnapshot(
            first: writer.next.with(.snapshot), files: files, vault: vault,
            uploader: writer.uploader)
    }

    /// Ships the chain, then packs, then keys. Data is durable before anything that refers to it.
    mutating func round() async throws {
        let timeMs = node.records.clock()
        let height = node.engine.heads.height
        let items = try items()
        try await files.addChanges(of: items, to: &writer)
        // A pack that is gone was merged into one that must be in the same commit.
        while try await !addPacks() {}
        let keystore = vault.keystore
        let (current, rows) = keystore.withGeneration { ($0, keystore.store.changes.take()) }
        guard let rows else { throw Self.overflow }
        try await writer.add(keys: rows)
        if exchange(&generation, with: current) != current {
            try await writer.add(
                BackupEntry(
                    kind: .write, key: Array(Self.generationPath.utf8), value: current + current))
        }
        guard writer.hasEntries else { return try await shipNodeKeys() }
        try node.configuration.directory.requireGenesis()
        let point = RestorePoint(timeMs: timeMs, hasAllAcknowledged: plan.waits)
        try await writer.add(BackupEntry(kind: .commit, value: try canonicalJSON(point)))
        let (object, content) = writer.take()
        let name = object.with(.commit, detail: height).name
        let encrypted = try writer.uploader.encrypted(content, as: name)
        // After encrypting, since the storage root key may have been rotated meanwhile.
        try await shipNodeKeys()
        try await writer.uploader.put(encrypted, as: name, at: plan.location.log)
    }

    private mutating func items() throws -> [BackupItem] {
        let channels = try node.configuration.directory.channelNames()
        if let layout, layout.channels == channels { return layout.items }
        let items =
            BackupItem.all(node.features, node.services[FeatureStores.self], channels: channels)
            + BackupWriter.keyFiles.map { .file($0) } + [.folder(BackupFolder("wallets"))]
        layout = (channels, items)
        return items
    }

    /// Returns whether every new pack could be read.
    private mutating func addPacks() async throws -> Bool {
        guard let rows = vault.catalogue.changes.take() else { throw Self.overflow }
        var hasAll = true
        var seen = Set<[UInt8]>()
        let vault = vault
        for row in rows.reversed() where seen.insert(row.key).inserted {
            if let record = row.value {
                if try await !writer.add(pack: record, of: vault) { hasAll = false }
            } else {
                try await writer.add(BackupEntry(kind: .removePack, key: row.key))
            }
        }
        return hasAll
    }

    private mutating func shipNodeKeys() async throws {
        let current = node.identity.keys.rendered
        guard exchange(&nodeKeys, with: current) != current else { return }
        let name = writer.next.with(.keys).name
        let sealed = try EscrowSeal.seal(
            node.identity.genesis.digest.bytes + current, to: key.key, context: Array(name.utf8))
        try await writer.uploader.put(sealed, as: name, at: plan.location.log)
    }
}

/// A copy of everything, made beside the log. Replaying the log on it makes it consistent.
struct BackupSnapshot: Sendable {
    private static let rowsAtOnce = 4_096

    let first: BackupObject
    let files: FileFollower
    let vault: Vault
    let uploader: BackupUploader

    /// Uploads its parts, and returns the name of the object that will complete it.
    func write() async throws -> (end: BackupObject, weight: Int) {
        try await uploader.deleteUnused { $0.kind == .snapshot }
        try await uploader.listBlobs()
        var writer = EntryWriter(uploader, first: first)
        try await files.addAll(to: &writer)
        var packs: [Identifier] = []
        repeat {
            packs = try vault.packs(after: packs.last, limit: Self.rowsAtOnce)
            for pack in packs {
                try Task.checkCancellation()
                if let record = try vault.mirrored(pack: pack) {
                    try await writer.add(pack: record, of: vault)
                }
            }
        } while !packs.isEmpty
        var rows: [KeyValueRow] = []
        repeat {
            let start = exchange(&rows, with: []).last.map { $0.key + [0] } ?? []
            try vault.keystore.store.scan(from: start, to: nil) { key, value in
                rows.append(KeyValueRow([UInt8](key), [UInt8](value)))
                return rows.count < Self.rowsAtOnce ? .continue : .stop
            }
            try await writer.add(keys: rows)
        } while !rows.isEmpty
        try await writer.flush()
        return (first.with(.snapshotEnd, detail: writer.next.detail), writer.weight)
    }
}
