import CWasmtime
import Contracts
import Glibc
package import LedgerCore
import Synchronization

/// A failure of a run that is deterministic: the same on every machine.
package enum WasmTrap: Error {
    case fuel, stack, memory
    /// Such as `unreachable`, a division by zero, or an access outside the memory.
    case other
}

/// A running instance, as a host function sees it. Valid until that function returns.
package struct HostCall {
    /// The function's position among the imports that were offered.
    package let function: Int
    private let run: UnsafeMutableRawPointer
    private var state: UnsafeMutablePointer<cairn_wasm_run> {
        run.assumingMemoryBound(to: cairn_wasm_run.self)
    }

    fileprivate init(_ function: Int, _ run: UnsafeMutableRawPointer) {
        self.function = function
        self.run = run
    }

    /// An argument, unsigned.
    package subscript(place: Int) -> Int {
        withUnsafeBytes(of: state.pointee.arguments) {
            Int($0.load(fromByteOffset: 4 * place, as: UInt32.self))
        }
    }

    /// Takes fuel, or traps.
    package func pay(_ fuel: Int) throws {
        state.pointee.fuel -= Int64(fuel)
        if state.pointee.fuel < 0 { throw WasmTrap.fuel }
    }

    /// A part of the instance's memory; traps unless it lies within.
    package func memory(at start: Int, count: Int) throws -> UnsafeMutableRawBufferPointer {
        guard start + count <= state.pointee.memory_size else { throw WasmTrap.other }
        return .init(start: state.pointee.memory?.advanced(by: start), count: count)
    }
}

/// A metered module as machine code.
package final class CompiledModule: Sendable {
    package let methods: [String]
    private let instanceFuel: Int
    private let handle: UInt
    /// The CPU time that compiling took on this machine. No contract may depend on it.
    package let compileTime: Duration

    /// Locked while its module compiles, so that a second thread waits and does not start over.
    private final class Slot: Sendable {
        let module = Mutex<CompiledModule?>(nil)
    }

    /// The programs of four full ledgers. The least recently used one goes first.
    private static let cacheSize = 256
    private static let cache = Mutex<[(code: Digest, slot: Slot)]>([])

    /// The module with this digest, compiled at its first use. `imports` must always be the same.
    ///
    /// - Throws: `InvalidModule`, or `ExecutionFailure` for what is this machine's fault.
    package static func cached(
        _ digest: Digest, imports: [WasmImport], code: () throws -> [UInt8]
    ) throws -> CompiledModule {
        let slot = cache.withLock { cache in
            var entry = (code: digest, slot: Slot())
            if let place = cache.lastIndex(where: { $0.code == digest }) {
                entry = cache.remove(at: place)
            }
            if cache.count == cacheSize { cache.removeFirst() }
            cache.append(entry)
            return entry.slot
        }
        return try slot.module.withLock { known in
            let module = try known ?? CompiledModule(code(), imports: imports)
            known = module
            return module
        }
    }

    /// Checks what `MeteredModule` does not, in linear time and without compiling.
    ///
    /// - Throws: `InvalidModule` or `ExecutionFailure`.
    package static func validate(_ code: [UInt8]) throws {
        try Wasmtime.load()
        var message = cairn_wasm_message()
        guard cairn_wasm_validate(code, code.count, &message) else {
            throw InvalidModule("it is not valid WebAssembly: \(message.string)")
        }
    }

    private static var threadTime: Duration {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }

    private init(_ code: [UInt8], imports: [WasmImport]) throws {
        let metered = try MeteredModule(code, imports: imports)
        try Self.validate(code)
        var message = cairn_wasm_message()
        let start = Self.threadTime
        let offered = imports.map {
            cairn_wasm_import(
                name: strdup($0.name), parameters: $0.parameters, result_bits: $0.resultBits)
        }
        defer { for one in offered { free(one.name) } }
        let handle = cairn_wasm_compile(
            metered.bytes, metered.bytes.count, offered, offered.count, &message)
        guard handle != 0 else { throw Self.failure("compile", message) }
        self.handle = handle
        methods = metered.methods
        instanceFuel = metered.instanceFuel
        compileTime = Self.threadTime - start
    }

    deinit { cairn_wasm_free(handle) }

    private struct Host {
        let serve: (HostCall) throws -> Int
        var error: (any Error)?
    }

    /// Runs one of `methods` in a new instance, and lowers `fuel` by what that took.
    ///
    /// - Throws: `WasmTrap`, an error of `serve`, or `ExecutionFailure`.
    package func run(_ method: String, fuel: inout Int, serve: (HostCall) throws -> Int) throws {
        precondition(methods.contains(method), "only methods may be called without a type check")
        var run = cairn_wasm_run()
        var message = cairn_wasm_message()
        run.fuel = Int64(fuel - instanceFuel)
        run.host = { run, function in
            guard let run else { return false }
            let host = run.pointee.context.assumingMemoryBound(to: Host.self)
            do {
                let result = try host.pointee.serve(HostCall(function, run))
                run.pointee.result = Int64(result)
            } catch {
                host.pointee.error = error
            }
            return host.pointee.error == nil
        }
        defer { fuel = max(Int(run.fuel), 0) }
        let returned = try withoutActuallyEscaping(serve) { serve in
            var host = Host(serve: serve)
            let returned = withUnsafeMutablePointer(to: &host) { host in
                run.context = UnsafeMutableRawPointer(host)
                return cairn_wasm_call(handle, method, &run, &message)
            }
            if let error = host.error { throw error }
            return returned
        }
        if returned { return }
        switch Fault(rawValue: run.fault) {
        case .fuel: throw WasmTrap.fuel
        case .stack: throw WasmTrap.stack
        case .memory: throw WasmTrap.memory
        case nil where run.trapped: throw WasmTrap.other
        case .allocation, nil: throw Self.failure("run", message)
        }
    }

    private static func failure(_ verb: String, _ message: cairn_wasm_message) -> ExecutionFailure {
        ExecutionFailure(
            "this machine cannot \(verb) a program: \(message.string)",
            hint: "give Cairn more memory, and let it make memory executable")
    }
}
