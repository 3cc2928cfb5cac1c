import CairnKit
import CoreFoundation
import FoundationEssentials
import Glibc

/// Keeps a replica's site files and escrow files like the primary's.
///
/// The replica sends a digest of each file, and the primary answers with those that differ. A file
/// with which the replica could not start is refused, so that a typing error stops only one node.
final class SiteFileMirror: Sendable {
    private struct Update: Codable {
        let name: String
        /// `nil` if the primary has no such file.
        let content: Data?
    }

    private struct State {
        /// With the inode, size and change time that the file had.
        var digests: [String: (version: [Int], digest: Data)] = [:]
        /// The digest of what the primary sent last. It sends every file once after a start.
        var copied: [String: Data] = [:]
        var refused: [String: (digest: Data, retry: ContinuousClock.Instant)] = [:]
        var replaced: [String] = []
    }

    private let files: [SiteFile]
    private let directory: DataDirectory
    private let seal: AccessSeal
    private let state = Mutex(State())

    private static let escrowPlan = SiteFile("keys/escrow.plan")
    /// With these a new primary replaces what escrow holders have from the former one. Backups must
    /// not have the states, which would be outdated after a restore.
    ///
    /// The plan precedes the state of the emergency sets, which would end without one.
    private static let escrowFiles = [
        SiteFile("keys/escrow.state", use: .state), escrowPlan,
        SiteFile("keys/sets.state", use: .state),
    ]
    /// The limit of the largest files, such as the formulary.
    private static let bytesMax = 4 << 20
    /// A refused file may only lack another one that it names, so it is fetched again.
    private static let retryPause = Duration.seconds(30)
    /// Differs from the digest of every file, and of an absent one.
    private static let unknown = Data([0])
    /// The number to which the files are bound under the storage key. Nothing else uses it.
    private static let sealNumber = VaultFollower.keysNumber - 2

    init(_ files: [SiteFile], _ directory: DataDirectory, _ identity: NodeIdentity) {
        self.files = files + Self.escrowFiles
        self.directory = directory
        seal = AccessSeal(identity)
    }

    func path(_ file: SiteFile) -> String { "\(directory.path)/\(file.name)" }

    private func read(_ file: SiteFile) throws -> Data? {
        try FileSystem.readIfPresent(path(file), limitBytes: Self.bytesMax).map { Data($0) }
    }

    private static func digest(_ content: Data?) -> Data {
        content.map { Data(Digest.sha256([UInt8]($0)).bytes) } ?? Data()
    }

    /// Reads the file only if it has changed, because every write to the vault leads here.
    private func digest(of file: SiteFile) throws -> Data {
        var status = stat()
        guard stat(path(file), &status) == 0 else { return Self.digest(try read(file)) }
        let inode = Int(truncatingIfNeeded: status.st_ino)
        let version = [inode, status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec]
        if let known = state.withLock({ $0.digests[file.name] }), known.version == version {
            return known.digest
        }
        let digest = Self.digest(try read(file))
        state.withLock { $0.digests[file.name] = (version, digest) }
        return digest
    }

    private func encrypted(_ updates: [Update]) throws -> Data {
        Data(try seal.seal(canonicalJSON(updates), number: Self.sealNumber))
    }

    private func decrypted(_ sealed: Data) throws -> [Update] {
        let json = try seal.open([UInt8](sealed), number: Self.sealNumber)
        return try JSONDecoder().decode([Update].self, from: Data(json))
    }

    // MARK: The escrow of an upgraded node

    /// Present once this node has compared its escrow plan with another's. From then on, a plan
    /// that only it has is one that was ended while it was away.
    private var escrowMarker: String { directory.keys + "/escrow.replicated" }

    private func markEscrow(ifAmong updates: [Update]) {
        guard updates.contains(where: { $0.name == Self.escrowPlan.name }),
            FileSystem.isAbsent(escrowMarker)
        else { return }
        do { try FileSystem.write([], to: escrowMarker, mode: 0o600) } catch {
            FailureLog.note("noting that the escrow plan is replicated", error)
        }
    }

    /// At a replica: its escrow files, encrypted; `nil` unless the primary may never have had them.
    /// Release 0.8.0 kept them at one node, which a rolling upgrade leaves a replica.
    func unreplicatedEscrow() throws -> Data? {
        // A plan from a backup may have been ended since.
        guard FileSystem.isAbsent(escrowMarker), FileSystem.isAbsent(directory.restored),
            FileSystem.exists(directory.escrowPlan)
        else { return nil }
        let updates = try Self.escrowFiles.map { Update(name: $0.name, content: try read($0)) }
        return try encrypted(updates)
    }

