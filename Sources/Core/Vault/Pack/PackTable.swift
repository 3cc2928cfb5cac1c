import Crypto
import FoundationEssentials
import LedgerCore

/// The sealed table of contents at the end of a pack, and the pack's padding.
///
/// Format 2: the table ‖ zeros, then the sizes of both (4 each), each part sealed with AES-256-GCM
/// under the pack's own key, nonces 0 and 1, and with its tag; associated data: the pack's first 24
/// bytes ‖ where the part begins (8). Nobody without the key tells zeros from records, or how many
/// there are of either.
///
/// Format 1, which earlier versions wrote, has no zeros, and in place of the sizes where the table
/// begins (8) and its sealed size (4), in the clear.
struct PackTable {
    /// The format of new packs.
    static let format: UInt8 = 2
    private static let sizesBytes = 8 + Limits.tagBytes
    private static let placeBytes = 12

    let contents: Data
    /// The table's offset, where the runs end.
    let offset: Int

    /// Appends the encrypted table to a pack's runs.
    ///
    /// - Parameter endBytes: the size of the trailer that follows.
    static func seal(
        _ contents: [UInt8], behind pack: inout [UInt8], endBytes: Int, key: SymmetricKey
    ) throws {
        let size = pack.count + contents.count + Limits.tagBytes + sizesBytes + endBytes
        let zeros = paddedSize(size) - size
        var sizes: [UInt8] = []
        sizes.append(bigEndian: UInt32(truncatingIfNeeded: contents.count))
        sizes.append(bigEndian: UInt32(truncatingIfNeeded: zeros))
        let table = contents + [UInt8](repeating: 0, count: zeros)
        for (number, part) in [table, sizes].enumerated() {
            let box = try AES.GCM.seal(
                part, using: key, nonce: nonce(number),
                authenticating: associatedData(pack, pack.count))
            box.ciphertext.withUnsafeBytes { pack.append(contentsOf: $0) }
            box.tag.withUnsafeBytes { pack.append(contentsOf: $0) }
        }
    }

    /// What a pack's size is rounded up to. Full packs of large files all have one size, whatever
    /// they hold, and need little to hide it.
    static func paddedSize(_ size: Int) -> Int {
        let full = Limits.packPlaintextBytes + Limits.packFramingBytes
        return (Limits.packPlaintextBytes...full).contains(size) ? full : Padme.padded(size)
    }

    /// Reads the table of a pack that ends at `end`; `nil` where it does not open with any key.
    init?(_ pack: [UInt8], end: Int, keys: [SymmetricKey]) {
        let found = keys.lazy.compactMap { key in
            pack[Pack.formatPlace] == 1
                ? PackTable.openFirst(pack, end, key) : PackTable.open(pack, end, key)
        }.first
        guard let found else { return nil }
        (contents, offset) = found
    }

    private static func open(
        _ pack: [UInt8], _ end: Int, _ key: SymmetricKey
    ) -> (contents: Data, offset: Int)? {
        let foot = end - sizesBytes
        guard let sizes = open(pack, foot, end, 1, key) else { return nil }
        let count = Int(UInt32(bigEndian: sizes.prefix(4)))
        let zeros = Int(UInt32(bigEndian: sizes.suffix(4)))
        let offset = foot - count - zeros - Limits.tagBytes
        return open(pack, offset, foot, 0, key).map { ($0.prefix(count), offset) }
    }

    private static func openFirst(
        _ pack: [UInt8], _ end: Int, _ key: SymmetricKey
    ) -> (contents: Data, offset: Int)? {
        let foot = end - placeBytes
        guard foot > Pack.headBytes else { return nil }
        let offset = UInt64(bigEndian: pack[foot..<foot + 8])
        let size = UInt32(bigEndian: pack[foot + 8..<end])
        guard offset < UInt64(foot), Int(offset) + Int(size) == foot else { return nil }
        return open(pack, Int(offset), foot, 0, key).map { ($0, Int(offset)) }
    }

    private static func open(
        _ pack: [UInt8], _ start: Int, _ end: Int, _ number: Int, _ key: SymmetricKey
    ) -> Data? {
        let tag = end - Limits.tagBytes
        guard start >= Pack.headBytes, start <= tag,
            let box = try? AES.GCM.SealedBox(
                nonce: nonce(number), ciphertext: pack[start..<tag], tag: pack[tag..<end])
        else { return nil }
        return try? AES.GCM.open(box, using: key, authenticating: associatedData(pack, start))
    }

    private static func nonce(_ number: Int) throws -> AES.GCM.Nonce {
        try AES.GCM.Nonce(
            data: [UInt8](repeating: 0, count: 11) + [UInt8(truncatingIfNeeded: number)])
    }

    private static func associatedData(_ pack: [UInt8], _ start: Int) -> [UInt8] {
        var bytes = Array(pack[..<Pack.headBytes])
        bytes.append(bigEndian: UInt64(start))
        return bytes
    }
}
