import ChainStore

/// A search entry with its names as numbers: the form in which it is packed.
///
/// Packed: parameter varint · kind byte · then token: system varint, code; string: text; date: low
/// and high, 8 bytes little-endian each, and their offsets of 2 unless both are 0; reference: type
/// varint, target; text: itself; group: see `PackedGroup`. The text goes to the end.
enum PackedEntry {
    case token(parameter: Int64, system: Int64, code: String)
    case string(parameter: Int64, value: String)
    case date(parameter: Int64, low: Int64, high: Int64, offsets: UTCOffsets = UTCOffsets())
    case reference(parameter: Int64, type: Int64, target: String)
    case text(parameter: Int64, String)
    case group(parameter: Int64, [UInt8])

    func encode(to bytes: inout [UInt8]) {
        switch self {
        case .token(let parameter, let system, let code):
            bytes.append(varint: UInt64(parameter))
            bytes.append(PackedView.tokenKind)
            bytes.append(varint: UInt64(system))
            bytes.append(contentsOf: code.utf8)
        case .string(let parameter, let value):
            bytes.append(varint: UInt64(parameter))
            bytes.append(PackedView.stringKind)
            bytes.append(contentsOf: value.utf8)
        case .date(let parameter, let low, let high, let offsets):
            bytes.append(varint: UInt64(parameter))
            bytes.append(PackedView.dateKind)
            bytes.append(low: low, high: high, offsets)
        case .text(let parameter, let text):
            bytes.append(varint: UInt64(parameter))
            bytes.append(PackedView.textKind)
            bytes.append(contentsOf: text.utf8)
        case .group(let parameter, let group):
            bytes.append(varint: UInt64(parameter))
            bytes.append(PackedView.groupKind)
            bytes += group
        case .reference(let parameter, let type, let target):
            bytes.append(varint: UInt64(parameter))
            bytes.append(PackedView.referenceKind)
            bytes.append(varint: UInt64(type))
            bytes.append(contentsOf: target.utf8)
        }
    }

    init(_ view: PackedView) {
        func text(_ bytes: UnsafeRawBufferPointer) -> String {
            String(decoding: bytes, as: UTF8.self)
        }
        switch view.value {
        case .token(let system, let code):
            self = .token(parameter: view.parameter, system: system, code: text(code))
        case .string(let value): self = .string(parameter: view.parameter, value: text(value))
        case .date(let low, let high, let offsets):
            self = .date(parameter: view.parameter, low: low, high: high, offsets: offsets)
        case .text(let value): self = .text(parameter: view.parameter, text(value))
        case .group(let group): self = .group(parameter: view.parameter, [UInt8](group))
        case .reference(let type, let target):
            self = .reference(parameter: view.parameter, type: type, target: text(target))
        }
    }
}

/// The different entries of a resource.
struct PackedEntries {
    /// Each one's length as varint, then itself.
    private(set) var bytes: [UInt8] = []
    private var places: [Range<Int>] = []
    /// Those after the first `comparedMax`, for which comparing costs less than hashing.
    private var later: Set<[UInt8]> = []
    private var encoded: [UInt8] = []

    private static let comparedMax = 64

    init(capacity: Int) {
        bytes.reserveCapacity(48 * capacity)
        places.reserveCapacity(capacity)
        encoded.reserveCapacity(256)
    }

    /// Adds an entry unless it is there.
    mutating func add(_ entry: PackedEntry) {
        encoded.removeAll(keepingCapacity: true)
        entry.encode(to: &encoded)
        for place in places.prefix(Self.comparedMax) where place.count == encoded.count {
            if bytes[place].elementsEqual(encoded) { return }
        }
        guard places.count < Self.comparedMax || later.insert(encoded.map(\.self)).inserted else {
            return
        }
        bytes.append(varint: UInt64(encoded.count))
        places.append(bytes.count..<bytes.count + encoded.count)
        bytes += encoded
    }
}

/// A packed entry read in place; its buffers live as long as the bytes it was read from.
struct PackedView {
    enum Value {
        case token(system: Int64, code: UnsafeRawBufferPointer)
        case string(UnsafeRawBufferPointer)
        case date(low: Int64, high: Int64, offsets: UTCOffsets)
        case text(UnsafeRawBufferPointer)
        case group(UnsafeRawBufferPointer)
        case reference(type: Int64, target: UnsafeRawBufferPointer)
    }