    /// At the primary: stores what `unreplicatedEscrow` gave, unless it has a plan. Blocking.
    func adopt(escrow sealed: Data) throws {
        guard FileSystem.isAbsent(directory.escrowPlan) else { return }
        let updates = try decrypted(sealed)
        for file in Self.escrowFiles {
            guard let update = updates.first(where: { $0.name == file.name }) else { continue }
            try Self.replace(path(file), by: update.content)
        }
    }

    // MARK: At the primary

    /// The files that differ from a replica's, encrypted; `nil` if none does.
    func updates(after digests: [String: Data]) throws -> Data? {
        let updates = files.compactMap { file in
            FailureLog.attempt("reading a site file for a replica") { () -> Update? in
                guard let known = digests[file.name], try digest(of: file) != known else {
                    return nil
                }
                return Update(name: file.name, content: try read(file))
            }
        }
        guard !updates.isEmpty else { return nil }
        markEscrow(ifAmong: updates)
        return try encrypted(updates)
    }

    // MARK: At a replica

    /// By name: the version of each file that the primary need not send.
    var digests: [String: Data] {
        let now = state.withLock { $0 }
        var digests: [String: Data] = [:]
        for file in files {
            if let refusal = now.refused[file.name] {
                digests[file.name] = refusal.retry > .now ? refusal.digest : Self.unknown
            } else if now.copied[file.name] == nil {
                digests[file.name] = Self.unknown
            } else {
                digests[file.name] =
                    FailureLog.attempt("reading a site file") { try digest(of: file) }
                    ?? Self.unknown
            }
        }
        return digests
    }

    /// The names of the files that are not like the primary's.
    var refused: [String] { state.withLock { $0.refused.keys.sorted() } }

    /// The names of the files of which it has set its own version aside since the last call.
    func takeReplaced() -> [String] { state.withLock { exchange(&$0.replaced, with: []) } }

    /// Stores what `updates` gave, durably. Returns the files that have changed. Blocking.
    func apply(_ sealed: Data) throws -> [SiteFile] {
        let updates = try decrypted(sealed)
        markEscrow(ifAmong: updates)
        return files.filter { file in
            guard let update = updates.first(where: { $0.name == file.name }) else { return false }
            let digest = Self.digest(update.content)
            do {
                let isNew = try digest != self.digest(of: file)
                if isNew {
                    try validate(file, among: updates)
                    try keepOwnEdit(of: file)
                    try Self.replace(path(file), by: update.content)
                }
                state.withLock { state in
                    state.copied[file.name] = digest
                    state.refused[file.name] = nil
                }
                return isNew
            } catch {
                FailureLog.note("copying a site file from the primary", error)
                state.withLock { $0.refused[file.name] = (digest, .now + Self.retryPause) }
                return false
            }
        }
    }

    /// Checks a new version in a folder of its own, beside the other files, which it may refer to.
    private func validate(_ file: SiteFile, among updates: [Update]) throws {
        guard file.use != .state else { return }
        let draft = DataDirectory(directory.cache + "/site-files")
        FileSystem.removeTree(draft.path)
        try FileSystem.makeDirectory(draft.keys, mode: 0o700)
        defer { FileSystem.removeTree(draft.path) }
        for other in files {
            let update = updates.first { $0.name == other.name }
            guard let content = try update.map(\.content) ?? read(other) else { continue }
            try Self.replace("\(draft.path)/\(other.name)", by: content)
        }
        try file.validate(draft)
    }

    /// Saves a file that is not known to have come from the primary, as `NAME.replaced`.
    private func keepOwnEdit(of file: SiteFile) throws {
        guard file.use != .state, let own = try read(file),
            Self.digest(own) != state.withLock({ $0.copied[file.name] })
        else { return }
        try Self.replace(path(file) + ".replaced", by: own)
        state.withLock { $0.replaced.append(file.name) }
    }

    private static func replace(_ path: String, by content: Data?) throws {
        guard let content else { return try FileSystem.remove(path) }
        try FileSystem.write([UInt8](content), to: path, mode: 0o600)
    }
}
