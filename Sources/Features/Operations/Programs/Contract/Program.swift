package import Contracts
package import LedgerCore
import Wasm

/// All that a program learns beside its own state.
package struct ProgramCall: Sendable {
    package let method: String
    package let input: [UInt8]
    package let member: Identifier
    package let person: Identifier
    package let roles: [String]
    package let timeMs: UInt64

    package init(
        method: String, input: [UInt8], member: Identifier, person: Identifier, roles: [String],
        timeMs: UInt64
    ) {
        self.method = method
        self.input = input
        self.timeMs = timeMs
        self.member = member
        self.person = person
        self.roles = roles
    }
}

/// What a call did. A refused one has only used fuel.
package struct ProgramResult: Equatable, Sendable {
    /// Something that a program tells the members.
    package struct Event: Equatable, Sendable {
        package let name: String
        package let data: [UInt8]
    }

    package var refusal: RefusalReason?
    package var output: [UInt8] = []
    /// An empty value deletes its key.
    package var writes: [[UInt8]: [UInt8]] = [:]
    package var events: [Event] = []
    package var fuel = 0
}

/// Why a module cannot be a program.
package struct InvalidProgram: Error {
    package let message: String
}

/// A module that is ready to run. Where this machine cannot, `ExecutionFailure` is thrown.
package struct Program: Sendable {
    private let module: CompiledModule

    /// The names that can be called, sorted.
    package var methods: [String] { module.methods }
    /// The CPU time that compiling took on this machine. No contract may depend on it.
    package var compileTime: Duration { module.compileTime }

    /// Checks and compiles a module.
    ///
    /// - Throws: `InvalidProgram`.
    package init(code: [UInt8]) throws { try self.init(Digest.sha256(code)) { code } }

    init(_ digest: Digest, code: () throws -> [UInt8]) throws {
        do {
            module = try .cached(digest, imports: ProgramHost.imports, code: code)
        } catch let invalid as InvalidModule {
            throw InvalidProgram(message: invalid.message)
        }
    }

    /// Runs a method on the state that `read` gives, and changes nothing.
    package func run(_ call: ProgramCall, readOnly: Bool, read: ([UInt8]) throws -> [UInt8]?) throws
        -> ProgramResult
    {
        var host = ProgramHost(call: call, isReadOnly: readOnly)
        var fuel = Fuel.perCall - Fuel.call
        do {
            // Compare bytes, since `==` on strings treats the Kelvin sign as equal to K.
            guard methods.contains(where: { $0.utf8.elementsEqual(call.method.utf8) }) else {
                throw Refusal(.unknownMethod)
            }
            guard call.input.count <= ProgramLimit.valueBytes else { throw Refusal(.programLimit) }
            try module.run(call.method, fuel: &fuel) { try host.serve($0, read: read) }
        } catch let trap as WasmTrap {
            host.result = ProgramResult(refusal: RefusalReason(trap))
        } catch let refusal as Refusal {
            host.result = ProgramResult(refusal: refusal.reason)
        }
        host.result.fuel = Fuel.perCall - fuel
        return host.result
    }
}
