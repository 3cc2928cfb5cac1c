/// The bytes of the binary format that are read or written by name.
enum Opcode {
    static let (i32, i64, f64): (UInt8, UInt8, UInt8) = (0x7f, 0x7e, 0x7c)
    static let (void, functionType, funcref): (UInt8, UInt8, UInt8) = (0x40, 0x60, 0x70)
    static let (unreachable, block, loop, `if`): (UInt8, UInt8, UInt8, UInt8) = (0, 2, 3, 4)
    static let (end, call, callIndirect): (UInt8, UInt8, UInt8) = (0x0b, 0x10, 0x11)
    static let (localGet, localTee): (UInt8, UInt8) = (0x20, 0x22)
    static let (globalGet, globalSet): (UInt8, UInt8) = (0x23, 0x24)
    static let (memorySize, memoryGrow): (UInt8, UInt8) = (0x3f, 0x40)
    static let (i32Const, i64Const, f64Const): (UInt8, UInt8, UInt8) = (0x41, 0x42, 0x44)
    static let (i32LtS, i32GtU, i64LtS): (UInt8, UInt8, UInt8) = (0x48, 0x4b, 0x53)
    static let (i32Add, i32Sub, i64Sub): (UInt8, UInt8, UInt8) = (0x6a, 0x6b, 0x7d)
    static let (i32Shl, i32ShrU, i64ExtendU): (UInt8, UInt8, UInt8) = (0x74, 0x76, 0xad)
}

/// Reads the binary format; throws `InvalidModule`.
struct WasmReader {
    private(set) var rest: ArraySlice<UInt8>

    mutating func byte() throws -> UInt8 {
        guard let byte = rest.popFirst() else { throw InvalidModule.malformed }
        return byte
    }

    mutating func expect(_ expected: UInt8, else problem: String) throws {
        guard try byte() == expected else { throw InvalidModule(problem) }
    }

    @discardableResult
    mutating func bytes(_ count: Int) throws -> ArraySlice<UInt8> {
        guard count <= rest.count else { throw InvalidModule.malformed }
        defer { rest = rest.dropFirst(count) }
        return rest.prefix(count)
    }

    /// Bytes after their count.
    mutating func sized() throws -> ArraySlice<UInt8> { try bytes(number()) }

    /// A LEB128 number of up to five bytes.
    @discardableResult
    mutating func number(signed: Bool = false) throws -> Int {
        var value = 0
        for shift in stride(from: 0, to: 35, by: 7) {
            let byte = try byte()
            value |= Int(byte & 0x7f) << shift
            if byte < 0x80 { return signed && byte >= 0x40 ? value - 1 << (shift + 7) : value }
        }
        throw InvalidModule.malformed
    }

    mutating func count(of things: String, atMost limit: Int = WasmLimit.items) throws -> Int {
        let count = try number()
        guard count <= limit else {
            throw InvalidModule("it has \(count) \(things); the limit is \(limit)")
        }
        return count
    }

    @discardableResult
    mutating func index(below count: Int) throws -> Int {
        let index = try number()
        guard index < count else { throw InvalidModule.malformed }
        return index
    }

    @discardableResult
    mutating func valueType(orVoid: Bool = false) throws -> UInt8 {
        let type = try byte()
        guard (Opcode.f64...Opcode.i32).contains(type) || orVoid && type == Opcode.void else {
            throw InvalidModule("it uses a type other than i32, i64, f32 and f64")
        }
        return type
    }

    /// Skips the operand of one of the four `const` instructions.
    mutating func constant(_ opcode: UInt8) throws {
        switch opcode {
        case Opcode.i32Const, Opcode.i64Const: while try byte() >= 0x80 {}
        case 0x43: try bytes(4)
        case Opcode.f64Const: try bytes(8)
        default: throw InvalidModule("an initial value is not a plain constant")
        }
    }
}

extension [UInt8] {
    /// A number that is not negative in LEB128, which reads the same as signed and as unsigned.
    package static func leb128(_ value: Int) -> [UInt8] {
        value < 0x40 ? [UInt8(value)] : [UInt8(value & 0x7f) | 0x80] + leb128(value >> 7)
    }

    /// These bytes after their count, as the binary format has names, bodies and sections.
    package var lengthPrefixed: [UInt8] { Self.leb128(count) + self }
}
