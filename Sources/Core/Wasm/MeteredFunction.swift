/// Why the added code trapped, in the global `$fault`.
enum Fault: Int32 {
    case fuel = 1
    case stack, memory
    /// This machine could not give memory that the program may have.
    case allocation
}

/// Rewrites a function's body so that it counts its own fuel and stack depth, and refuses every
/// instruction that is not listed here.
///
/// The function, and each loop, is a *region*. Between two passes through a region's start, each of
/// its instructions outside inner loops runs at most once, so the start pays for them all.
struct MeteredFunction {
    /// The globals that follow the module's own.
    enum Global: Int, CaseIterable { case fuel, fault, depth, scratch }

    private struct Block {
        var isRegion = false
        /// The paths that meet at its label.
        var edges = 1
        /// The locals that are set within it.
        var assigned: Set<Int> = []
    }

    private(set) var body: [UInt8] = []
    private var weight = 0
    /// An upper bound on the operands of the phi nodes that the compiler creates for locals.
    private var phiOperands = 0
    private var reader: WasmReader
    private let globals: Int
    private let pagesMax: Int
    /// The number of locals, including parameters. One more is added for the stack depth.
    private var locals: Int
    /// The blocks that are currently open.
    private var blocks: [Block] = []
    private var regions: [(placeholder: Int, weight: Int)] = []

    private static let entryWeight = 16
    /// The weight of an instruction that compiles to a call or to several branches.
    private static let heavy = 8
    /// A branch or a join may move every local.
    private var branchWeight: Int { 1 + locals / 16 }
    /// Register allocation can take time quadratic in both measures. Up to a weight of 2,000, the
    /// linear passes take longer.
    var compileCost: Int { weight * (weight + 2_000) + phiOperands * phiOperands }

    init(_ code: ArraySlice<UInt8>, parameters: Int, globals: Int, pagesMax: Int) throws {
        reader = WasmReader(rest: code)
        locals = parameters
        self.globals = globals
        self.pagesMax = pagesMax
        let groups = try reader.count(of: "locals", atMost: WasmLimit.locals)
        body = .leb128(groups + 1)
        for _ in 0..<groups {
            let count = try reader.number()
            body += [UInt8].leb128(count)
            body.append(try reader.valueType())
            locals += count
        }
        guard locals <= WasmLimit.locals else {
            throw InvalidModule("a function has more than \(WasmLimit.locals) locals")
        }
        body += [1, Opcode.i32]
        get(.depth)
        let frame = placeholder(Opcode.i32Const)
        body.append(Opcode.i32Add)
        emit(Opcode.localTee, locals)
        emit(Opcode.i32Const, WasmLimit.stackWeight)
        trap(.stack, if: Opcode.i32GtU)
        beginRegion()
        let entry = regions[0].placeholder
        try add(Self.entryWeight + locals)
        while blocks.count > 1 || reader.rest.first != Opcode.end { try instruction() }
        guard reader.rest.count == 1 else { throw InvalidModule.malformed }
        body.append(Opcode.end)
        fill(frame, weight)
        // Entering touches each page of the frame, also for loops that do not run.
        fill(entry, regions[0].weight + weight / 64)
    }

    private mutating func instruction() throws {
        let start = reader.rest
        let opcode = try reader.byte()
        let weight = try operands(of: opcode)
        body += start[..<reader.rest.startIndex]
        switch opcode {
        case Opcode.block: blocks.append(Block())
        case Opcode.if: blocks.append(Block(edges: 2))
        case Opcode.loop: beginRegion()
        case Opcode.end:
            let block = blocks.removeLast()
            phiOperands += block.edges * block.assigned.count
            blocks[blocks.count - 1].assigned.formUnion(block.assigned)
            guard block.isRegion else { break }
            let region = regions.removeLast()
            fill(region.placeholder, region.weight)
        case Opcode.memoryGrow:
            keepOperand()
            get(.scratch)
            emit(Opcode.i32Const, 0)
            trap(.allocation, if: Opcode.i32LtS)
        default: break
        }
        try add(weight)
    }

