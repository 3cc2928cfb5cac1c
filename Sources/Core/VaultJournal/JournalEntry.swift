import LedgerCore

/// The format of a segment: entries, one after the other.
///
/// An entry is the magic `CAIRNJE`, format 1 (8 bytes together), the fragment's size (4,
/// big-endian), its digest (32) and the fragment. A deleted entry is all zeros. Each entry is
/// verified alone, so a torn or damaged one hides no other.
enum JournalEntry {
    static let headBytes = 44
    private static let magic = Array("CAIRNJE".utf8) + [1]

    static func encode(_ fragment: ArraySlice<UInt8>, named name: Digest) -> [UInt8] {
        var bytes = magic
        bytes.reserveCapacity(headBytes + fragment.count)
        withUnsafeBytes(of: UInt32(fragment.count).bigEndian) { bytes += $0 }
        bytes += name.bytes
        bytes += fragment
        return bytes
    }

    /// The intact entry at the start of `bytes`, if there is one.
    static func decode(_ bytes: ArraySlice<UInt8>) -> (name: Digest, fragment: ArraySlice<UInt8>)? {
        guard bytes.count >= headBytes, bytes.starts(with: magic) else { return nil }
        let size = bytes.dropFirst(magic.count).prefix(4).reduce(0) { $0 << 8 | Int($1) }
        let fragment = bytes.dropFirst(headBytes).prefix(size)
        guard fragment.count == size,
            let name = Digest(bytes.prefix(headBytes).suffix(Digest.size)),
            name == Digest.sha256(Domain.fragment.prefix + fragment)
        else { return nil }
        return (name, fragment)
    }

    /// Where the intact entries of a segment lie.
    static func scan(_ segment: [UInt8]) -> [Digest: Range<Int>] {
        var found = [Digest: Range<Int>]()
        var next = 0
        while let start = segment[next...].firstIndex(of: magic[0]) {
            next = start + 1
            guard let (name, fragment) = decode(segment[start...]) else { continue }
            next = fragment.endIndex
            found[name] = start..<next
        }
        return found
    }
}
