import CairnKit
import ProgramsContract
import SwiftProtobuf

/// Reads the programs of the channel that a request names.
struct ProgramHandler: RouteHandler {
    let context: RouteContext

    /// Keeps a page of the largest values below 10 MB.
    static let entriesMax = 100
    /// The largest input in hex, and a method's name.
    static let queryBytesMax = 2 * ProgramLimit.valueBytes + 1_024

    private var state: LedgerState { get throws { try ledger.engine.state } }

    func list() throws -> ProgramList { ProgramList(programs: try Self.programs(in: state)) }

    static func programs(in state: LedgerState) throws -> [ProgramList.Entry] {
        let overlay = state.overlay
        return try overlay.programNames().compactMap { name in
            try overlay.program(name).map {
                ProgramList.Entry(
                    name: name, version: $0.version, sha256: Hex.encode($0.code),
                    methods: $0.methods, paused: $0.paused, stateBytes: $0.stateBytes)
            }
        }
    }

    /// The program that the path names.
    func program() throws -> ProgramList.Entry {
        let programs = try list().programs
        guard let program = programs.first(where: { $0.name == call.argument(0) }) else {
            throw NodeError(
                .notFound, "the channel \(try ledger.name) has no such program",
                hint: programs.isEmpty
                    ? "a program runs once the members have approved its deployment"
                    : "its programs are: " + programs.map(\.name).joined(separator: ", "))
        }
        return program
    }

    func entries() throws -> ProgramEntries {
        let prefix = StateKey.programValue(try program().name, key: []).bytes
        let from = try Self.bytes(parameters.value("from"), of: "from")
        var page = ProgramEntries()
        try state.store.forEach(.state, from: prefix + from) { key, value in
            guard key.starts(with: prefix) else { return .stop }
            let key = ProgramBytes(key.dropFirst(prefix.count))
            guard page.entries.count < Self.entriesMax else {
                page.next = key.hex
                return .stop
            }
            let value = try Wire.entry(Google_Protobuf_BytesValue.self, from: value).value
            page.entries.append(.init(key: key, value: ProgramBytes(value)))
            return .continue
        }
        return page
    }

    func events(last count: Int = ProgramLimit.eventsKept) async throws -> ProgramEvents {
        let name = try program().name
        let state = try state
        let transaction = try parameters.value("transaction").map {
            try Self.bytes($0, of: "transaction").field
        }
        return try await BlockingPool.run {
            let events = try state.overlay.programEvents(name, last: count)
                .filter { transaction == nil || $0.transaction == transaction }
            return ProgramEvents(
                events: try events.map { event in
                    let member = try Identifier(event.member).flatMap(state.member)
                    return .init(
                        sequence: event.sequence, name: event.name, data: ProgramBytes(event.data),
                        transaction: Hex.encode(event.transaction),
                        member: Hex.encode(event.member),
                        memberName: member?.description_p.name ?? "", timeMs: event.timeMs)
                })
        }
    }

    func query(_ query: ProgramQuery) async throws -> ProgramAnswer {
        let name = try program().name
        let state = try state
        let caller = try caller
        // As in a call, roles that the network has defined count too.
        let roles = try Authority.signer(caller.person, node.engine.state.overlay)?.roles ?? []
        let call = ProgramCall(
            method: query.method, input: try Self.bytes(query.inputHex, of: "inputHex"),
            member: caller.member, person: caller.person, roles: roles,
            timeMs: max(clock(), try ledger.engine.head.tip.timeMs))
        do {
            let result = try await node.services[ProgramRunner.self].query(name, call, in: state)
            return ProgramAnswer(
                output: ProgramBytes(result.output), refusal: result.refusal?.rawValue,
                fuel: result.fuel)
        } catch let failure as ExecutionFailure {
            throw NodeError(.unavailable, failure.message, hint: failure.hint)
        }
    }

    private static func bytes(_ hex: String?, of name: String) throws -> [UInt8] {
        guard let bytes = Hex.decode(hex ?? "") else {
            throw NodeError(.badRequest, "\(name) must be pairs of lower-case hexadecimal digits")
        }
        return bytes
    }
}
