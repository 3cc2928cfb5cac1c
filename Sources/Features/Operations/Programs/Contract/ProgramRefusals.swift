package import Contracts
import Wasm

extension RefusalReason {
    package static let unknownProgram = RefusalReason("unknown-program")
    package static let unknownMethod = RefusalReason("unknown-method")
    package static let unknownCode = RefusalReason("unknown-code")
    package static let programPaused = RefusalReason("program-paused")
    package static let programInvalid = RefusalReason("program-invalid")
    package static let programTrap = RefusalReason("program-trap")
    package static let programFuel = RefusalReason("program-fuel")
    package static let programMemory = RefusalReason("program-memory")
    package static let programStack = RefusalReason("program-stack")
    package static let programLimit = RefusalReason("program-limit")
    package static let programBadName = RefusalReason("program-bad-name")
    package static let programReadOnly = RefusalReason("program-read-only")
    package static let programsFull = RefusalReason("programs-full")
    package static let blockFuel = RefusalReason("block-fuel")

    /// Begins the reasons that programs give, so that none passes for the ledger's.
    static let programPrefix = "refused-"

    init(_ trap: WasmTrap) {
        switch trap {
        case .fuel: self = .programFuel
        case .stack: self = .programStack
        case .memory: self = .programMemory
        case .other: self = .programTrap
        }
    }

    /// The reason in words; `nil` unless it concerns programs.
    package var programExplanation: String? {
        switch self {
        case .unknownProgram: "there is no program of that name"
        case .unknownMethod: "the program has no method of that name"
        case .unknownCode: "the module is not among the latest uploads of the proposer's member"
        case .programPaused: "the members have paused the program"
        case .programInvalid: "the module is malformed, or exceeds a limit"
        case .programTrap: "the program trapped, as after a failed check or an invalid address"
        case .programFuel: "the program ran out of fuel"
        case .programMemory: "the program asked for more memory than it may have"
        case .programStack: "the program's calls are nested too deeply"
        case .programLimit: "an input, output, key, value, event or the state exceeds a limit"
        case .programBadName:
            "event names and refusal reasons must match [a-z0-9-]{1,\(ProgramLimit.nameBytes)}"
        case .programReadOnly: "the method writes, so it must be called and not queried"
        case .programsFull: "the ledger has \(ProgramLimit.programs) programs already"
        case .blockFuel: "the caller's share of the block's fuel was used up; try again"
        case _ where rawValue.hasPrefix(Self.programPrefix):
            "the program refused: \(rawValue.dropFirst(Self.programPrefix.count))"
        default: nil
        }
    }
}
