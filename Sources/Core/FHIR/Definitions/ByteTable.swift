/// Interns byte strings in a hash table, numbering them in insertion order.
///
/// Element names and codes are looked up directly from a document's bytes; a Dictionary would need
/// a String first.
struct ByteTable: Sendable {
    /// A string's length with its first and last bytes. It identifies a string of up to 16 bytes,
    /// as most names are, without a loop over them.
    private struct Ends: Equatable {
        let count: Int
        var head: UInt64 = 0
        var tail: UInt64 = 0

        init(_ bytes: [UInt8], _ range: Range<Int>) {
            count = range.count
            bytes.withUnsafeBytes { all in
                precondition(range.lowerBound >= 0 && range.upperBound <= all.count)
                let start = range.lowerBound
                let end = range.upperBound
                if count >= 8 {
                    head = all.loadUnaligned(fromByteOffset: start, as: UInt64.self)
                    tail = all.loadUnaligned(fromByteOffset: end - 8, as: UInt64.self)
                } else if count >= 4 {
                    head = UInt64(all.loadUnaligned(fromByteOffset: start, as: UInt32.self))
                    tail = UInt64(all.loadUnaligned(fromByteOffset: end - 4, as: UInt32.self))
                } else {
                    for index in range { head = head << 8 | UInt64(all[index]) }
                }
            }
        }

        /// The table is filled from the specification alone, so nobody can choose collisions.
        var hash: Int {
            let odd: UInt64 = 0x9E37_79B9_7F4A_7C15
            let mixed = (head &+ UInt64(count)) &* odd
            return Int(((mixed ^ mixed >> 32 ^ tail) &* odd) >> 48)
        }
    }

    private var pool: [UInt8] = []
    private var entries: [(ends: Ends, start: Int)] = []
    /// Number + 1 of the string in each slot, 0 where free. Always at most half full.
    private var slots: [UInt16]

    init(capacity: Int) {
        var size = 64
        while size < capacity * 2 { size *= 2 }
        slots = [UInt16](repeating: 0, count: size)
    }

    var count: Int { entries.count }

    func text(_ number: UInt16) -> String {
        String(decoding: pool[range(of: Int(number))], as: UTF8.self)
    }

    private func range(of number: Int) -> Range<Int> {
        entries[number].start..<entries[number].start + entries[number].ends.count
    }

    func find(_ bytes: [UInt8], _ range: Range<Int>) -> UInt16? {
        let found = slots[slot(of: bytes, range)]
        return found == 0 ? nil : found - 1
    }

    func find(_ text: String) -> UInt16? {
        let bytes = Array(text.utf8)
        return find(bytes, 0..<bytes.count)
    }

    mutating func intern(_ bytes: [UInt8], _ range: Range<Int>) -> UInt16 {
        var at = slot(of: bytes, range)
        if slots[at] != 0 { return slots[at] - 1 }
        if (count + 1) * 2 > slots.count {
            grow()
            at = slot(of: bytes, range)
        }
        entries.append((Ends(bytes, range), pool.count))
        pool.append(contentsOf: bytes[range])
        slots[at] = UInt16(count)
        return UInt16(count - 1)
    }

    /// The slot that holds the string, or the free one where it belongs.
    private func slot(of bytes: [UInt8], _ range: Range<Int>) -> Int {
        let mask = slots.count - 1
        let ends = Ends(bytes, range)
        var at = ends.hash & mask
        while slots[at] != 0 {
            let known = entries[Int(slots[at] - 1)]
            if known.ends == ends,
                (8..<max(8, ends.count - 8)).allSatisfy({
                    pool[known.start + $0] == bytes[range.lowerBound + $0]
                })
            {
                return at
            }
            at = (at + 1) & mask
        }
        return at
    }

    private mutating func grow() {
        slots = [UInt16](repeating: 0, count: slots.count * 2)
        for number in entries.indices {
            slots[slot(of: pool, range(of: number))] = UInt16(number + 1)
        }
    }
}
