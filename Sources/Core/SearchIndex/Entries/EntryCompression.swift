import Compression
import LedgerCore

/// The stored form of a resource's `PackedEntries`. Each resource is compressed alone, so testing
/// one reads no other, and erasing one leaves nothing of it in another.
///
/// Ids are a third of the entries, and a general compressor does not shorten them. So they are
/// taken out first. The form is: the number of different ids, and each as 16 bytes; the number of
/// places where one stood, and for each the bytes since the last place and twice the id's number,
/// plus 1 for a UUID; the size of the rest, and the rest, as a Zstandard frame if that is shorter.
/// Numbers are varints, and no entries are no bytes.
enum EntryCompression {
    private static let compressor = DictionaryCompressor(dictionary: dictionary)

    private static let hexCount = 32
    private static let uuidCount = 36
    /// The digits of a UUID before which a dash stands.
    private static let dashes: UInt32 = 1 << 8 | 1 << 12 | 1 << 16 | 1 << 20
    /// Repeats are sought among so many of the latest ids.
    private static let comparedMax = 16
    /// SQLite's limit for a value.
    private static let bytesMax = 1_000_000_000

    static func compress(_ packed: [UInt8]) -> [UInt8] {
        guard !packed.isEmpty else { return [] }
        var ids = [UInt128]()
        var places = [UInt8]()
        var placeCount = 0
        var rest = [UInt8]()
        rest.reserveCapacity(packed.count)
        packed.withUnsafeBytes { bytes in
            var copied = 0
            forEachId(in: bytes) { range, id in
                let known = ids.suffix(comparedMax).lastIndex(of: id)
                let number = known ?? ids.count
                if known == nil { ids.append(id) }
                places.append(varint: UInt64(range.lowerBound - copied))
                places.append(varint: UInt64(2 * number + (range.count == uuidCount ? 1 : 0)))
                placeCount += 1
                rest.append(contentsOf: KeyBytes(rebasing: bytes[copied..<range.lowerBound]))
                copied = range.upperBound
            }
            rest.append(contentsOf: bytes.suffix(after: copied))
        }
        var stored = [UInt8]()
        stored.reserveCapacity(packed.count)
        stored.append(varint: UInt64(ids.count))
        for id in ids { withUnsafeBytes(of: id.bigEndian) { stored.append(contentsOf: $0) } }
        stored.append(varint: UInt64(placeCount))
        stored += places
        stored.append(varint: UInt64(rest.count))
        stored += compressor.compress(rest) ?? rest
        return stored
    }

    /// The packed entries; `nil` if the bytes are malformed.
    static func decompress(_ stored: UnsafeRawBufferPointer) -> [UInt8]? {
        guard !stored.isEmpty else { return [] }
        var tail = stored
        guard let idCount = tail.takeVarint(), idCount <= tail.count / Identifier.size else {
            return nil
        }
        let ids = tail
        tail = tail.suffix(after: Int(idCount) * Identifier.size)
        guard let placeCount = tail.takeVarint(), placeCount <= tail.count else { return nil }
        var places = tail
        for _ in 0..<2 * placeCount where tail.takeVarint() == nil { return nil }
        guard let size = tail.takeVarint().map(Int.init), size <= bytesMax,
            let rest = size == tail.count
                ? [UInt8](tail) : compressor.decompress([UInt8](tail), sizeBytes: size)
        else { return nil }
        var packed = RawBytes(capacity: size + Int(placeCount) * uuidCount + 1)
        return rest.withUnsafeBytes { rest in
            var rest = rest
            for _ in 0..<placeCount {
                guard let gap = places.takeVarint(), gap <= rest.count,
                    let number = places.takeVarint(), number / 2 < idCount
                else { return nil }
                packed.append(KeyBytes(rebasing: rest[..<Int(gap)]))
                rest = rest.suffix(after: Int(gap))
                let id = ids.suffix(after: Int(number / 2) * Identifier.size)
                write(id, isUUID: number & 1 == 1, to: &packed)
            }
            packed.append(rest)
            return [UInt8](packed.bytes)
        }
    }

    private static func write(_ id: KeyBytes, isUUID: Bool, to text: inout RawBytes) {
        // Eight digits at once: each half of a byte moves to a byte of its own.
        func digits(_ place: Int) -> UInt64 {
            var bits = UInt64(id.loadUnaligned(fromByteOffset: place, as: UInt32.self).bigEndian)
            bits = (bits | bits << 16) & 0x0000_FFFF_0000_FFFF
            bits = (bits | bits << 8) & 0x00FF_00FF_00FF_00FF
            bits = (bits | bits << 4) & 0x0F0F_0F0F_0F0F_0F0F
            let letters = (bits &+ 0x0606_0606_0606_0606) >> 4 & 0x0101_0101_0101_0101
            return (bits &+ 0x3030_3030_3030_3030 &+ letters &* 0x27).bigEndian
        }
        withUnsafeBytes(of: (digits(0), digits(4), digits(8), digits(12))) { digits in
            guard isUUID else { return text.append(digits) }
            text.append(KeyBytes(rebasing: digits[..<8]))
            for start in stride(from: 8, through: 20, by: 4) {
                text.append(UInt8(ascii: "-"))
                text.append(
                    KeyBytes(rebasing: digits[start..<(start == 20 ? hexCount : start + 4)]))
            }
        }
    }

    /// Visits ids in ascending places. Each entry is searched from its end, where its value stands,
    /// because the numbers around a value may look like digits.
    private static func forEachId(in packed: KeyBytes, _ visit: (Range<Int>, UInt128) -> Void) {
        var found = [(Range<Int>, UInt128)]()
        var rest = packed
        while let count = rest.takeVarint(), count <= rest.count {
            let start = packed.count - rest.count
            rest = rest.suffix(after: Int(count))
            var end = start + Int(count)
            while end - start >= hexCount {
                let (length, id) = readId(KeyBytes(rebasing: packed[start..<end]))
                if let id { found.append((end - length..<end, id)) }
                end -= length
            }
            for (range, id) in found.reversed() { visit(range, id) }
            found.removeAll(keepingCapacity: true)
        }
    }

    /// The id with which a text ends, or else some bytes to step over.
    @inline(__always)
    private static func readId(_ text: KeyBytes) -> (length: Int, id: UInt128?) {
        let isUUID = text.count >= uuidCount && text[text.count - 13] == UInt8(ascii: "-")
        var id: UInt128 = 0
        var place = text.count
        for digit in (0..<hexCount).reversed() {
            place -= 1
            guard let value = text[place].lowercaseHexValue else {
                return (text.count - place, nil)
            }
            id = id >> 4 | UInt128(value) << 124
            guard isUUID, dashes >> digit & 1 == 1 else { continue }
            place -= 1
            guard text[place] == UInt8(ascii: "-") else { return (1, nil) }
        }
        return (text.count - place, id)
    }
}
