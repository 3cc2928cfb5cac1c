import Glibc

/// A key of the postings, borrowed for the duration of a call. Keys sort by their bytes.
typealias KeyBytes = UnsafeRawBufferPointer

extension KeyBytes {
    /// Negative, zero or positive, as this key sorts before, with or after another.
    @inline(__always)
    func compare(_ other: KeyBytes) -> Int {
        let shared = commonPrefix(other)
        guard shared < count, shared < other.count else { return count - other.count }
        return Int(self[shared]) - Int(other[shared])
    }

    /// The number of leading bytes that two keys have in common.
    @inline(__always)
    func commonPrefix(_ other: KeyBytes) -> Int {
        let limit = Swift.min(count, other.count)
        var place = 0
        while place + 8 <= limit {
            let difference =
                loadUnaligned(fromByteOffset: place, as: UInt64.self)
                ^ other.loadUnaligned(fromByteOffset: place, as: UInt64.self)
            if difference != 0 { return place + difference.littleEndian.trailingZeroBitCount / 8 }
            place += 8
        }
        while place < limit, self[place] == other[place] { place += 1 }
        return place
    }

    @inline(__always)
    func suffix(after count: Int) -> KeyBytes { KeyBytes(rebasing: self[count...]) }
}

/// A growing buffer for the loops that handle every key, where an array's checks cost more than
/// the work.
struct RawBytes: ~Copyable {
    private var start: UnsafeMutableRawPointer
    private var capacity: Int
    /// May only be lowered.
    var count = 0

    init(capacity: Int = 128) {
        self.capacity = capacity
        start = .allocate(byteCount: capacity, alignment: 8)
    }

    deinit { start.deallocate() }

    /// Valid until the next change.
    var bytes: KeyBytes { KeyBytes(start: start, count: count) }

    /// - Parameter bytes: MUST NOT lie in this buffer.
    @inline(__always)
    mutating func append(_ bytes: KeyBytes) {
        guard let source = bytes.baseAddress else { return }
        if count + bytes.count > capacity { grow(by: bytes.count) }
        memcpy(start + count, source, bytes.count)
        count += bytes.count
    }

    @inline(__always)
    mutating func append(_ byte: UInt8) {
        if count == capacity { grow(by: 1) }
        start.storeBytes(of: byte, toByteOffset: count, as: UInt8.self)
        count += 1
    }

    /// LEB128.
    @inline(__always)
    mutating func append(varint number: Int) {
        var rest = number
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(truncatingIfNeeded: rest))
    }

    private mutating func grow(by extra: Int) {
        capacity = 2 * (count + extra)
        let larger = UnsafeMutableRawPointer.allocate(byteCount: capacity, alignment: 8)
        larger.copyMemory(from: start, byteCount: count)
        start.deallocate()
        start = larger
    }
}

/// Many keys in one buffer.
final class KeyList: RandomAccessCollection {
    private var storage = RawBytes()
    private var places: [Range<Int>] = []

    var startIndex: Int { 0 }
    var endIndex: Int { places.count }

    /// Valid until the list changes or is released.
    subscript(position: Int) -> KeyBytes { KeyBytes(rebasing: storage.bytes[places[position]]) }

    func append(_ key: KeyBytes) {
        places.append(storage.count..<storage.count + key.count)
        storage.append(key)
    }

    func append(_ key: PostingKey) { key.bytes.withUnsafeBytes(append) }

    func removeAll() {
        storage.count = 0
        places.removeAll(keepingCapacity: true)
    }

    /// Sorts the keys, and keeps each once.
    func sortUniquely() {
        let bytes = storage.bytes
        func compare(_ left: Range<Int>, _ right: Range<Int>) -> Int {
            KeyBytes(rebasing: bytes[left]).compare(KeyBytes(rebasing: bytes[right]))
        }
        places.sort { compare($0, $1) < 0 }
        var previous: Range<Int>?
        places = places.filter { place in
            defer { previous = place }
            return previous.map { compare($0, place) != 0 } ?? true
        }
    }
}