    /// Reads an instruction's operands and writes what must precede it. Returns its weight.
    private mutating func operands(of opcode: UInt8) throws -> Int {
        switch opcode {
        case Opcode.block, Opcode.loop, Opcode.if:
            try reader.valueType(orVoid: true)
            return branchWeight + (opcode == Opcode.loop ? Self.heavy : 0)
        case 0x0c, 0x0d, 0x0e:  // br, br_if, br_table
            let targets = opcode == 0x0e ? try reader.count(of: "branch targets") + 1 : 1
            for _ in 0..<targets {
                let label = try blocks.count - 1 - reader.index(below: blocks.count)
                blocks[label].edges += 1
            }
            return targets * branchWeight
        case Opcode.call, Opcode.callIndirect:
            try reader.number()
            if opcode == Opcode.callIndirect { try reader.index(below: 1) }
            emit(Opcode.localGet, locals)
            set(.depth)
            return Self.heavy
        case 0x1c:  // select with a type
            try reader.expect(1, else: InvalidModule.malformed.message)
            try reader.valueType()
        case Opcode.localGet...Opcode.localTee:
            let local = try reader.index(below: locals)
            if opcode != Opcode.localGet { blocks[blocks.count - 1].assigned.insert(local) }
        case Opcode.globalGet, Opcode.globalSet: try reader.index(below: globals)
        case 0x28...0x3e:  // loads and stores: alignment and offset
            try reader.index(below: 4)
            try reader.number()
            return 2
        case Opcode.memorySize: try reader.index(below: 1)
        case Opcode.memoryGrow:
            try reader.index(below: 1)
            checkGrowth()
            return 4 * Self.heavy
        case Opcode.i32Const...Opcode.f64Const: try reader.constant(opcode)
        // Integer division, and conversion of floats to integers, which can trap.
        case 0x6d...0x70, 0x7f...0x82, 0xa8...0xab, 0xae...0xb1: return Self.heavy
        // Arithmetic on floats, whose NaNs are made canonical.
        case 0x8b...0xa6, 0xb6, 0xbb: return 4
        // nop, else, end, return, drop, select, and arithmetic
        case Opcode.unreachable, 0x01, 0x05, Opcode.end, 0x0f, 0x1a, 0x1b, 0x45...0xc4: break
        case 0xfc: return try prefixedOperands()
        default: throw unsupported(opcode)
        }
        return 1
    }

    private mutating func prefixedOperands() throws -> Int {
        switch try reader.number() {
        case 0...7: return Self.heavy  // saturating conversions
        case 10: try reader.index(below: 1)  // memory.copy
        case 11: break  // memory.fill
        default: throw unsupported(0xfc)
        }
        try reader.index(below: 1)
        keepOperand()
        payForOperand(Opcode.i32ShrU, by: WasmLimit.bytesPerFuelLog2)
        return 4 * Self.heavy
    }

    private func unsupported(_ opcode: UInt8) -> InvalidModule {
        InvalidModule(
            "it uses the instruction 0x\(String(opcode, radix: 16)); build without SIMD, threads, "
                + "exceptions, tail calls and table instructions")
    }

    private mutating func add(_ amount: Int) throws {
        regions[regions.count - 1].weight += amount
        weight += amount
        guard weight <= WasmLimit.functionWeight else {
            throw InvalidModule("a function is too large to compile; optimise for size or split it")
        }
    }

    // MARK: The added code

    private mutating func beginRegion() {
        blocks.append(Block(isRegion: true))
        get(.fuel)
        let place = placeholder(Opcode.i64Const)
        regions.append((place, 0))
        pay()
    }

    /// Growth beyond the limit traps here, so that a failure of `memory.grow` is this machine's.
    private mutating func checkGrowth() {
        keepOperand()
        get(.scratch)
        emit(Opcode.i32Const, pagesMax)
        body += [Opcode.memorySize, 0, Opcode.i32Sub]
        trap(.memory, if: Opcode.i32GtU)
        payForOperand(Opcode.i32Shl, by: WasmLimit.pageFuelLog2)
    }

    private mutating func keepOperand() {
        set(.scratch)
        get(.scratch)
    }

    private mutating func payForOperand(_ shift: UInt8, by bits: Int) {
        get(.fuel)
        get(.scratch)
        emit(Opcode.i32Const, bits)
        body += [shift, Opcode.i64ExtendU]
        pay()
    }

    /// Emits code that pops the fuel and a price, stores the difference, and traps if it is
    /// negative.
    private mutating func pay() {
        body.append(Opcode.i64Sub)
        set(.fuel)
        get(.fuel)
        emit(Opcode.i64Const, 0)
        trap(.fuel, if: Opcode.i64LtS)
    }

    private mutating func trap(_ fault: Fault, if comparison: UInt8) {
        body += [comparison, Opcode.if, Opcode.void]
        emit(Opcode.i32Const, Int(fault.rawValue))
        set(.fault)
        body += [Opcode.unreachable, Opcode.end]
    }

    private mutating func get(_ global: Global) {
        emit(Opcode.globalGet, globals + global.rawValue)
    }

    private mutating func set(_ global: Global) {
        emit(Opcode.globalSet, globals + global.rawValue)
    }

    private mutating func emit(_ opcode: UInt8, _ operand: Int) {
        body.append(opcode)
        body += [UInt8].leb128(operand)
    }

    /// Writes a constant below 2^20 that is not known yet, and returns its place for `fill`.
    private mutating func placeholder(_ opcode: UInt8) -> Int {
        body += [opcode, 0x80, 0x80, 0]
        return body.count - 3
    }

    private mutating func fill(_ place: Int, _ value: Int) {
        for byte in 0..<3 { body[place + byte] |= UInt8((value >> (7 * byte)) & 0x7f) }
    }
}
