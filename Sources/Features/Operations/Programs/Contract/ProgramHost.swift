import Contracts
import LedgerCore
import Wasm

/// The functions that programs import (docs/reference/program-interface.md).
struct ProgramHost {
    let call: ProgramCall
    let isReadOnly: Bool
    var result = ProgramResult()

    private enum Function { case input, output, get, set, caller, hasRole, time, event, refuse }

    private static let functions: [(function: Function, declared: WasmImport)] = [
        (.input, WasmImport("input", parameters: 2, resultBits: 32)),
        (.output, WasmImport("output", parameters: 2)),
        (.get, WasmImport("get", parameters: 4, resultBits: 32)),
        (.set, WasmImport("set", parameters: 4)),
        (.caller, WasmImport("caller", parameters: 1)),
        (.hasRole, WasmImport("has_role", parameters: 2, resultBits: 32)),
        (.time, WasmImport("time", parameters: 0, resultBits: 64)),
        (.event, WasmImport("event", parameters: 4)),
        (.refuse, WasmImport("refuse", parameters: 2)),
    ]
    static let imports = functions.map(\.declared)

    mutating func serve(_ guest: HostCall, read: ([UInt8]) throws -> [UInt8]?) throws -> Int {
        try guest.pay(Fuel.hostCall)
        switch Self.functions[guest.function].function {
        case .input: return try guest.give(call.input, at: guest[0], capacity: guest[1])
        case .output:
            result.output = try guest.take(0, atMost: ProgramLimit.valueBytes)
            try guest.pay(Fuel.write + result.output.count * Fuel.writtenByte)
        case .get:
            let key = try guest.take(0, atMost: ProgramLimit.keyBytes)
            try guest.pay(Fuel.read)
            guard let value = try result.writes[key] ?? read(key), !value.isEmpty else { return -1 }
            return try guest.give(value, at: guest[2], capacity: guest[3])
        case .set:
            let key = try guest.take(0, atMost: ProgramLimit.keyBytes)
            let value = try guest.take(2, atMost: ProgramLimit.valueBytes)
            try payForWriting(key.count + value.count, guest)
            result.writes[key] = value
        case .caller:
            let ids = call.member.bytes + call.person.bytes
            return try guest.give(ids, at: guest[0], capacity: ids.count)
        case .hasRole:
            let role = try guest.take(0, atMost: WireLimit.nameBytes)
            return call.roles.contains { $0.utf8.elementsEqual(role) } ? 1 : 0
        case .time: return Int(clamping: call.timeMs)
        case .event:
            let event = try ProgramResult.Event(
                name: guest.takeName(), data: guest.take(2, atMost: ProgramLimit.eventBytes))
            try payForWriting(event.data.count, guest)
            guard result.events.count < ProgramLimit.eventsPerCall else {
                throw Refusal(.programLimit)
            }
            result.events.append(event)
        case .refuse:
            throw Refusal(RefusalReason(try RefusalReason.programPrefix + guest.takeName()))
        }
        return 0
    }

    private func payForWriting(_ bytes: Int, _ guest: HostCall) throws {
        guard !isReadOnly else { throw Refusal(.programReadOnly) }
        try guest.pay(Fuel.write + bytes * Fuel.writtenByte)
    }
}

extension HostCall {
    /// The bytes whose address is the argument at `place`, and whose count is the next.
    fileprivate func take(_ place: Int, atMost limit: Int) throws -> [UInt8] {
        let count = self[place + 1]
        guard count <= limit else { throw Refusal(.programLimit) }
        try pay(count)
        return Array(try memory(at: self[place], count: count))
    }

    fileprivate func takeName() throws -> String {
        guard self[1] <= ProgramLimit.nameBytes else { throw Refusal(.programBadName) }
        let name = String(decoding: try take(0, atMost: ProgramLimit.nameBytes), as: UTF8.self)
        guard Name.isValid(name) else { throw Refusal(.programBadName) }
        return name
    }

    /// Copies what fits, and returns the whole count.
    fileprivate func give(_ bytes: [UInt8], at address: Int, capacity: Int) throws -> Int {
        try pay(bytes.count)
        let fitting = bytes.prefix(capacity)
        try memory(at: address, count: fitting.count).copyBytes(from: fitting)
        return bytes.count
    }
}
