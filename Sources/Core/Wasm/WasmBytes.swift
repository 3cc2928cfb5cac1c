/// The bytes of the binary format that are read or written by name.
enum Opcode {
    static let i32: UInt8 = 0x7f
    static let i64: UInt8 = 0x7e
    static let f64: UInt8 = 0x7c
    static let void: UInt8 = 0x40
    static let functionType: UInt8 = 0x60
    static let funcref: UInt8 = 0x70
    static let unreachable: UInt8 = 0
    static let block: UInt8 = 2
    static let loop: UInt8 = 3
    static let `if`: UInt8 = 4
    static let end: UInt8 = 0x0b
    static let call: UInt8 = 0x10
    static let callIndirect: UInt8 = 0x11
    static let localGet: UInt8 = 0x20
    static let localTee: UInt8 = 0x22
    static let globalGet: UInt8 = 0x23
    static let globalSet: UInt8 = 0x24
    static let memorySize: UInt8 = 0x3f
    static let memoryGrow: UInt8 = 0x40
    static let i32Const: UInt8 = 0x41
    static let i64Const: UInt8 = 0x42
    static let f64Const: UInt8 = 0x44
    static let i32LtS: UInt8 = 0x48
    static let i32GtU: UInt8 = 0x4b
    static let i64LtS: UInt8 = 0x53
    static let i32Add: UInt8 = 0x6a
    static let i32Sub: UInt8 = 0x6b
    static let i64Sub: UInt8 = 0x7d
    static let i32Shl: UInt8 = 0x74
    static let i32ShrU: UInt8 = 0x76
    static let i64ExtendU: UInt8 = 0xad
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
