import CivilTime
package import Contracts
package import LedgerCore

/// Who holds each serialised pack, and whether it may be dispensed (docs/guides/supply-chain.md).
///
/// Members act through their nodes. A hand-over takes two transactions, the holder's and the
/// recipient's, and the holder changes with the second.
package enum Packs: LedgerContract {
    package static let name = Contracts.Name.packs
    package static let admitsNodes = true
    package static let versions = 1...factsVersion
    /// Once it is active, commands of any version may have steps between ledgers.
    package static let channelsVersion: UInt32 = 2
    /// Once it is active, units keep dated facts, which may arrive in any order and be retracted.
    package static let factsVersion: UInt32 = 3

    /// How long a dispense can be undone, in ms: the 10 days of Regulation (EU) 2016/161.
    package static let undoMs = Duration.days(10).ms
    /// How far the clocks of members may differ, in ms: a fact may be dated so far ahead, and a
    /// receipt so long before its shipping. It covers a wrong time zone.
    package static let skewMs = Duration.days(1).ms
    /// Times outside a storage range in one fact, at up to 12 bytes each.
    package static let spansMax = 1_000
    /// Packs and containers that one command may touch: a full pallet, in about a second.
    package static let unitsMax = 50_000
    /// Entries in one container's list, which is read whenever the container moves.
    package static let childrenMax = 20_000
    /// Packs and containers in one transfer between ledgers, at up to 32 bytes each.
    package static let transferUnitsMax = 10_000
    /// A transfer must fit into an intent together with its proof.
    package static let transferBytesMax = 384 * 1_024

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        guard authority.author == authority.node else { throw Refusal(.policyNotMet) }
        let command: WirePacksCommand = try Contracts.command(transaction.intent.command)
        let recalls = command.steps.contains { if case .recall = $0.step { true } else { false } }
        // A transaction is announced as one notice.
        guard !command.steps.isEmpty, !recalls || command.steps.count == 1 else {
            throw Refusal(.malformed)
        }
        if command.steps.contains(where: { if case .cross = $0.step { true } else { false } }),
            try !ContractVersions.isActive(name.rawValue, channelsVersion, state),
            try !keepsFacts(state)
        {
            throw Refusal(.malformed)
        }
        // Older programs refuse the whole command, because they cannot decode it.
        if command.steps.contains(where: needsFacts), try !keepsFacts(state) {
            throw Refusal(.malformed)
        }
        var cost = 0
        for step in command.steps {
            cost += try refusing {
                try apply(
                    step, by: authority.member, atMs: context.timeMs, on: context.channel,
                    state: &state)
            }
            guard cost <= unitsMax else { throw Refusal(.packsTooMany) }
        }
    }

    /// Whether `factsVersion` is active.
    package static func keepsFacts(_ state: StateOverlay) throws -> Bool {
        try ContractVersions.isActive(name.rawValue, factsVersion, state)
    }

    private static func needsFacts(_ step: WirePackStep) -> Bool {
        switch step.step {
        case .record, .uncommission: true
        case .cross(let crossing): !crossing.withdraw.held.isEmpty
        default: false
        }
    }

    /// Applies a step, unless it was applied before. Nodes try theirs with this first.
    ///
    /// - Returns: how many packs and containers it touched.
    /// - Throws: `PackRefusal`, after which `state` must be rolled back.
    @discardableResult
    package static func apply(
        _ step: WirePackStep, by member: Identifier, atMs: UInt64,
        on ledger: String = Execution.main, state: inout StateOverlay
    ) throws -> Int {
        guard let id = Identifier(step.id), let action = step.step else {
            throw PackRefusal(.malformed)
        }
        let token = PackToken.step(id, of: member)
        guard try state.value(.packStep(token)) == nil else { return 0 }
        var change = PackChange(member: member, timeMs: atMs, keepsFacts: try keepsFacts(state))
        guard change.keepsFacts || !needsFacts(step) else { throw PackRefusal(.malformed) }
        if ledger != Execution.main { change.channel = (ledger, token) }
        try change.apply(action, id: token, &state)
        try change.finish(&state)
        var applied = WirePackStepState()
        applied.atMs = atMs
        state.set(.packStep(token), applied)
        return max(change.cost, change.history.work.units)
    }

    /// Marks a pack dispensed, within another contract's transaction.
    ///
    /// - Parameter fill: that contract's name for the dispense; undoing it takes the same.
    /// - Throws: `Refusal` unless the pack is genuine and in `member`'s stock.
    package static func dispense(
        pack: Identifier, fill: [UInt8], by member: Identifier, atMs: UInt64,
        state: inout StateOverlay
    ) throws {
        try change(by: member, atMs, &state) { try $0.dispense(pack, fill: fill, &$1) }
    }

    /// Returns a pack to the stock of the member that dispensed it at most `undoMs` ago.
    ///
    /// - Throws: `Refusal`.
    package static func undoDispense(
        pack: Identifier, fill: [UInt8], by member: Identifier, atMs: UInt64,
        state: inout StateOverlay
    ) throws {
        try change(by: member, atMs, &state) { try $0.undoDispense(pack, fill: fill, &$1) }
    }

    private static func change(
        by member: Identifier, _ atMs: UInt64, _ state: inout StateOverlay,
        _ body: (inout PackChange, inout StateOverlay) throws -> Void
    ) throws {
        if try ContractVersions.isPaused(name.rawValue, state) { throw Refusal(.contractPaused) }
        var change = PackChange(member: member, timeMs: atMs, keepsFacts: try keepsFacts(state))
        try refusing {
            try body(&change, &state)
            try change.finish(&state)
        }
    }

    private static func refusing<Value>(_ body: () throws -> Value) throws -> Value {
        do { return try body() } catch let refusal as PackRefusal { throw Refusal(refusal.reason) }
    }

    /// The id of a lot's recall, as notices name it.
    package static func recallID(lot: Identifier) -> Digest {
        .sha256(Array("cairn/v1/packs/recall".utf8) + [0] + lot.bytes)
    }

    /// The recall that a transaction of this contract announces; `nil` for other steps.
    package static func recall(in transaction: UnverifiedTransaction) -> Digest? {
        let bytes = transaction.intent.command
        // Spares every inbox the decoding of long lists of serials.
        guard bytes.count < 4 * Identifier.size,
            let command: WirePacksCommand = try? Contracts.command(bytes),
            case .recall(let lot) = command.steps.first?.step
        else { return nil }
        return Identifier(lot).map(recallID)
    }
}
