package import Contracts
package import LedgerCore
import SwiftProtobuf

extension StateKey {
    static let programs = StateKey(contract: .programs, [UInt8(ascii: "n")])
    static func program(_ name: String) -> StateKey { of(name, "p") }
    static func programCode(_ name: String) -> StateKey { of(name, "c") }

    /// An entry of a program's own state, whose value is a `google.protobuf.BytesValue`.
    package static func programValue(_ name: String, key: [UInt8]) -> StateKey {
        of(name, "s", key)
    }

    static func programEvent(_ name: String, _ sequence: UInt64) -> StateKey {
        let slot = sequence % UInt64(ProgramLimit.eventsKept)
        return of(name, "e", [UInt8(slot >> 8), UInt8(slot & 0xff)])
    }

    /// A member's upload, or without a digest the list of them.
    static func uploads(of member: Identifier, _ code: Digest? = nil) -> StateKey {
        StateKey(contract: .programs, [UInt8(ascii: "u")] + member.bytes + (code?.bytes ?? []))
    }

    private static func of(_ name: String, _ kind: Unicode.Scalar, _ id: [UInt8] = []) -> StateKey {
        let start = [UInt8(ascii: kind), UInt8(clamping: name.utf8.count)]
        return StateKey(contract: .programs, start + name.utf8 + id)
    }
}

extension StateOverlay {
    /// The names of all programs, sorted.
    package func programNames() throws -> [String] { try list(.programs).items }

    /// A deployed program.
    package func program(_ name: String) throws -> WireProgramState? {
        try value(.program(name), as: WireProgramState.self)
    }

    /// The module of a program's present version.
    package func programCode(_ name: String) throws -> [UInt8]? { try bytes(.programCode(name)) }

    /// One of the modules that a member uploaded last.
    package func uploadedCode(_ digest: Digest, by member: Identifier) throws -> [UInt8]? {
        try bytes(.uploads(of: member, digest))
    }

    /// A program's latest events, oldest first.
    package func programEvents(_ name: String, last count: Int) throws -> [WireProgramEvent] {
        let newest = try program(name)?.events ?? 0
        let count = min(UInt64(clamping: min(count, ProgramLimit.eventsKept)), newest)
        return try (newest - count..<newest).compactMap { before in
            let event = try value(.programEvent(name, before + 1), as: WireProgramEvent.self)
            return event?.sequence == before + 1 ? event : nil
        }
    }

    /// Runs a method, even of a paused program, and changes nothing. Blocks the thread meanwhile.
    package func queryProgram(_ name: String, _ call: ProgramCall) throws -> ProgramResult {
        // A block may be applied meanwhile, so the digest is taken from the code itself.
        guard let code = try programCode(name) else {
            return ProgramResult(refusal: .unknownProgram)
        }
        return try Program(code: code).run(call, readOnly: true) {
            try bytes(.programValue(name, key: $0))
        }
    }

    func list(_ key: StateKey) throws -> WireProgramList {
        try value(key, as: WireProgramList.self) ?? WireProgramList()
    }

    func bytes(_ key: StateKey) throws -> [UInt8]? {
        try value(key, as: Google_Protobuf_BytesValue.self).map { [UInt8]($0.value) }
    }

    /// Without bytes, removes the entry.
    mutating func set(_ key: StateKey, bytes: [UInt8]) {
        if bytes.isEmpty { remove(key) } else { set(key, Google_Protobuf_BytesValue(bytes.field)) }
    }
}
