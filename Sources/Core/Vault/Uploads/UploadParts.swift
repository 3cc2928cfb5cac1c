import Crypto
import Glibc
import LedgerCore

/// What is kept of an unfinished upload beside its packs: `DIR/uploads/<locator>`, a file for each
/// part. A backup leaves them out.
///
/// A file is a random salt (32 bytes), then the part sealed as `SealedValue` under
/// HKDF-SHA-256(data key, salt, `Domain.uploadKey` ‖ locator ‖ name). The data key is only in the
/// upload's slot, so deleting the slot destroys all parts.
struct UploadParts: Sendable {
    let locator: Identifier
    let dataKey: SymmetricKey
    private let directory: String

    /// Salt, nonce and tag.
    private static let addedBytes = Limits.saltBytes + 12 + Limits.tagBytes
    private static let draftSuffix = ".draft"

    /// - Parameter directory: the vault's.
    init(_ locator: Identifier, dataKey: SymmetricKey, vault directory: String) {
        self.locator = locator
        self.dataKey = dataKey
        self.directory = directory
    }

    private var folder: String { Self.folder(locator, vault: directory) }

    private static func folder(_ locator: Identifier, vault directory: String) -> String {
        "\(all(directory))/\(locator)"
    }

    private static func all(_ directory: String) -> String { "\(directory)/uploads" }

    /// The uploads of which a vault keeps parts.
    static func locators(_ directory: String) throws -> [Identifier] {
        try Posix.names(in: all(directory)).compactMap { Identifier(hex: $0) }
    }

    /// Whether an upload's folder is there.
    static func exist(_ locator: Identifier, vault directory: String) -> Bool {
        Posix.exists(folder(locator, vault: directory))
    }

    /// Makes the folder. Blocking.
    func begin() throws {
        try Posix.makeDirectories(folder)
        try Posix.syncDirectory(Self.all(directory))
        try Posix.syncDirectory(directory)
    }

    /// Keeps a part, durably, in place of an earlier one. Blocking.
    func write(_ name: String, _ part: [UInt8]) throws {
        let salt = Entropy.bytes(Limits.saltBytes)
        let sealed = try SealedValue.seal(part, under: key(name, salt), binding: [])
        let draft = "\(folder)/\(name)\(Self.draftSuffix)"
        do {
            let file = try Posix.openFile(draft, O_WRONLY | O_CREAT | O_TRUNC)
            try file.write(salt[...], at: 0)
            try file.write(sealed[...], at: salt.count)
            try file.sync()
            try Posix.rename(draft, to: "\(folder)/\(name)")
            try Posix.syncDirectory(folder)
        } catch {
            unlink(draft)
            throw error
        }
    }

    /// A part; `nil` where there is none. Blocking.
    func read(_ name: String) throws -> [UInt8]? {
        let path = "\(folder)/\(name)"
        guard
            let bytes = try Posix.read(
                path, sizeMax: Limits.packPlaintextBytes + Limits.chunkBytes + Self.addedBytes)
        else { return nil }
        let salt = Array(bytes.prefix(Limits.saltBytes))
        guard
            let part = SealedValue.open(
                Array(bytes.dropFirst(salt.count)), under: key(name, salt), binding: [])
        else { throw VaultError.damaged(place: path, reason: "decryption failed") }
        return part
    }

    /// Bytes in a part, without opening it; `nil` where there is none.
    func size(_ name: String) -> Int? {
        Posix.status("\(folder)/\(name)").map { max(0, $0.sizeBytes - Self.addedBytes) }
    }

    /// Removes a part. Blocking.
    func remove(_ name: String) throws { try Posix.remove("\(folder)/\(name)") }

    /// Removes all parts of an upload. Blocking.
    static func remove(_ locator: Identifier, vault directory: String) throws {
        let folder = folder(locator, vault: directory)
        for name in try Posix.names(in: folder) { try Posix.remove("\(folder)/\(name)") }
        if rmdir(folder) != 0, errno != ENOENT { throw Posix.failure("rmdir", folder) }
        try Posix.syncDirectory(all(directory))
    }

    private func key(_ name: String, _ salt: [UInt8]) -> SymmetricKey {
        StorageKeys.derive(
            dataKey, salt: salt, info: Domain.uploadKey.prefix + locator.bytes + Array(name.utf8))
    }
}
