import FeatureKit
import Glibc
package import Identity
import KeyValue
package import LedgerCore
package import NodeSupport
import Vault

/// A copy of a node's folder while the node takes writes: the data in one place, the keys in
/// another. See docs/operations/backup.md.
///
/// The order makes it whole: first the chain, then what the chain's transactions name, which was
/// durable before them, and the keys last. Collection of orphans waits meanwhile. Whatever cannot
/// be copied ends it before anything of an earlier backup is replaced or removed.
package struct BackupWriter: Sendable {
    let source: DataDirectory
    private let target: BackupTarget
    private let keys: String
    private let participants: [any BackupParticipant.Type]
    let clock: @Sendable () -> UInt64
    /// The node's keys as it has them, where it asks by itself: their file may be under another
    /// passphrase by now.
    package var runningKeys: (@Sendable () -> NodeKeys)?

    /// A keystore whose files were compacted away while they were opened is opened again.
    private static let keystoreAttempts = 5

    /// What a backup holds.
    package struct Summary: Sendable {
        package let generation: Identifier
        package let createdMs: UInt64
        package let files: Int
        package let bytes: UInt64
        /// Of these bytes, those that were not there from an earlier backup.
        package let copiedBytes: UInt64
        package let keyRows: Int
    }

    /// - Parameters:
    ///   - target: a folder, made if absent; one that holds an earlier backup of the node is
    ///     brought up to date.
    ///   - keys: the file of sealed keys, replaced if it is there; not below `target`.
    ///   - clock: milliseconds since 1970.
    package init(
        of source: DataDirectory, to target: String, keys: String, features: [any Feature.Type],
        clock: @escaping @Sendable () -> UInt64
    ) {
        self.source = source
        self.target = BackupTarget(path: DataDirectory(target).path)
        self.keys = keys
        participants = features.all((any BackupParticipant.Type).self)
        self.clock = clock
    }

    /// Makes it.
    ///
    /// - Throws: `NodeError`: `storageFull`, `conflict` where the target is another node's or in
    ///   use, `notFound`, `damaged`.
    package func run(
        passphrase: String, cost: PassphraseCost = .standard
    ) throws -> Summary {
        try run { head, _ in try writeKeys(head, passphrase, cost) }
    }

    /// Makes it.
    ///
    /// - Parameter keep: keeps the keys, once the data are copied, and gives the number of rows;
    ///   may note in the list of the data who has them.
    func run(
        _ keep: (WireKeysBackupHead, inout WireBackupManifest) throws -> Int
    ) throws -> Summary {
        guard FileSystem.exists(source.genesis) else {
            throw NodeError(
                .notFound, "\(source.path) contains no network: genesis.cairn is missing",
                hint: "specify a node's data directory with --data DIR")
        }
        try requireKeysFile()
        let identity = try NodeIdentity.open(source)
        try target.create()
        let lock = try DataDirectory(target.path).lock()
        defer { lock.release() }
        let before = try target.read()
        guard before == nil || before?.node == identity.node.bytes.field else {
            throw NodeError(
                .conflict, "\(target.path) contains the backup of another node",
                hint: "specify another directory with --to")
        }
        let hold = try CollectionHold(source)
        defer { hold.release() }
        let createdMs = clock()
        for participant in participants { try participant.willBackUp(source, to: target.path) }
        let generation = Identifier.random()
        let head = KeysBackup.head(identity, createdMs: createdMs, generation: generation)
        var list = FileList(source: source, target: target, before: before)
        try list.addAll(with: participants.flatMap { $0.backupFolders })
        var manifest = WireBackupManifest()
        // The keys first: with newer ones an older list can be restored, not the other way round.
        let rows = try keep(head, &manifest)
        manifest.version = BackupTarget.version
        manifest.network = head.network
        manifest.node = head.node
        manifest.createdMs = createdMs
        manifest.generation = head.generation
        manifest.files = list.files
        try target.write(manifest)
        try target.sweep(keeping: manifest)
        return Summary(
            generation: generation, createdMs: createdMs, files: list.files.count,
            bytes: list.files.reduce(0) { $0 + $1.bytes }, copiedBytes: list.copiedBytes,
            keyRows: rows)
    }

    /// Refuses to put the keys in the place of anything but an older backup of them: somebody may
    /// have named the node's own file.
    private func requireKeysFile() throws {
        guard let file = try? FileStream(reading: keys) else { return }
        guard try file.size == 0 || file.whole(KeysBackup.magic.count) == KeysBackup.magic else {
            throw NodeError(
                .conflict, "\(keys) is not a key backup and would be overwritten",
                hint: "specify a new file with --keys")
        }
    }

    /// Files that hold secrets, or say who this node is.
    private static let keyFiles = [
        "keys/membership", "keys/knock", "keys/invitations", "keys/escrow.plan", "keys/added",
    ]

    /// Writes the file of sealed keys; gives the number of the keystore's rows in it.
    package func writeKeys(
        _ head: WireKeysBackupHead, _ passphrase: String, _ cost: PassphraseCost
    ) throws -> Int {
        var head = head
        head.costLog2 = UInt32(cost.costLog2)
        var names = BackupWriter.keyFiles.filter { FileSystem.exists("\(source.path)/\($0)") }
        if FileSystem.exists(source.wallets) {
            names += try FileSystem.names(in: source.wallets).map { "wallets/\($0)" }
        }
        let files = try names.map {
            (
                path: $0,
                content: try FileSystem.read(
                    "\(source.path)/\($0)", limitBytes: KeysBackup.fileBytesMax)
            )
        }
        var attempt = 1
        while true {
            var count = 0
            let generation = try keystoreGeneration()
            do {
                try KeysBackup.write(
                    head, to: keys, passphrase: passphrase, cost: cost, files: files + generation
                ) { visit in
                    try forEachKeyRow(under: generation) { key, value in
                        count += 1
                        try visit(key, value)
                    }
                }
                try removeScratch()
                return count
            } catch let error as KeyValueError where attempt < BackupWriter.keystoreAttempts {
                _ = error
                attempt += 1
            } catch is GenerationChanged where attempt < BackupWriter.keystoreAttempts {
                attempt += 1
            }
        }
    }

    /// Visits the keystore's rows as they are once it is open, under the keys from just before. To
    /// read a billion takes an hour, in which something is erased or a share ends: what changes
    /// meanwhile is in none of them, and does not have it begin again.
    func forEachKeyRow(
        under generation: [(path: String, content: [UInt8])],
        _ visit: (_ key: [UInt8], _ value: [UInt8]) throws -> Void
    ) throws {
        var isCompared = false
        try SecondaryReader.forEach(path: source.keyrings, scratch: target.scratch) { key, value in
            if !isCompared {
                guard try keystoreGeneration().elementsEqual(generation, by: { $0 == $1 }) else {
                    throw GenerationChanged()
                }
                isCompared = true
            }
            try visit(Array(key), Array(value))
            return .continue
        }
    }

    /// Something was erased, or a key replaced, while the keystore was opened: the keys that wrap
    /// its rows may not be theirs.
    private struct GenerationChanged: Error {}

    /// The files without which the keystore's rows do not open. The node's keys go without the
    /// passphrase or token of this machine, which may be lost with it: the backup has its own.
    func keystoreGeneration() throws -> [(path: String, content: [UInt8])] {
        let known = try runningKeys?() ?? source.openKeys().keys
        let keys = [(path: "keys/node.keys", content: known.rendered)]
        let path = "keys/keyrings.generation"
        if FileSystem.isAbsent("\(source.path)/\(path)") { return keys }
        return keys + [
            (
                path,
                try FileSystem.read(
                    "\(source.path)/\(path)", limitBytes: KeysBackup.fileBytesMax)
            )
        ]
    }

    private func removeScratch() throws {
        guard FileSystem.exists(target.scratch) else { return }
        for name in try FileSystem.names(in: target.scratch) { unlink("\(target.scratch)/\(name)") }
        rmdir(target.scratch)
    }
}

