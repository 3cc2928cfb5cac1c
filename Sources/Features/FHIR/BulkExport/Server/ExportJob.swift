import AccessAudit
import AccessPolicy
import Crypto
import Identity
import LedgerCore
import NodeSupport
import RecordStore
import Synchronization

/// One NDJSON file of an export.
struct ExportFile: Sendable {
    /// The manifest's list that has the file.
    enum Section: String, CaseIterable {
        case output, deleted, error
    }

    let section: Section
    /// The resource type of its lines.
    let type: String
    var lines = 0
    var sizeBytes = 0
    /// The numbers of the chunks that hold its content.
    var chunks: [Int] = []
    /// The number of the chunk that lists its records.
    var listChunk = 0
}

/// A version of a record in an export.
struct ExportedVersion: Sendable {
    let record: Identifier
    let version: UInt32
}

/// One export: its request, its progress, and its encrypted files.
///
/// The files are stored as numbered chunks, under a key that exists only in this object. Dropping
/// the key destroys them, and so does the end of the process.
final class ExportJob: Sendable {
    enum Status: Sendable {
        case queued
        case running(resources: Int)
        case complete([ExportFile])
        case failed(NodeError)
    }

    private struct State {
        var status = Status.queued
        var key: SymmetricKey? = SymmetricKey(size: .bits256)
        var files: [ExportFile] = []
        /// Records that may be in the file that is being written.
        var pending = Set<Identifier>()
        var chunkCount = 0
        var expiresMs: UInt64?
    }

    let id: Identifier
    let request: ExportRequest
    let requester: AccessRequest
    /// The kick-off URL, which the manifest repeats.
    let url: String
    let transactionMs: UInt64
    let startsAt = ContinuousClock.now + ExportLimits.startDelay
    private let folder: String
    private let access: AccessControl
    private let state = Mutex(State())

    private static let versionBytes = Identifier.size + 4

    init(
        _ request: ExportRequest, by requester: AccessRequest, url: String, in parent: String,
        _ access: AccessControl
    ) {
        var random = SystemRandomNumberGenerator()
        id = Identifier(using: &random)
        self.request = request
        self.requester = requester
        self.url = url
        self.access = access
        transactionMs = access.clock()
        folder = "\(parent)/\(id)"
    }

    var status: Status { state.withLock { $0.status } }

    /// When the job is removed, in ms since 1970; `nil` while it is unfinished.
    var expiresMs: UInt64? { state.withLock { $0.expiresMs } }

    /// Whether a caller is the requester: the same person, through the same application.
    func belongs(to caller: Caller) -> Bool {
        let owner = requester.caller
        return caller.person == owner.person && caller.scope?.client == owner.scope?.client
            && caller.scope?.patient == owner.scope?.patient
    }

    // MARK: Progress

    /// - Throws: `CancellationError` once the job was discarded or the node stops.
    func report(resources: Int) throws {
        try Task.checkCancellation()
        try state.withLock { state in
            guard state.key != nil else { throw CancellationError() }
            state.status = .running(resources: resources)
        }
    }

    /// Announces a record before it is opened. An erasure destroys a record's keys first, so it
    /// either finds the record here or has already made it unreadable.
    func willOpen(_ record: Identifier) { state.withLock { _ = $0.pending.insert(record) } }

    /// Adds a file whose content is stored.
    func add(_ file: ExportFile, of versions: [ExportedVersion]) throws {
        var file = file
        file.listChunk = try store(
            versions.flatMap { $0.record.bytes + withUnsafeBytes(of: $0.version) { [UInt8]($0) } })
        state.withLock { [file] state in
            state.files.append(file)
            state.pending = []
        }
    }

    func complete() {
        let expiresMs = access.clock() + ExportLimits.lifetimeMs
        state.withLock { state in
            guard state.key != nil else { return }
            (state.status, state.expiresMs) = (.complete(state.files), expiresMs)
        }
    }

    /// Destroys the files and stops the job. The first reason stays as its status.
    func discard(because reason: NodeError) {
        let expiresMs = access.clock() + ExportLimits.lifetimeMs
        state.withLock { state in
            guard state.key != nil else { return }
            state = State(
                status: .failed(reason), key: nil, expiresMs: state.expiresMs ?? expiresMs)
        }
        FileSystem.removeTree(folder)
    }

    /// Whether any of these records may be in its files; true if a file's list is unreadable.
    func mayHold(_ records: Set<Identifier>) -> Bool {
        let (files, isPending) = state.withLock {
            ($0.files, !$0.pending.isDisjoint(with: records))
        }
        return isPending
            || files.contains { file in
                FailureLog.attempt("reading an export's list of records") {
                    try versions(in: file)
                }?
                .contains { records.contains($0.record) } ?? true
            }
    }

    // MARK: Chunks

    func versions(in file: ExportFile) throws -> [ExportedVersion] {
        let bytes = try chunk(file.listChunk)
        return stride(from: 0, to: bytes.count, by: ExportJob.versionBytes).compactMap { start in
            let middle = start + Identifier.size
            let version = bytes.withUnsafeBytes {
                $0.loadUnaligned(fromByteOffset: middle, as: UInt32.self)
            }
            return Identifier(bytes[start..<middle]).map {
                ExportedVersion(record: $0, version: version)
            }
        }
    }

    /// Encrypts and stores at most `ExportLimits.chunkBytes`. Blocking.
    ///
    /// - Returns: the chunk's number.
    func store(_ bytes: [UInt8]) throws -> Int {
        // An export must not take the space that writes of records need.
        do { try access.records.committer.space.checkForOthers() } catch {
            throw NodeError(.storageFull, "the node's disk has too little free space")
        }
        let number = state.withLock { state in
            state.chunkCount += 1
            return state.chunkCount
        }
        let encrypted = try cipher().seal(bytes, number: UInt64(number))
        try FileSystem.makeDirectory(folder, mode: 0o700)
        try FileSystem.write(encrypted, to: "\(folder)/\(number)", mode: 0o600)
        return number
    }

    /// Reads and decrypts a chunk. Blocking.
    func chunk(_ number: Int) throws -> [UInt8] {
        let cipher = try cipher()
        do {
            let path = "\(folder)/\(number)"
            let encrypted = try FileSystem.read(path, limitBytes: 2 * ExportLimits.chunkBytes)
            return try cipher.open(encrypted, number: UInt64(number))
        } catch {
            throw NodeError(
                .damaged, "a file of this export is missing or damaged", hint: "start a new export")
        }
    }

    private func cipher() throws -> AccessSeal {
        guard let key = state.withLock({ $0.key }) else {
            throw NodeError(.gone, "this export was removed", hint: "start a new export")
        }
        return AccessSeal(network: access.identity.genesis.digest) { [key] }
    }
}
