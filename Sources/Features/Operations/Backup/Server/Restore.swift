package import CairnKit

/// Creates a node's data directory from a backup, atomically.
package struct Restore: Sendable {
    private let source: BackupTarget
    private let keys: String
    private let directory: DataDirectory
    private let participants: [any BackupParticipant.Type]
    private let stores: [StoreDeclaration]
    private let siteFiles: [SiteFile]
    var mode = RestoreMode()

    /// What was restored.
    package struct Summary: Sendable {
        package let network: Digest
        package let createdMs: UInt64
        package let files: Int
        package let bytes: UInt64
        /// Whether the node went on without this continuous backup.
        var isAbandoned = false
        /// The damaged objects that a continuous backup was restored without.
        var damage: [String] = []
        /// Whether that has cost any records.
        var hasLoss = false
    }

    /// - Parameters:
    ///   - source: the folder of the backup.
    ///   - keys: the file of sealed keys.
    ///   - directory: does not exist, or is empty.
    package init(
        from source: String, keys: String, to directory: DataDirectory, features: [any Feature.Type]
    ) {
        participants = features.all((any BackupParticipant.Type).self)
        stores = features.stores.filter(\.isBackedUp)
        siteFiles = features.siteFiles
        self.source = BackupTarget(path: DataDirectory(source).path)
        self.keys = keys
        self.directory = directory
    }

    /// Copies and checks every file in a temporary folder, then renames that folder into place.
    package func run(passphrase: String) throws -> Summary {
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
        for file in manifest.files { try restore(file, to: draft.directory) }
        for file in siteFiles { try file.decrypt(in: draft.directory) }
        if mode.isDrill { try PackRestore.useLocalStorage(draft.directory) }
        try draft.finish(
            RestorePoint(timeMs: manifest.createdMs), from: source.path, participants, mode)
        return Summary(
            network: Digest(manifest.network) ?? .zero, createdMs: manifest.createdMs,
            files: manifest.files.count, bytes: manifest.files.reduce(0) { $0 + $1.bytes })
    }

    /// Like `run(passphrase:)`, for keys that were encrypted to an offline key.
    package func run(offline key: OfflineKey) throws -> Summary {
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
        return try run(passphrase: text)
    }

    private func requirePair(_ manifest: WireBackupManifest, _ head: WireKeysBackupHead) throws {
        guard manifest.network == head.network, manifest.node == head.node else {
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

    private func restore(_ file: WireBackupFile, to draft: DataDirectory) throws {
        guard isData(file.path), let digest = Digest(file.digest) else {
            throw damaged("its manifest lists an unexpected file")
        }
        let input: FileStream
        do {
            input = try FileStream(reading: source.object(digest))
        } catch {
            throw damaged("the content of \(file.path) is missing")
        }
        let output = try create(file.path, in: draft)
        let read: (Digest, UInt64)? =
            if let cipher = try ChannelCipher(file.path, NodeIdentity.open(draft)) {
                try cipher.decrypt(input, to: output)
            } else {
                try input.digest(passingTo: output.write)
            }
        guard let read, read == (digest, file.bytes) else {
            throw damaged("the content of \(file.path) was altered")
        }
        try output.sync()
    }

    private func damaged(_ what: String) -> NodeError {
        NodeError(
            .damaged, "the backup in \(source.path) is damaged: \(what)",
            hint: "use another copy of the backup; nothing was restored")
    }

    private func create(_ path: String, in draft: DataDirectory) throws -> FileStream {
        let place = "\(draft.path)/\(path)"
        if let slash = place.lastIndex(of: "/") {
            try FileSystem.makeDirectory(String(place[..<slash]), mode: 0o700)
        }
        return try FileStream(creating: place)
    }

    private func restoreKeys(
        _ sealed: KeysBackup, _ file: FileStream, _ passphrase: String, to draft: DataDirectory
    ) throws {
        try FileSystem.makeDirectory(draft.keyrings, mode: 0o700)
        let store = try KeyValueStore.open(path: draft.keyrings)
        defer { store.close() }
        try sealed.open(keys, file, passphrase: passphrase) { chunk in
            for file in chunk.files {
                guard Restore.isKey(file.path) else {
                    throw NodeError(.damaged, "\(keys) lists an unexpected file")
                }
                let output = try create(file.path, in: draft)
                try output.write([UInt8](file.content))
                try output.sync()
            }
            var batch = WriteBatch()
            for row in chunk.rows { batch.put([UInt8](row.key), [UInt8](row.value)) }
            if !chunk.rows.isEmpty { try store.write(batch, durable: true) }
        }
        try store.flush()
    }

    /// Accepts only paths as ``Backup`` writes them, so that none escapes the folder.
    func isData(_ path: String) -> Bool {
        let files = ["genesis.cairn", "snapshot.cairn", "lost"] + siteFiles.map(\.backupName)
        if files.contains(path) { return true }
        let parts = Restore.parts(path)
        switch (parts.first, parts.count) {
        case ("chain", 2), ("catalogue", 2), ("evidence", 2), ("timestamps", 2), ("witness", 2):
            return true
        case ("peer", 2): return ["signatures", "addresses"].contains(parts[1])
        case ("providers", 4), ("outbox", 2): return true
        case ("channels", 4): return ["chain", "evidence", "peer"].contains(parts[2])
        case ("access", 3): return ["log", "beside"].contains(parts[1])
        default:
            let folder = parts.dropLast().joined(separator: "/")
            return stores.contains { $0.path == folder }
                || participants.contains { $0.backupFolders.contains { $0.path == folder } }
        }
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
