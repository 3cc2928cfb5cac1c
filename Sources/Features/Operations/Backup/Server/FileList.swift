import CairnKit

/// The files of a backup, gathered one after the other.
struct FileList {
    private let source: DataDirectory
    private let target: BackupTarget
    private let identity: NodeIdentity
    private let known: [String: WireBackupFile]
    private(set) var files: [WireBackupFile] = []
    private(set) var copiedBytes: UInt64 = 0

    init(
        source: DataDirectory, target: BackupTarget, before: WireBackupManifest?,
        identity: NodeIdentity
    ) {
        self.identity = identity
        self.source = source
        self.target = target
        known = Dictionary(
            (before?.files ?? []).map { ($0.path, $0) }, uniquingKeysWith: { first, _ in first })
    }

    /// Adds everything but keys.
    mutating func addAll(of features: [any Feature.Type]) throws {
        let stores = FeatureStores(features, source, identity)
        for item in BackupItem.all(features, stores, channels: try channelNames()) {
            switch item {
            case .file(let path, let isFixed, let mayLack):
                try add(path, isFixed: isFixed, mayLack: mayLack)
            case .log(let path, let mayLack): try addLog(path, mayLack: mayLack)
            case .folder(let folder, let isFixed): try add(folder, isFixed: isFixed)
            case .store(let store): try add(store)
            case .site(let file): try add(file)
            case .vault:
                try addLog("catalogue", mayLack: false)
                for folder in try ProvidersFile.folders(source) {
                    try addProvider(folder.path, mayLack: folder.isDraining)
                }
            }
        }
    }

    /// A node never removes a channel, so one that the last backup has must still be there.
    private func channelNames() throws -> [String] {
        let earlier = known.keys.filter { $0.hasPrefix("channels/") }
            .compactMap { $0.split(separator: "/").dropFirst().first.map(String.init) }
        return Set(try source.channelNames() + earlier).sorted()
    }

    private mutating func add(_ folder: BackupFolder, isFixed: Bool) throws {
        for name in try names(in: folder.path, mayLack: true, where: folder.includes) {
            try add("\(folder.path)/\(name)", isFixed: isFixed, mayLack: folder.filesMayVanish)
        }
    }

    /// Adds exactly the bytes that were checked to decrypt, so that damage never replaces a good
    /// copy.
    private mutating func add(_ store: StoreFolder) throws {
        let path = store.declaration.path
        // Only a migration removes a store's folder.
        if store.declaration.kind != .legacy, FileSystem.isAbsent("\(source.path)/\(path)"),
            known.keys.contains(where: { $0.hasPrefix(path + "/") })
        {
            throw NodeError(
                .damaged, "\(source.path)/\(path) is missing, but the last backup has it",
                hint: "restore that backup into a new directory and copy the folder from there; "
                    + "or create it empty and delete inventory/\(path), which gives up its files")
        }
        for name in try store.names() {
            if let file = try store.verifiedFile(name) { try add(file, as: "\(path)/\(name)") }
        }
    }

    private mutating func add(_ file: SiteFile) throws {
        guard file.isSecret else { return try add(file.name, isFixed: false, mayLack: true) }
        guard let encrypted = try file.encrypted(in: source, identity) else { return }
        try add(encrypted, as: file.backupName)
    }

    private mutating func add(_ content: [UInt8], as path: String) throws {
        let (digest, isNew) = try target.take(content)
        if isNew { copiedBytes += UInt64(content.count) }
        list(path, bytes: UInt64(content.count), digest)
    }

    private mutating func list(_ path: String, bytes: UInt64, _ digest: Digest) {
        var file = WireBackupFile()
        file.path = path
        file.bytes = bytes
        file.digest = digest.bytes.field
        files.append(file)
    }

    /// Adds a file.
    ///
    /// - Parameters:
    ///   - isFixed: whether it never changes once it has its length.
    ///   - mayLack: whether a node may be without it.
    private mutating func add(_ path: String, isFixed: Bool, mayLack: Bool = false) throws {
        let place = "\(source.path)/\(path)"
        if mayLack, FileSystem.isAbsent(place) { return }
        let input = try FileStream(reading: place)
        let cipher = ChannelCipher(path, identity)
        let size = try input.size
        if isFixed, let earlier = known[path], earlier.bytes == cipher?.encryptedSize(size) ?? size,
            let digest = Digest(earlier.digest), target.holds(digest, bytes: earlier.bytes)
        {
            files.append(earlier)
            return
        }
        let taken = try target.take(input, cipher)
        copiedBytes += taken.bytes
        list(path, bytes: taken.bytes, taken.digest)
    }

    private mutating func addLog(_ path: String, mayLack: Bool) throws {
        let names = try names(in: path, mayLack: mayLack) {
            !$0.hasSuffix(FileSystem.draftSuffix) && $0 != Vault.journalMarker
        }
        for name in names { try add("\(path)/\(name)", isFixed: name != names.last) }
    }

    /// Adds a storage backend's fragments, each named by its digest. Those in its journal become
    /// files.
    private mutating func addProvider(_ path: String, mayLack: Bool) throws {
        let backend = DirectoryProvider(name: path, path: "\(source.path)/\(path)")
        var journalled: Set<String> = []
        do {
            for name in try backend.journalled().keys.sorted() {
                guard let fragment = try backend.journalled(name) else { continue }
                try add(fragment, as: "\(path)/\(FragmentPath.path(name))")
                journalled.insert(name)
            }
        } catch let error as VaultError {
            throw NodeError(
                .damaged, "cannot read the journal of \(backend.path): \(error)",
                hint: "check that its disk is mounted and that this user may read it")
        }
        let journal = DirectoryProvider.journalFolder
        let folders = try names(in: path, mayLack: mayLack) { $0.utf8.count == 2 || $0 == journal }
        for folder in folders where folder != journal {
            for name in try FileSystem.names(in: "\(source.path)/\(path)/\(folder)")
            where !journalled.contains(folder + name) {
                try add("\(path)/\(folder)/\(name)", isFixed: true, mayLack: true)
            }
        }
    }

    /// The names in a folder.
    ///
    /// - Throws: unless `mayLack`, if the folder is missing, or is empty but had files at the last
    ///   backup. Otherwise an unmounted disk would remove its files from the backup too.
    private func names(
        in path: String, mayLack: Bool = false, where isOne: (String) -> Bool
    ) throws -> [String] {
        let place = "\(source.path)/\(path)"
        let isAbsent = FileSystem.isAbsent(place)
        let names = try isAbsent ? [] : FileSystem.names(in: place).filter(isOne)
        let hadSome = names.isEmpty && known.keys.contains { $0.hasPrefix(path + "/") }
        guard mayLack || !(isAbsent || hadSome) else {
            throw NodeError(
                .damaged, "\(place) is \(isAbsent ? "missing" : "empty, but was not before")",
                hint:
                    "mount its disk; if a storage backend's disk is permanently lost, start the "
                    + "node once to recreate the directory, then back up into an empty target"
            )
        }
        return names
    }
}
