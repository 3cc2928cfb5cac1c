package import Contracts
package import LedgerCore
import Wasm

/// Members' own contracts, in WebAssembly (docs/reference/program-interface.md).
///
/// Only code that the majority has approved reaches wasmtime. So one member can neither halt the
/// nodes that lack it, nor make the others compile anything.
package enum ProgramContract: GovernedContract {
    package static let name = Contracts.Name.programs

    package static func summary(of command: [UInt8]) -> String? {
        ProgramCommand(bytes: command)?.summary
    }

    package static func hint(for reason: RefusalReason) -> String? { reason.programExplanation }

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        switch ProgramCommand(bytes: transaction.intent.command) {
        case .upload(let code):
            try authority.require(.role(.administrator), at: authority.member)
            try payForChecking(code, authority, state)
            try upload(code, by: authority.member, &state)
        case .call(let name, let method, let input):
            let roles = authority.signers.first { $0.person == authority.author }?.roles ?? []
            guard roles.contains(where: isOfStaff) else { throw Refusal(.policyNotMet) }
            let call = ProgramCall(
                method: method, input: input, member: authority.member, person: authority.author,
                roles: roles, timeMs: context.timeMs)
            try self.call(name, call, in: transaction.id, &state)
        case .deploy, .pause, .resume:
            try governAtOnce(transaction, authority, context, state: &state)
        case nil: throw Refusal(.malformed)
        }
    }

    package static func isGoverned(_ command: [UInt8]) -> Bool {
        switch ProgramCommand(bytes: command) {
        case .deploy, .pause, .resume: true
        case .upload, .call, nil: false
        }
    }

    package static func govern(
        _ intent: Intent, _ authority: Authority, _ context: BlockContext, state: inout StateOverlay
    ) throws {
        switch ProgramCommand(bytes: intent.command) {
        case .deploy(let name, let version, let digest):
            guard let code = try state.uploadedCode(digest, by: authority.member) else {
                throw Refusal(.unknownCode)
            }
            try payForChecking(code, authority, state)
            try deploy(code, as: name, version: version, atMs: context.timeMs, &state)
        case .pause(let name): try pause(name, true, &state)
        case .resume(let name): try pause(name, false, &state)
        case .upload, .call, nil: throw Refusal(.malformed)
        }
    }

    /// Whether a role may call programs.
    package static func isOfStaff(_ role: String) -> Bool {
        role != Role.patient.rawValue && role != Role.guardian.rawValue
    }

    private static func payForChecking(
        _ code: [UInt8], _ authority: Authority, _ state: StateOverlay
    ) throws {
        try FuelAccount(member: authority.member, person: authority.author, state)
            .charge(Fuel.call + code.count * Fuel.uploadedByte, state)
    }

    /// Checks a module as far as that is possible without wasmtime.
    private static func check(_ code: [UInt8]) throws -> MeteredModule {
        do {
            return try MeteredModule(code, imports: ProgramHost.imports)
        } catch is InvalidModule {
            throw Refusal(.programInvalid)
        }
    }

    private static func upload(_ code: [UInt8], by member: Identifier, _ state: inout StateOverlay)
        throws
    {
        _ = try check(code)
        let digest = Digest.sha256(code)
        var kept = try state.list(.uploads(of: member))
        kept.items = kept.items.filter { $0 != digest.description } + [digest.description]
        if kept.items.count > ProgramLimit.uploads, let old = Digest(hex: kept.items.removeFirst())
        {
            state.remove(.uploads(of: member, old))
        }
        state.set(.uploads(of: member), kept)
        state.set(.uploads(of: member, digest), bytes: code)
    }

    /// Makes a module a program's next version, without a vote. An upgrade keeps the state.
    package static func deploy(
        _ code: [UInt8], as name: String, version: UInt32, atMs timeMs: UInt64,
        _ state: inout StateOverlay
    ) throws {
        var program = try state.program(name) ?? WireProgramState()
        guard Int(version) == Int(program.version) + 1 else { throw Refusal(.versionConflict) }
        if version == 1 {
            var all = try state.list(.programs)
            guard all.items.count < ProgramLimit.programs else { throw Refusal(.programsFull) }
            all.items = (all.items + [name]).sorted()
            state.set(.programs, all)
        }
        program.methods = try check(code).methods
        // Compiling can take seconds, so nodes do that outside the block.
        do { try CompiledModule.validate(code) } catch is InvalidModule {
            throw Refusal(.programInvalid)
        }
        program.version = version
        program.code = Digest.sha256(code).bytes.field
        program.codeBytes = UInt32(code.count)
        program.sinceMs = timeMs
        state.set(.program(name), program)
        state.set(.programCode(name), bytes: code)
    }

    private static func pause(_ name: String, _ paused: Bool, _ state: inout StateOverlay) throws {
        guard var program = try state.program(name) else { throw Refusal(.unknownProgram) }
        guard program.paused != paused else { throw Refusal(.alreadyExists) }
        program.paused = paused
        state.set(.program(name), program)
    }

    /// Runs a method and keeps what it did, or throws a `Refusal`. For use in an `attempt`.
    @discardableResult
    package static func call(
        _ name: String, _ call: ProgramCall, in transaction: Digest, _ state: inout StateOverlay
    ) throws -> ProgramResult {
        guard var program = try state.program(name) else { throw Refusal(.unknownProgram) }
        guard !program.paused else { throw Refusal(.programPaused) }
        let account = try FuelAccount(member: call.member, person: call.person, state)
        let digest = try Digest(field: program.code, of: "program")
        let result = try Program(digest) { try state.programCode(name) ?? [] }
            .run(call, readOnly: false) { try state.bytes(.programValue(name, key: $0)) }
        account.charge(result.fuel, state)
        if let reason = result.refusal { throw Refusal(reason) }

        // The order does not matter: the keys differ, and only the final size is judged.
        for (key, value) in result.writes {
            func size(_ value: [UInt8]) -> UInt64 {
                value.isEmpty ? 0 : UInt64(ProgramLimit.entryBytes + key.count + value.count)
            }
            let entry = StateKey.programValue(name, key: key)
            let former = try state.bytes(entry) ?? []
            guard value != former else { continue }
            // Wrapping arithmetic, since a dry run may read these values from before and after a
            // block. Such a run is then repeated.
            program.stateBytes = program.stateBytes &+ size(value) &- size(former)
            state.set(entry, bytes: value)
        }
        guard program.stateBytes <= ProgramLimit.stateBytes else { throw Refusal(.programLimit) }

        var events = result.events
        if !result.output.isEmpty { events.append(.init(name: "output", data: result.output)) }
        for event in events {
            program.events += 1
            var entry = WireProgramEvent()
            entry.sequence = program.events
            entry.name = event.name
            entry.data = event.data.field
            entry.transaction = transaction.bytes.field
            entry.member = call.member.bytes.field
            entry.timeMs = call.timeMs
            state.set(.programEvent(name, program.events), entry)
        }
        state.set(.program(name), program)
        return result
    }
}
