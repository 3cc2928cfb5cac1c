import CairnKit

/// Reads of programs. Deployments and calls are transactions.
enum ProgramRoutes {
    static let list = Route<NoBody, ProgramList>(.get, "/api/v1/programs")
    static let state = Route<NoBody, ProgramEntries>(.get, "/api/v1/programs/{name}/state")
    static let events = Route<NoBody, ProgramEvents>(.get, "/api/v1/programs/{name}/events")
    static let query = Route<ProgramQuery, ProgramAnswer>(.post, "/api/v1/programs/{name}/query")
}

/// Bytes that a program chose.
struct ProgramBytes: Codable, Sendable {
    let hex: String
    /// Only for UTF-8 without control characters, other than line breaks and tabs.
    let text: String?

    init(_ bytes: some Sequence<UInt8>) {
        let bytes = Array(bytes)
        hex = Hex.encode(bytes)
        text = TerminalText.isPlain(bytes) ? String(validating: bytes, as: UTF8.self) : nil
    }

    var shown: String { text ?? "0x" + hex }
}

struct ProgramList: Codable, Sendable {
    struct Entry: Codable, Sendable {
        let name: String
        let version: UInt32
        let sha256: String
        let methods: [String]
        let paused: Bool
        let stateBytes: UInt64
    }

    let programs: [Entry]
}

struct ProgramEntries: Codable, Sendable {
    struct Entry: Codable, Sendable {
        let key, value: ProgramBytes
    }

    var entries: [Entry] = []
    /// The `from` of the next page, if there is one.
    var next: String?
}

struct ProgramEvents: Codable, Sendable {
    struct Event: Codable, Sendable {
        let sequence: UInt64
        let name: String
        let data: ProgramBytes
        let transaction, member, memberName: String
        let timeMs: UInt64
    }

    let events: [Event]
}

struct ProgramQuery: Codable, Sendable {
    let method: String
    let inputHex: String?
}

struct ProgramAnswer: Codable, Sendable {
    let output: ProgramBytes
    let refusal: String?
    let fuel: Int
}