    static let tokenKind: UInt8 = 1
    static let stringKind: UInt8 = 2
    static let dateKind: UInt8 = 3
    static let referenceKind: UInt8 = 4
    static let textKind: UInt8 = 5
    static let groupKind: UInt8 = 6

    let parameter: Int64
    let value: Value

    init?(_ bytes: UnsafeRawBufferPointer) {
        var rest = bytes
        guard let parameter = rest.takeVarint(), let kind = rest.first else { return nil }
        rest = UnsafeRawBufferPointer(rebasing: rest.dropFirst())
        self.parameter = parameter
        switch kind {
        case PackedView.tokenKind:
            guard let system = rest.takeVarint() else { return nil }
            value = .token(system: system, code: rest)
        case PackedView.stringKind: value = .string(rest)
        case PackedView.dateKind:
            guard let (low, high, offsets) = rest.range else { return nil }
            value = .date(low: low, high: high, offsets: offsets)
        case PackedView.textKind: value = .text(rest)
        case PackedView.groupKind: value = .group(rest)
        case PackedView.referenceKind:
            guard let type = rest.takeVarint() else { return nil }
            value = .reference(type: type, target: rest)
        default: return nil
        }
    }

    /// Visits all entries of a resource, or throws if they are malformed.
    static func forEach(
        in entries: [UInt8], of resource: Int64, _ visit: (PackedView) throws -> Void
    ) throws {
        let malformed = IndexError.malformed(table: "resources", row: resource)
        let isWhole = try entries.withUnsafeBytes { bytes in
            try forEach(bytes) { entry in
                guard let view = PackedView(entry) else { throw malformed }
                try visit(view)
                return true
            }
        }
        guard isWhole else { throw malformed }
    }

    /// Visits the entries in `bytes`; `false` if they are malformed. The visitor's `false` stops.
    static func forEach(
        _ bytes: UnsafeRawBufferPointer, _ visit: (UnsafeRawBufferPointer) throws -> Bool
    ) rethrows -> Bool {
        var rest = bytes
        while !rest.isEmpty {
            guard let count = rest.takeVarint(), count <= rest.count else { return false }
            let entry = UnsafeRawBufferPointer(rebasing: rest[..<Int(count)])
            rest = UnsafeRawBufferPointer(rebasing: rest[Int(count)...])
            if try !visit(entry) { return true }
        }
        return true
    }
}

extension [UInt8] {
    mutating func append(low: Int64, high: Int64, _ offsets: UTCOffsets) {
        append(littleEndian: low)
        append(littleEndian: high)
        guard offsets != UTCOffsets() else { return }
        append(littleEndian: offsets.low)
        append(littleEndian: offsets.high)
    }

    /// LEB128.
    mutating func append(varint value: UInt64) {
        var value = value
        while value >= 0x80 {
            append(UInt8(truncatingIfNeeded: value) | 0x80)
            value >>= 7
        }
        append(UInt8(value))
    }
}

extension UnsafeRawBufferPointer {
    /// What `append(low:high:_:)` wrote.
    var range: (low: Int64, high: Int64, offsets: UTCOffsets)? {
        guard count == 16 || count == 20 else { return nil }
        func offset(_ place: Int) -> Int16 {
            count == 16
                ? 0 : Int16(littleEndian: loadUnaligned(fromByteOffset: place, as: Int16.self))
        }
        return (
            Int64(littleEndian: loadUnaligned(as: Int64.self)),
            Int64(littleEndian: loadUnaligned(fromByteOffset: 8, as: Int64.self)),
            UTCOffsets(low: offset(16), high: offset(18))
        )
    }

    /// Reads a LEB128 number below 2^63 and steps over it.
    @inline(__always)
    mutating func takeVarint() -> Int64? {
        guard let first, first < 0x80 else { return takeLongVarint() }
        self = UnsafeRawBufferPointer(rebasing: self[1...])
        return Int64(first)
    }

    private mutating func takeLongVarint() -> Int64? {
        var value: UInt64 = 0
        for index in 0..<Swift.min(count, 9) {
            value |= UInt64(self[index] & 0x7F) << UInt64(7 * index)
            if self[index] < 0x80 {
                self = UnsafeRawBufferPointer(rebasing: self[(index + 1)...])
                return Int64(value)
            }
        }
        return nil
    }
}
