import Crypto
import Glibc
import LedgerCore

/// The group keys that, with the storage root key, wrap keyrings: one per first byte of a handle.
///
/// Deleted rows linger in the store's files, in freed disk blocks and in older copies. So keyrings
/// are wrapped under keys in one small file that is overwritten in place. Once a group has a new
/// key and its keyrings are rewrapped, no older copy of them can be decrypted.
struct Generation: Hashable, Sendable {
    static let groups = 256
    static let keyBytes = 32

    /// Goes up with every change.
    var sequence: UInt64
    /// The group keys, concatenated; all zero if the storage root key alone wrapped the keyrings.
    private var keys: [UInt8]
    /// The pending keys of groups that are being rewrapped; zero for the others.
    private var next: [UInt8]

    private static let none = [UInt8](repeating: 0, count: keyBytes)
    private static let empty = [UInt8](repeating: 0, count: groups * keyBytes)

    /// The first one, with fresh keys.
    static func fresh() -> Generation {
        var generation = Generation(sequence: 1, keys: empty, next: empty)
        generation.prepare(0..<groups)
        generation.advance()
        return generation
    }

    /// No group keys: the storage root key alone wraps the keyrings.
    static let plain = Generation(sequence: 0, keys: empty, next: empty)

    /// Migrates a keystore that predates group keys: every group has a pending key.
    static func beginning() -> Generation {
        var generation = Generation(sequence: 1, keys: empty, next: empty)
        generation.prepare(0..<groups)
        return generation
    }

    private init(sequence: UInt64, keys: [UInt8], next: [UInt8]) {
        self.sequence = sequence
        self.keys = keys
        self.next = next
    }

    private static func range(_ group: Int) -> Range<Int> {
        group * keyBytes..<(group + 1) * keyBytes
    }

    static func group(_ handle: Identifier) -> Int { Int(handle.bytes[0]) }

    /// Whether keyrings are being wrapped anew.
    var isChanging: Bool { next.contains { $0 != 0 } }
    /// Whether the migration to group keys is in progress.
    var isBeginning: Bool { isChanging && !keys.contains { $0 != 0 } }

    /// Generates pending keys for groups.
    mutating func prepare(_ groups: some Sequence<Int>) {
        sequence += 1
        next = Self.empty
        for group in groups {
            next.replaceSubrange(Self.range(group), with: Entropy.bytes(Self.keyBytes))
        }
    }

    /// Makes the pending keys current.
    mutating func advance() {
        sequence += 1
        for group in 0..<Self.groups {
            let key = next[Self.range(group)]
            guard key.contains(where: { $0 != 0 }) else { continue }
            keys.replaceSubrange(Self.range(group), with: key)
        }
        next = Self.empty
    }

    /// Discards the pending keys.
    mutating func giveUp() {
        sequence += 1
        next = Self.empty
    }

    /// The key under which to wrap a keyring now.
    func wrapping(_ handle: Identifier, _ keys: StorageKeys) -> SymmetricKey {
        candidates(handle, keys)[0]
    }

    /// The keys that may wrap a stored keyring, newest first.
    func candidates(_ handle: Identifier, _ keys: StorageKeys) -> [SymmetricKey] {
        candidates(group: Self.group(handle), keys)
    }

    func candidates(group: Int, _ keys: StorageKeys) -> [SymmetricKey] {
        groupKeys(of: group).flatMap { keys.wrappings(under: $0 == Self.none ? nil : $0) }
    }

    /// A group's pending key, if it has one, and then its current one.
    func groupKeys(of group: Int) -> [[UInt8]] {
        let pending = Array(next[Self.range(group)])
        return (pending == Self.none ? [] : [pending]) + [Array(keys[Self.range(group)])]
    }
}

/// `PATH.generation`, two halves that are written over in turn: magic `CAIRNKG`, format 2 (8 bytes
/// together), sequence (8), keys, next keys, SHA-256 of all before it, zeros up to a page.
///
/// Format 1 has the same layout. Releases up to 0.8.0 read no other, so they refuse a keystore or a
/// primary with format 2, whose rows they would misread.
///
/// Contract:
/// - A crash within `write` leaves the generation before or the new one.
/// - When `write` has returned, the file holds only the new generation. The device may retain old
///   blocks: see docs/guides/erasure.md.
struct GenerationFile {
    let path: String
    let slot = MirrorSlot()

    /// Whole pages, so that the halves share none.
    static let halfBytes = 20_480

    /// The newest valid generation, and whether both halves hold it as `write` leaves it; `nil` if
    /// there is none.
    func read() throws(VaultError) -> (generation: Generation, isAlone: Bool)? {
        guard let file = try Posix.openIfPresent(path, O_RDONLY) else { return nil }
        guard try file.size() == 2 * Self.halfBytes else { return nil }
        var halves: [[UInt8]] = []
        for half in 0..<2 {
            halves.append(try file.read(at: half * Self.halfBytes, count: Self.halfBytes))
        }
        let valid = halves.compactMap { Generation($0) }
        guard let newest = valid.max(by: { $0.sequence < $1.sequence }) else { return nil }
        let expected = newest.half(Self.halfBytes)
        return (newest, halves.allSatisfy { $0 == expected })
    }

    /// Makes the file, with the same generation in both halves.
    func create(_ generation: Generation) throws(VaultError) {
        try Posix.remove(path)
        let file = try Posix.openFile(path, O_RDWR | O_CREAT | O_EXCL)
        let half = generation.half(Self.halfBytes)
        try file.write((half + half)[...], at: 0)
        try file.sync()
        try Posix.syncDirectory(String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)]))
    }

    /// Writes over what is there: the older half first.
    func write(_ generation: Generation) throws(VaultError) {
        let file = try Posix.openFile(path, O_RDWR)
        let bytes = generation.half(Self.halfBytes)
        let first = Int(generation.sequence & 1)
        for half in [first, 1 - first] {
            try file.write(bytes[...], at: half * Self.halfBytes)
            try file.sync()
        }
        slot.mirror?.note(generation: bytes)
    }
}

extension Generation {
    private static let magic = Array("CAIRNKG".utf8)
    private static let formats: ClosedRange<UInt8> = 1...2

    func half(_ size: Int) -> [UInt8] {
        // During the migration to group keys, an earlier release would replace a file that it
        // cannot read, instead of refusing it.
        var bytes = Self.magic + [isBeginning ? Self.formats.lowerBound : Self.formats.upperBound]
        bytes.append(bigEndian: sequence)
        bytes += keys + next
        bytes += Digest.sha256(bytes).bytes
        return bytes + [UInt8](repeating: 0, count: size - bytes.count)
    }

    init?(_ bytes: [UInt8]) {
        let end = 16 + 2 * Self.groups * Self.keyBytes
        guard bytes.starts(with: Self.magic), Self.formats.contains(bytes[Self.magic.count]),
            Digest.sha256(Array(bytes[..<end])).bytes == Array(bytes[end..<end + Digest.size])
        else { return nil }
        let middle = 16 + Self.groups * Self.keyBytes
        self.init(
            sequence: UInt64(bigEndian: bytes[8..<16]), keys: Array(bytes[16..<middle]),
            next: Array(bytes[middle..<end]))
    }
}