/// The files of a backup, gathered one after the other.
private struct FileList {
    private let source: DataDirectory
    private let target: BackupTarget
    private let known: [String: WireBackupFile]
    private(set) var files: [WireBackupFile] = []
    private(set) var copiedBytes: UInt64 = 0

    init(source: DataDirectory, target: BackupTarget, before: WireBackupManifest?) {
        self.source = source
        self.target = target
        known = Dictionary(
            (before?.files ?? []).map { ($0.path, $0) }, uniquingKeysWith: { first, _ in first })
    }

    /// Adds everything but keys, in the order that ``Backup`` promises.
    mutating func addAll(with folders: [BackupFolder]) throws {
        try add("genesis.cairn", isFixed: true)
        // Before the chain, so that none covers more than the copy has.
        try addFolder("timestamps", mayLack: true) { _ in true }
        for folder in folders where folder.precedesChain { try add(folder) }
        // Before all that it names.
        try addFolder("chain") { !$0 }
        try add("snapshot.cairn", isFixed: true, mayLack: true)
        // Before the journal that takes them over: some may then be in both, and none is lost.
        for name in try names(
            in: "access/beside", mayLack: true, where: { !$0.hasSuffix(FileSystem.draftSuffix) })
        {
            try add("access/beside/\(name)", isFixed: true, mayLack: true)
        }
        // Behind the chain, which has a root over them.
        try addFolder("access/log", mayLack: true) { !$0 }
        try addFolder("catalogue") { !$0 }
        try add("providers.json", isFixed: false, mayLack: true)
        try add("clients.json", isFixed: false, mayLack: true)
        try add("sensitivity.txt", isFixed: false, mayLack: true)
        // Whose word a restore has lost follows from nothing else.
        try add("lost", isFixed: false, mayLack: true)
        for folder in try ProvidersFile.folders(source) {
            try addProvider(folder.path, mayLack: folder.isDraining)
        }
        try add("peer/signatures", isFixed: false, mayLack: true)
        for folder in ["evidence", "witness"] {
            try addFolder(folder, mayLack: true) { _ in false }
        }
        for folder in folders where !folder.precedesChain { try add(folder) }
    }

