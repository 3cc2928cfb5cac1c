/// What a module may contain and use. Blocks replay under these numbers, so changing one takes a
/// new version of the `programs` contract.
///
/// *Weight* measures code: about one unit for each instruction (`MeteredFunction`). It bounds the
/// time to run a function, and the size of its native stack frame.
package enum WasmLimit {
    /// Fits into one intent.
    package static let codeBytes = 384 << 10
    /// 16 MiB.
    static let memoryPages = 256
    static let pageBytes = 64 << 10
    /// Of each kind: types, functions, globals, segments, table entries and so on.
    static let items = 4_096
    static let methods = 64
    static let parameters = 32
    static let locals = 1_024
    static let functionWeight = 20_000
    /// The sum of `MeteredFunction.compileCost`. A block may have to wait for the compiler.
    static let compileCost = 600_000_000
    /// The sum over the functions that have been entered and have not returned.
    static let stackWeight = 250_000
    /// A new page takes 2^14 units of fuel.
    static let pageFuelLog2 = 14
    /// Copying or filling 2^4 bytes takes one unit of fuel.
    static let bytesPerFuelLog2 = 4
}

/// Why every node refuses a module.
package struct InvalidModule: Error {
    package let message: String

    init(_ message: String) { self.message = message }

    static let malformed = InvalidModule("it is not a well-formed WebAssembly module")
}

/// A function of module `cairn` that programs may import. Its parameters are i32.
package struct WasmImport: Sendable {
    let name: String
    let parameters: Int
    let resultBits: Int

    /// - Parameter resultBits: 32 or 64, or 0 for no result.
    package init(_ name: String, parameters: Int, resultBits: Int = 0) {
        precondition(parameters <= 4, "a host call has room for four arguments")
        self.name = name
        self.parameters = parameters
        self.resultBits = resultBits
    }

    var type: FunctionType {
        FunctionType(
            parameters: Array(repeating: Opcode.i32, count: parameters),
            results: resultBits == 0 ? [] : [resultBits == 64 ? Opcode.i64 : Opcode.i32])
    }
}

struct FunctionType: Equatable {
    var parameters: [UInt8] = []
    var results: [UInt8] = []
}
