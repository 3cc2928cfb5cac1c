import Wasm

/// What programs may use, beside `WasmLimit`. Changing a number takes a new contract version.
package enum ProgramLimit {
    /// Of a module.
    package static let codeBytes = WasmLimit.codeBytes
    /// Bounds the machine code that a node keeps.
    static let programs = 64
    /// Modules that are kept for each member, awaiting a vote.
    static let uploads = 4
    /// Of an input, an output and a value.
    package static let valueBytes = 16 << 10
    /// With a program's name, it fits a snapshot's longest key.
    static let keyBytes = 128
    /// Of one program. Every node keeps it for good.
    static let stateBytes = 64 << 20
    /// What an entry counts beside its key and value.
    static let entryBytes = 64
    static let eventsPerCall = 16
    static let eventBytes = 1 << 10
    /// Older events of a program are overwritten.
    package static let eventsKept = 1_024
    /// Of an event's name and a refusal's reason.
    static let nameBytes = 40
}

/// Limits and prices of work. One unit is about one simple instruction.
package enum Fuel {
    /// The most for one call or query.
    package static let perCall = 50_000_000
    /// For a block's calls, uploads and deployments, shared by `FuelAccount`.
    static let perBlock = 1_000_000_000
    static let call = 10_000
    static let hostCall = 200
    static let read = 5_000
    static let write = 20_000
    /// Keeps what a block writes to about 10 MB.
    static let writtenByte = 100
    static let uploadedByte = 200
}