    /// Adds a feature's files.
    private mutating func add(_ folder: BackupFolder) throws {
        for name in try names(in: folder.path, mayLack: true, where: folder.includes) {
            try add("\(folder.path)/\(name)", isFixed: false, mayLack: folder.filesMayVanish)
        }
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
        if isFixed, let earlier = known[path], earlier.bytes == (try input.size),
            let digest = Digest(earlier.digest), target.holds(digest, bytes: earlier.bytes)
        {
            files.append(earlier)
            return
        }
        let taken = try target.take(input)
        copiedBytes += taken.bytes
        var file = WireBackupFile()
        file.path = path
        file.bytes = taken.bytes
        file.digest = taken.digest.bytes.field
        files.append(file)
    }

    /// Adds the files of a folder in the order of their names, but for what is being written.
    ///
    /// - Parameter isFixed: whether a file never changes once it has its length, by whether it is
    ///   the last one.
    private mutating func addFolder(
        _ path: String, mayLack: Bool = false, isFixed: (_ isLast: Bool) -> Bool
    ) throws {
        let names = try names(in: path, mayLack: mayLack) {
            !$0.hasSuffix(FileSystem.draftSuffix)
        }
        for name in names { try add("\(path)/\(name)", isFixed: isFixed(name == names.last)) }
    }

    /// Adds a provider's fragments, each named by its digest.
    private mutating func addProvider(_ path: String, mayLack: Bool) throws {
        for folder in try names(in: path, mayLack: mayLack, where: { $0.utf8.count == 2 }) {
            for name in try FileSystem.names(in: "\(source.path)/\(path)/\(folder)") {
                try add("\(path)/\(folder)/\(name)", isFixed: true, mayLack: true)
            }
        }
    }

    /// The names in a folder.
    ///
    /// - Throws: where it must not lack and is missing, or has none and had some at the last
    ///   backup: a disk that is not mounted would take its files out of that, too.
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
