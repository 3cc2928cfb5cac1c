package import CairnKit
import Erasure

/// Creates a node's data directory from a periodic backup and its keys, atomically.
package struct Restore: Sendable {
    private let source: BackupTarget
    private let keys: String
    private let directory: DataDirectory
    private let features: [any Feature.Type]
    var mode = RestoreMode()

    /// What was restored.
    package struct Summary: Sendable {
        package let network: Digest
        package let createdMs: UInt64
        package let files: Int
        package let bytes: UInt64
        /// Whether the node went on without this continuous backup.
        var isAbandoned = false
        /// The damaged objects that it was restored without.
        package var damage: [String] = []
        /// Whether that has cost any records.
        var hasLoss = false
        /// Whether the node acknowledged nothing that the backup lacks.
        var hasAllAcknowledged = false

        /// What the operator must know unless the backup is known to have every write.
        package var caveat: String? {
            guard !hasAllAcknowledged else { return nil }
            return "INCOMPLETE unless the node wrote nothing after "
                + "\(Instant.format(Int64(clamping: createdMs))), which this backup cannot tell. "
                + "Charts that may lack records say so until staff go through Lost records."
        }
    }

    /// - Parameters:
    ///   - source: the folder of the backup.
    ///   - keys: the file of sealed keys.
    ///   - directory: does not exist, or is empty.
    package init(
        from source: String, keys: String, to directory: DataDirectory, features: [any Feature.Type]
    ) {
        self.features = features
        self.source = BackupTarget(path: DataDirectory(source).path)
        self.keys = keys
        self.directory = directory
    }

    /// Copies and checks every file in a temporary folder, then renames that folder into place.
    package func run(passphrase: String) async throws -> Summary {
        guard let manifest = try source.read() else {
            throw NodeError(
                .notFound, "\(source.path) contains no complete backup",
                hint: "specify the directory that was passed to cairn backup --to")
        }
        try RestoreDraft.requirePlace(for: directory)
        let (sealed, file) = try KeysBackup.read(keys)
        try requirePair(manifest, sealed.head)
        let draft = try RestoreDraft(for: directory)
        defer { draft.discard() }
        // The keys first: a wrong passphrase should not cost the time of all the rest.
        try restoreKeys(sealed, file, passphrase, to: draft.directory)
        var lostPacks = [String]()
        do {
            if manifest.version == BackupTarget.version {
                lostPacks = try await replay(
                    of: Digest(manifest.network) ?? .zero, into: draft.directory)
            } else {
                try await ObjectStoreRestore(
                    source: source, draft: draft.directory, features: features
                ).run(manifest, mode)
            }
        } catch let damage as BackupDamage { throw source.damaged(damage.description) }
        try await ErasedSince(source.path).replay(in: draft.directory)
        try draft.finish(
            RestorePoint(timeMs: manifest.createdMs), from: source.path,
            features.all((any BackupParticipant.Type).self), mode)
        return Summary(
            network: Digest(manifest.network) ?? .zero, createdMs: manifest.createdMs,
            files: manifest.files.count, bytes: manifest.files.reduce(0) { $0 + $1.bytes },
            damage: lostPacks, hasLoss: !lostPacks.isEmpty)
    }

    /// - Returns: the damaged packs, which it leaves out.
    private func replay(of network: Digest, into draft: DataDirectory) async throws -> [String] {
        let keys = try NodeKeys.read(draft.nodeKeys)
        let seal = AccessSeal(network: network) { [keys.storageRoot] + keys.earlierStorageRoots }
        let history = try await BackupHistory(source.location, seal)
        guard let commit = try await history.lastCommit(),
            let route = try await history.route(to: commit.position)
        else { throw source.damaged("it has no complete snapshot") }
        var replay = try BackupReplay(history, into: draft)
        defer { replay.close() }
        for object in route.parts + route.log { try await replay.apply(object, .everything) }
        if mode.usesLocalStorage { try PackRestore.useLocalStorage(draft) }
        return try await replay.finish(signer: CatalogueSigning.signer(keys))
    }

    /// Like `run(passphrase:)`, for keys that were encrypted to an offline key.
    package func run(offline key: OfflineKey) async throws -> Summary {
        let head = try KeysBackup.read(keys).keys.head
        let passphrase = EscrowSeal.open(
            [UInt8](head.sealed), with: key.key, context: BackupWriter.offlineContext(head))
        guard let passphrase, let text = String(validating: passphrase, as: UTF8.self) else {
            throw NodeError(
                .forbidden,
                head.sealed.isEmpty
                    ? "\(keys) is encrypted with a passphrase, not an offline key"
                    : "cannot decrypt \(keys): it was encrypted to another offline key",
                hint: "use the passphrase or offline key that this backup was made with")
        }
        return try await run(passphrase: text)
    }

    private func requirePair(_ manifest: WireBackupManifest, _ head: WireKeysBackupHead) throws {
        // Escrow holders have the keys of the member's newest primary, which this then restores.
        guard manifest.network == head.network, manifest.node == head.node || manifest.hasEscrow
        else {
            throw NodeError(
                .conflict, "the data and the keys belong to different nodes",
                hint: "specify the key file written by the same cairn backup")
        }
        guard manifest.generation == head.generation || head.createdMs >= manifest.createdMs else {
            throw NodeError(
                .conflict, "the keys are older than the data and cannot decrypt all of it",
                hint: "specify the newest key file")
        }
    }

    func restoreKeys(
        _ sealed: KeysBackup, _ file: FileStream, _ passphrase: String, to draft: DataDirectory
    ) throws {
        try FileSystem.makeDirectory(draft.keyrings, mode: 0o700)
        let store = try KeyValueStore.open(path: draft.keyrings)
        defer { store.close() }
        try sealed.open(keys, file, passphrase: passphrase) { chunk in
            for file in chunk.files {
                if file.path == KeyRowLog.Reference.name {
                    try KeyRowLog.Reference([UInt8](file.content), in: keys)
                        .replay(KeyRowLog.path(beside: keys), into: store)
                    continue
                }
                guard Restore.isKey(file.path) else {
                    throw NodeError(.damaged, "\(keys) lists an unexpected file")
                }
                let output = try draft.createFile(file.path)
                try output.write([UInt8](file.content))
                try output.sync()
            }
            var batch = WriteBatch()
            for row in chunk.rows { batch.put([UInt8](row.key), [UInt8](row.value)) }
            if !chunk.rows.isEmpty { try store.write(batch, durable: true) }
        }
        try store.flush()
    }

    private static func isKey(_ path: String) -> Bool {
        let parts = parts(path)
        return parts.count == 2 && (parts[0] == "keys" || parts[0] == "wallets")
    }

    static func parts(_ path: String) -> [String] {
        let parts = path.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        // People name wallets and folders as they like, and a backup takes them all.
        let isPlain = parts.allSatisfy { part in
            !part.isEmpty && part != "." && part != ".."
                && part.utf8.allSatisfy { $0 != 0 && $0 != UInt8(ascii: "/") }
        }
        return isPlain ? parts : []
    }
}

extension BackupTarget {
    func damaged(_ what: String) -> NodeError {
        NodeError(
            .damaged, "the backup in \(path) is damaged: \(what)",
            hint: "use another copy of the backup; nothing was restored")
    }
}

extension DataDirectory {
    /// Creates a file and its folders.
    func createFile(_ name: String) throws -> FileStream {
        let place = "\(path)/\(name)"
        if let slash = place.lastIndex(of: "/") {
            try FileSystem.makeDirectory(String(place[..<slash]), mode: 0o700)
        }
        return try FileStream(creating: place)
    }
}
