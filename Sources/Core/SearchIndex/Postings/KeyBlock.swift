import SQLite

/// A run of sorted keys, front-coded: each is the length that it shares with the key before, the
/// length of the rest, both as varints, and the rest. The keys of one value differ only in the end
/// of the resource's number, so such a posting takes three or four bytes.
struct KeyBlock {
    let bytes: [UInt8]
    /// Its greatest key, by which the table `fences` finds it.
    let last: [UInt8]

    /// Visits the keys from `lower` on, in order, until the visitor returns `false`.
    ///
    /// - Returns: whether the end of the block was reached.
    @inline(__always)
    @discardableResult
    func forEach(from lower: [UInt8] = [], _ visit: (KeyBytes) throws -> Bool) throws -> Bool {
        try bytes.withUnsafeBytes { bytes in
            var rest = bytes
            var key = RawBytes()
            try lower.withUnsafeBytes { lower in
                try KeyBlock.skip(&rest, below: lower)
                key.append(lower)
            }
            while !rest.isEmpty {
                let (shared, suffix) = try KeyBlock.take(&rest)
                guard shared <= key.count else { throw KeyBlock.malformed }
                key.count = shared
                key.append(suffix)
                guard try visit(key.bytes) else { return false }
            }
            return true
        }
    }

    static let malformed = IndexError.malformed(table: "blocks", row: 0)

    /// Steps over the keys below `lower` without assembling them. What the next key shares with the
    /// one before, it also shares with `lower`.
    private static func skip(_ rest: inout KeyBytes, below lower: KeyBytes) throws {
        // The bytes that the key before shares with `lower`.
        var matched = 0
        while !rest.isEmpty {
            var after = rest
            let (shared, suffix) = try take(&after)
            if shared < matched { return }
            if shared == matched {
                let wanted = lower.suffix(after: matched)
                if suffix.compare(wanted) >= 0 { return }
                matched += suffix.commonPrefix(wanted)
            }
            rest = after
        }
    }

    @inline(__always)
    private static func take(_ rest: inout KeyBytes) throws -> (shared: Int, suffix: KeyBytes) {
        guard let shared = rest.takeVarint(), let count = rest.takeVarint(), count <= rest.count
        else { throw malformed }
        let suffix = KeyBytes(rebasing: rest[..<Int(count)])
        rest = rest.suffix(after: Int(count))
        return (Int(shared), suffix)
    }
}

/// Cuts ascending keys into blocks. A key that is larger than a block gets one of its own.
final class BlockWriter {
    private let bytesMax: Int
    private var blocks: [KeyBlock] = []
    private var open = RawBytes(capacity: Page.size)
    private var last = RawBytes()

    /// Two varints of a key that fits a block.
    private static let headBytesMax = 4

    init(bytesMax: Int) { self.bytesMax = bytesMax }

    @inline(__always)
    func append(_ key: KeyBytes) {
        var shared = key.commonPrefix(last.bytes)
        if open.count + Self.headBytesMax + key.count - shared > bytesMax {
            close()
            shared = 0
        }
        let suffix = key.suffix(after: shared)
        open.append(varint: shared)
        open.append(varint: suffix.count)
        open.append(suffix)
        last.count = shared
        last.append(suffix)
    }

    /// Takes the blocks so far. A small last one is evened out with the one before: otherwise each
    /// key that is added to a full block would leave a tiny block behind.
    func finish() throws -> [KeyBlock] {
        close()
        defer { blocks = [] }
        let sizes = blocks.suffix(2).map(\.bytes.count)
        guard sizes.count == 2, sizes[0] <= bytesMax, sizes[1] < bytesMax / 3 else { return blocks }
        let even = BlockWriter(bytesMax: (sizes[0] + sizes[1]) * 5 / 8)
        for block in blocks.suffix(2) {
            try block.forEach { key in
                even.append(key)
                return true
            }
        }
        even.close()
        return blocks.dropLast(2) + even.blocks
    }

    private func close() {
        guard open.count > 0 else { return }
        blocks.append(KeyBlock(bytes: [UInt8](open.bytes), last: [UInt8](last.bytes)))
        open.count = 0
        last.count = 0
    }
}
