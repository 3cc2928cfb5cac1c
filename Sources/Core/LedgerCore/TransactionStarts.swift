/// The offsets of a block's transactions, so that one can be read without decoding the block.
///
/// Only an optimisation: callers check what they read against the log.
package struct TransactionStarts: Hashable, Sendable {
    /// The offset of each transaction's length prefix, refused ones included. The top bit marks the
    /// first transaction of a submission.
    package let places: [UInt32]

    /// A block has less than 2^31 bytes.
    private static let mark: UInt32 = 1 << 31

    /// None are known.
    package static let unknown = TransactionStarts(places: [])

    package init(places: [UInt32]) { self.places = places }

    /// Finds the transactions of a block by their sizes; `unknown` if the sizes do not match it.
    package init(_ block: Block, sizes: [Int]) {
        let batch = block.batchBytes
        // Header and batch are the block's first fields, and the batch's bytes end its field.
        let start =
            1 + WireFields.lengthSize(block.headerBytes.count) + block.headerBytes.count + 1
            + WireFields.lengthSize(batch.count)
        var places = [UInt32]()
        places.reserveCapacity(sizes.count)
        batch.withUnsafeBytes { bytes in
            var fields = WireFields(bytes)
            while let field = fields.next() {
                guard field.number == Number.submissions else { continue }
                places += TransactionStarts.transactions(
                    WireFields(bytes, field.value), sizes[places.count...], start)
            }
        }
        self.places = places.count == sizes.count ? places : []
    }

    /// The offsets in one submission; empty if its sizes do not match, which means that it was
    /// skipped as malformed when the block was made.
    private static func transactions(
        _ fields: WireFields, _ sizes: ArraySlice<Int>, _ start: Int
    ) -> [UInt32] {
        var fields = fields
        var sizes = sizes
        var found = [UInt32]()
        while let field = fields.next() {
            guard field.number == Number.transactions else { continue }
            guard sizes.popFirst() == field.value.count else { return [] }
            let place = UInt32(truncatingIfNeeded: start + field.length)
            found.append(found.isEmpty ? place | mark : place)
        }
        return found
    }

    /// The offset of a transaction's length prefix and the range of the submitting node's id; `nil`
    /// if unknown.
    package func place(of index: Int) -> (length: Int, node: Range<Int>)? {
        guard places.indices.contains(index),
            let first = places[...index].last(where: { $0 & TransactionStarts.mark != 0 })
        else { return nil }
        // A submission begins with its node's id; the tag of its first transaction follows.
        let end = Int(first & ~TransactionStarts.mark) - 1
        return (
            Int(places[index] & ~TransactionStarts.mark), end - Identifier.size..<end
        )
    }

    /// Fields of `Batch` and `Submission` (proto/cairn/v1).
    private enum Number {
        static let submissions = 3
        static let transactions = 2
    }
}

/// Goes over the fields of an encoded message by their framing, and decodes nothing.
package struct WireFields {
    private let bytes: UnsafeRawBufferPointer
    private var position: Int
    private let end: Int

    /// A length-delimited field.
    package struct Field: Equatable {
        package let number: Int
        /// The offset of the length prefix.
        package let length: Int
        package let value: Range<Int>
    }

    package init(_ bytes: UnsafeRawBufferPointer, _ range: Range<Int>? = nil) {
        self.bytes = bytes
        position = range?.lowerBound ?? 0
        end = range?.upperBound ?? bytes.count
    }

    /// The next length-delimited field; `nil` at the end or on malformed input.
    package mutating func next() -> Field? {
        while let tag = number() {
            switch tag & 7 {
            case 0: guard number() != nil else { return nil }
            case 2:
                let length = position
                guard let count = number(), count <= end - position else { return nil }
                position += count
                return Field(
                    number: tag >> 3, length: length, value: position - count..<position)
            default: return nil
            }
        }
        return nil
    }

    /// A varint of at most 63 bits.
    private mutating func number() -> Int? {
        var value = 0
        for shift in stride(from: 0, to: 63, by: 7) {
            guard position < end else { return nil }
            let byte = bytes[position]
            position += 1
            value |= Int(byte & 0x7f) << shift
            if byte < 0x80 { return value }
        }
        return nil
    }

    /// The range of the value whose length prefix is at `start`; it may extend past `bytes`. `nil`
    /// if the prefix is invalid.
    package static func value(at start: Int, of bytes: [UInt8]) -> Range<Int>? {
        bytes.withUnsafeBytes { bytes in
            var fields = WireFields(bytes, min(start, bytes.count)..<bytes.count)
            guard let count = fields.number(), count <= WireLimit.blockBytes else { return nil }
            return fields.position..<fields.position + count
        }
    }

    /// The size of `count` as a varint.
    static func lengthSize(_ count: Int) -> Int {
        max(1, (Int.bitWidth - count.leadingZeroBitCount + 6) / 7)
    }
}
