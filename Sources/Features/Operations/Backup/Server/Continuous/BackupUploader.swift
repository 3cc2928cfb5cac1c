import CairnKit

/// Encrypts and uploads a series' objects, and knows which blobs the target has and needs.
final class BackupUploader: Sendable {
    /// For one object: the largest pack at 1 Mbit/s.
    private static let timeout = Duration.minutes(5)

    let location: BackupLocation
    let seal: AccessSeal
    private let blobs: Mutex<(stored: Set<String>, used: Set<String>)>

    init(_ location: BackupLocation, _ identity: NodeIdentity) async throws {
        self.location = location
        seal = AccessSeal(identity)
        blobs = Mutex((Set(try await location.blobs.allNames()), []))
    }

    static func blobName(_ description: [UInt8]) -> String { "\(Digest.sha256(description))" }

    func encrypted(_ bytes: [UInt8], as name: String) throws -> [UInt8] {
        try seal.seal(bytes, number: AccessSeal.number(ofObject: name))
    }

    func put(_ encrypted: [UInt8], as name: String, at backend: any StorageBackend) async throws {
        try await withTimeout(Self.timeout) { try await backend.put(name, encrypted[...]) }
    }

    func put(_ bytes: [UInt8], as object: BackupObject) async throws {
        try await put(encrypted(bytes, as: object.name), as: object.name, at: location.log)
    }

    /// Uploads a blob unless the target has it. Returns `false` if `content` gives `nil`.
    @discardableResult
    func putBlob(_ name: String, _ content: () async throws -> [UInt8]?) async throws -> Bool {
        let isStored = blobs.withLock { blobs in
            blobs.used.insert(name)
            return blobs.stored.contains(name)
        }
        if isStored { return true }
        guard let bytes = try await content() else { return false }
        try await put(encrypted(bytes, as: name), as: name, at: location.blobs)
        blobs.withLock { _ = $0.stored.insert(name) }
        return true
    }

    /// Called between two rounds of the log, as a snapshot begins.
    func forgetUses() { blobs.withLock { $0.used = [] } }

    /// Notices blobs that somebody has deleted.
    func listBlobs() async throws {
        let names = Set(try await location.blobs.allNames())
        blobs.withLock { $0.stored = names }
    }

    /// Deletes the blobs that neither the finished snapshot nor the log since its start has used.
    func deleteUnusedBlobs() async throws {
        let unused = blobs.withLock { blobs in
            defer { blobs.stored.formIntersection(blobs.used) }
            return blobs.stored.subtracting(blobs.used)
        }
        for name in unused { try await location.blobs.delete(name) }
    }

    func deleteUnused(where isFinished: (BackupObject) -> Bool) async throws {
        for object in try await location.listing().unused where isFinished(object) {
            try await location.log.delete(object.name)
        }
    }
}

/// Gathers entries into the numbered objects of a log or a snapshot.
struct EntryWriter {
    /// Large enough that a bucket's price follows bytes, and not requests.
    static let objectBytes = 4 << 20
    /// Smaller content is cheaper within an object than as a blob.
    static let blobBytesMin = 256 << 10
    /// The overhead of restoring one object, expressed in bytes.
    private static let objectWeight = 16 << 10

    let uploader: BackupUploader
    private(set) var next: BackupObject
    /// Bytes uploaded so far, with `objectWeight` for each object.
    private(set) var weight = 0
    private var bytes: [UInt8] = []

    init(_ uploader: BackupUploader, first: BackupObject) {
        self.uploader = uploader
        next = first
    }

    /// Whether entries were added since `take`.
    var hasEntries: Bool { !bytes.isEmpty }

    mutating func add(_ entry: BackupEntry) async throws {
        if bytes.count >= Self.objectBytes { try await flush() }
        entry.append(to: &bytes)
    }

    mutating func add(keys rows: [KeyValueRow]) async throws {
        for row in rows {
            try await add(
                BackupEntry(
                    kind: row.value == nil ? .removeKey : .putKey, key: row.key,
                    value: row.value ?? []))
        }
    }

    /// Adds a pack with its bytes. Returns `false` if they are gone.
    @discardableResult
    mutating func add(pack row: [UInt8], of vault: Vault) async throws -> Bool {
        let record = try PackRecord(row: row)
        let id = record.pack.bytes
        // In a snapshot every pack is a blob, so that its copy outlasts damage in the vault.
        if next.kind == .snapshot || record.size >= Self.blobBytesMin {
            guard
                try await uploader.putBlob(
                    BackupUploader.blobName(id), { try await vault.export(record) })
            else { return false }
        } else {
            guard let pack = try await vault.export(record) else { return false }
            try await add(BackupEntry(kind: .packBytes, key: id, value: pack))
        }
        try await add(BackupEntry(kind: .putPack, key: id, value: row))
        return true
    }

    mutating func flush() async throws {
        let (object, content) = take()
        try await uploader.put(content, as: object)
    }

    /// Ends the current object, for the caller to upload.
    mutating func take() -> (object: BackupObject, content: [UInt8]) {
        defer { if next.kind == .snapshot { next.detail += 1 } else { next.number += 1 } }
        weight += bytes.count + Self.objectWeight
        return (next, exchange(&bytes, with: []))
    }
}
