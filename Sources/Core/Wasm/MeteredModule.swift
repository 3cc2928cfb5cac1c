/// A module that keeps the limits, rewritten to count its own fuel, stack depth and memory, so that
/// no outcome depends on the compiler or the processor.
///
/// This needs no wasmtime and takes linear time. It does not check the types of operands.
package struct MeteredModule {
    /// The exported functions without parameters and results, sorted.
    package private(set) var methods: [String] = []
    /// The sum of all functions' compile costs.
    private var compileCost = 0
    private(set) var bytes = MeteredModule.header
    /// The price of a new instance: its memory, table, globals and segments.
    private(set) var instanceFuel = 0

    private let imports: [WasmImport]
    private var types: [FunctionType] = []
    /// Imported ones first.
    private var functions: [FunctionType] = []
    private var imported = 0
    private var globals = 0
    private var tableSize = 0
    private var pages = 0
    private var pagesMax = 0

    /// What every module begins with.
    package static let header: [UInt8] = [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0]
    private static let itemFuel = 16

    /// In the order that the format demands.
    private enum Section: UInt8, CaseIterable {
        case type = 1
        case `import`, function, table, memory, global, export, start, element
        case dataCount = 12
        case code = 10
        case data
    }

    /// - Throws: `InvalidModule`.
    package init(_ code: [UInt8], imports: [WasmImport]) throws {
        self.imports = imports
        guard code.starts(with: Self.header) else { throw InvalidModule.malformed }
        guard code.count <= WasmLimit.codeBytes else {
            throw InvalidModule("it has \(code.count) bytes; the limit is \(WasmLimit.codeBytes)")
        }
        var reader = WasmReader(rest: code.dropFirst(Self.header.count))
        var found: ArraySlice<(id: UInt8, content: ArraySlice<UInt8>)> = []
        while !reader.rest.isEmpty {
            let id = try reader.byte()
            let content = try reader.sized()
            // Custom sections are dropped.
            if id != 0 { found.append((id, content)) }
        }
        for section in Section.allCases {
            let content = found.first?.id == section.rawValue ? found.popFirst()?.content : nil
            if content == nil, section == .start || section == .dataCount { continue }
            // An absent section is an empty list.
            var reader = WasmReader(rest: content ?? [0])
            let rewritten = try read(section, &reader) ?? Array(content ?? [0])
            guard reader.rest.isEmpty else { throw InvalidModule.malformed }
            bytes += [section.rawValue] + rewritten.lengthPrefixed
        }
        guard found.isEmpty else { throw InvalidModule.malformed }
        instanceFuel += (functions.count + types.count + globals + tableSize) * Self.itemFuel
        instanceFuel += pages << WasmLimit.pageFuelLog2
    }

    /// Returns the section's new content, if it changes.
    private mutating func read(_ section: Section, _ reader: inout WasmReader) throws -> [UInt8]? {
        let count = try reader.count(of: "entries in its \(section) section")
        switch section {
        case .type: for _ in 0..<count { try readType(&reader) }
        case .import: for _ in 0..<count { try readImport(&reader) }
        case .function:
            for _ in 0..<count { functions.append(types[try reader.index(below: types.count)]) }
        case .table:
            guard count <= 1 else { throw InvalidModule("it has more than one table") }
            if count == 0 { break }
            try reader.expect(Opcode.funcref, else: "its table is not one of functions")
            tableSize = try Self.limits(&reader, of: "table entries", WasmLimit.items).initial
        case .memory:
            guard count == 1 else { throw InvalidModule("it must define exactly one memory") }
            (pages, pagesMax) = try Self.limits(&reader, of: "memory pages", WasmLimit.memoryPages)
        case .global: return try readGlobals(count, &reader)
        case .export: return try readExports(count, &reader)
        case .start: throw InvalidModule("it has a start function")
        case .element, .data: for _ in 0..<count { try readSegment(of: section, &reader) }
        case .dataCount: break
        case .code: return try readCode(count, &reader)
        }
        return nil
    }

    private mutating func readType(_ reader: inout WasmReader) throws {
        try reader.expect(Opcode.functionType, else: "it defines a type that is not a function's")
        var type = FunctionType()
        for _ in try 0..<reader.count(of: "parameters", atMost: WasmLimit.parameters) {
            type.parameters.append(try reader.valueType())
        }
        for _ in try 0..<reader.count(of: "results of a function", atMost: 1) {
            type.results.append(try reader.valueType())
        }
        types.append(type)
    }

    private mutating func readImport(_ reader: inout WasmReader) throws {
        let module = try reader.sized()
        let name = try reader.sized()
        guard module.elementsEqual("cairn".utf8), try reader.byte() == 0,
            let offered = imports.first(where: { name.elementsEqual($0.name.utf8) })
        else {
            let shown = [module, name].map {
                String(decoding: $0.prefix(64).filter(Self.isInName), as: UTF8.self)
            }
            throw InvalidModule("it imports \(shown[0]).\(shown[1]), which Cairn does not offer")
        }
        guard try types[reader.index(below: types.count)] == offered.type else {
            throw InvalidModule("it imports cairn.\(offered.name) with the wrong signature")
        }
        functions.append(offered.type)
        imported += 1
    }

    private static func limits(_ reader: inout WasmReader, of things: String, _ limit: Int) throws
        -> (initial: Int, most: Int)
    {
        let flags = try reader.byte()
        guard flags <= 1 else { throw InvalidModule("its \(things) are shared or 64-bit") }
        let initial = try reader.count(of: things, atMost: limit)
        return (initial, flags == 1 ? min(try reader.number(), limit) : limit)
    }

    private mutating func readGlobals(_ count: Int, _ reader: inout WasmReader) throws -> [UInt8] {
        var content = [UInt8].leb128(count + MeteredFunction.Global.allCases.count)
        content += reader.rest
        for _ in 0..<count {
            try reader.valueType()
            try reader.index(below: 2)
            try reader.constant(reader.byte())
            try reader.expect(Opcode.end, else: "an initial value is not a plain constant")
        }
        globals = count
        for added in MeteredFunction.Global.allCases {
            let (type, constant) =
                added == .fuel ? (Opcode.i64, Opcode.i64Const) : (Opcode.i32, Opcode.i32Const)
            content += [type, 1, constant, 0, Opcode.end]
        }
        return content
    }

    private mutating func readExports(_ count: Int, _ reader: inout WasmReader) throws -> [UInt8] {
        var kept: [(name: String, kind: UInt8, index: Int)] = []
        for _ in 0..<count {
            let name = try reader.sized()
            let kind = try reader.byte()
            let index = try reader.number()
            guard kind == 0, (imported..<functions.count).contains(index),
                functions[index] == FunctionType(), name.count <= 64,
                (0x61...0x7a).contains(name.first ?? 0), name.allSatisfy(Self.isInName)
            else { continue }
            kept.append((String(decoding: name, as: UTF8.self), kind, index))
        }
        methods = kept.map(\.name).sorted()
        guard (1...WasmLimit.methods).contains(methods.count) else {
            throw InvalidModule(
                "it must export 1 to \(WasmLimit.methods) functions without parameters and results")
        }
        kept.append(("$memory", 2, 0))
        kept.append(("$fuel", 3, globals + MeteredFunction.Global.fuel.rawValue))
        kept.append(("$fault", 3, globals + MeteredFunction.Global.fault.rawValue))
        return kept.reduce(into: .leb128(kept.count)) { content, export in
            content += Array(export.name.utf8).lengthPrefixed
            content += [export.kind] + [UInt8].leb128(export.index)
        }
    }

    /// Letters, digits, `-` and `_`.
    private static func isInName(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x61...0x7a, 0x41...0x5a, 0x30...0x39, 0x2d, 0x5f: true
        default: false
        }
    }

    /// Segments must fit their memory or table, so that instantiation can fail only through a fault
    /// of this machine.
    private mutating func readSegment(of section: Section, _ reader: inout WasmReader) throws {
        let problem = "a segment is not active at a constant offset"
        try reader.expect(0, else: problem)
        try reader.expect(Opcode.i32Const, else: problem)
        let offset = try reader.number(signed: true)
        try reader.expect(Opcode.end, else: problem)
        let count = try reader.number()
        let room = section == .data ? pages * WasmLimit.pageBytes : tableSize
        guard offset >= 0, offset + count <= room else {
            throw InvalidModule("a segment lies outside its memory or table")
        }
        if section == .data {
            try reader.bytes(count)
            instanceFuel += Self.itemFuel + count >> WasmLimit.bytesPerFuelLog2
        } else {
            for _ in 0..<count { try reader.index(below: functions.count) }
            instanceFuel += Self.itemFuel * (count + 1)
        }
    }

    private mutating func readCode(_ count: Int, _ reader: inout WasmReader) throws -> [UInt8] {
        guard imported + count == functions.count else { throw InvalidModule.malformed }
        var content = [UInt8].leb128(count)
        for type in functions[imported...] {
            let function = try MeteredFunction(
                reader.sized(), parameters: type.parameters.count, globals: globals,
                pagesMax: pagesMax)
            compileCost += function.compileCost
            guard compileCost <= WasmLimit.compileCost else {
                throw InvalidModule(
                    "it has too much code to compile; optimise for size, or split large functions")
            }
            content += function.body.lengthPrefixed
        }
        return content
    }
}
