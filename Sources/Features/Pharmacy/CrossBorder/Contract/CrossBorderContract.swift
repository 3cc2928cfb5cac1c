package import BridgesContract
import CivilTime
package import Contracts
package import LedgerCore
import PrescriptionsContract
import SupplyChainContract
import SwiftProtobuf

/// Dispenses in another network (docs/guides/abroad.md).
///
/// The issuer's lock counts a quantity as dispensed and sends one message. The dispense takes
/// effect when that message arrives at an open request. The quantity is restored only on proof that
/// the message had no effect, or that the dispense was undone.
package enum CrossBorderContract: BridgePort {
    package static let name = Contracts.Name(rawValue: "crossborder")
    package static let admitsNodes = true

    /// Twice the difference between clocks that a bridge's calls allow.
    package static let lockMs = Duration.minutes(10).ms
    /// An undo outlasts a long outage.
    private static let undoDeadlineMs = Duration.days(30).ms

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        guard authority.author == authority.node else { throw Refusal(.policyNotMet) }
        try apply(
            Contracts.command(transaction.intent.command), by: authority.member, context, &state)
    }

    static func apply(
        _ command: WireCrossBorderCommand, by member: Identifier, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard let id = Identifier(command.id), let step = command.command else {
            throw Refusal(.malformed)
        }
        let side: FillSide = if case .lock = step { .lock } else { .request }
        let key = side.key(id, of: member)
        var fill: WireForeignFill
        switch (step, try state.value(key, as: WireForeignFill.self)) {
        case (.request(let new), nil), (.lock(let new), nil):
            guard new.stage == .pending, Identifier(new.partner) != nil,
                new.terms.count <= Identifier.size, new.prescription.count <= Digest.size,
                new.pack.isEmpty || side == .request && Identifier(new.pack) != nil
            else { throw Refusal(.malformed) }
            guard try state.bridge(new.otherNetwork)?.isOpen == true else {
                throw Refusal(.bridgeClosed)
            }
            fill = new
            fill.atMs = context.timeMs
            if side == .lock { try lock(fill, by: member, &state) }
            // Only a trial run: the pack leaves the stock when the lock's message arrives.
            var trial = state
            try dispense(fill.pack, id, by: member, context, &trial)
        case (.withdraw, let known?) where known.stage == .pending:
            fill = known
            fill.stage = .released
        case (.undo, let known?) where known.stage == .dispensed:
            guard context.timeMs <= known.atMs + PrescriptionContract.undoMs else {
                throw Refusal(.fillTooOld)
            }
            fill = known
            fill.stage = .undoing
            if let pack = Identifier(known.pack) {
                try Packs.undoDispense(
                    pack: pack, fill: id.bytes, by: member, atMs: context.timeMs, state: &state)
                fill.pack.removeAll()
            }
        case (_, let known): throw Refusal(known == nil ? .unknownFill : .fillExists)
        }
        state.save(fill, as: fill.stage, key, context)
        guard side == .lock || fill.stage == .undoing else { return }
        var body = WireCrossBorderMessage()
        body.id = command.id
        body.recipient = fill.partner
        body.isUndo = side == .request
        try state.send(
            Wire.encode(body), from: Self.self, by: member, to: fill.otherNetwork,
            deadlineMs: context.timeMs + (body.isUndo ? undoDeadlineMs : lockMs), context)
    }

    private static func dispense(
        _ pack: some Sequence<UInt8>, _ id: Identifier?, by member: Identifier?,
        _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        guard let pack = Identifier(pack), let id, let member else { return }
        try Packs.dispense(
            pack: pack, fill: id.bytes, by: member, atMs: context.timeMs, state: &state)
    }

    private static func lock(
        _ fill: WireForeignFill, by member: Identifier, _ state: inout StateOverlay
    ) throws {
        guard try !ContractVersions.isPaused(PrescriptionContract.name.rawValue, state) else {
            throw Refusal(.contractPaused)
        }
        var (key, entry) = try PrescriptionContract.found([UInt8](fill.prescription), state)
        guard Identifier(entry.member) == member else { throw Refusal(.notCustodian) }
        guard entry.status(atMs: fill.atMs).isDispensable else { throw Refusal(.notDispensable) }
        guard fill.quantity > 0, fill.quantity <= entry.available else {
            throw Refusal(.quantityExceeded)
        }
        entry.dispensed += fill.quantity
        entry.unconfirmed += fill.quantity
        entry.lockedUntilMs = fill.atMs + lockMs
        state.set(key, entry)
    }

    package static func receive(
        _ message: BridgeMessage, _ context: BlockContext, state: inout StateOverlay
    ) throws -> [UInt8] {
        let body: WireCrossBorderMessage = try Contracts.command(message.payload)
        let (key, fill) = try found(
            body, body.isUndo ? .lock : .request, of: Identifier(body.recipient), state)
        guard fill.otherNetwork == message.source, Identifier(fill.partner) == message.member else {
            throw Refusal(.unknownFill)
        }
        if body.isUndo {
            guard ![.released, .undone].contains(fill.stage) else { throw Refusal(.fillUndone) }
            try unlock(fill, as: .undone, key, context, &state)
        } else {
            guard fill.stage == .pending, context.timeMs <= fill.untilMs else {
                throw Refusal(.notDispensable)
            }
            try dispense(
                fill.pack, Identifier(body.id), by: Identifier(body.recipient), context, &state)
            state.save(fill, as: .dispensed, key, context)
        }
        return []
    }

    package static func end(
        _ message: BridgeMessage, _ outcome: BridgeOutcome, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        let body: WireCrossBorderMessage = try Contracts.command(message.payload)
        let (key, fill) = try found(body, body.isUndo ? .request : .lock, of: message.member, state)
        let stage: WireForeignFill.Stage =
            switch outcome {
            case .acknowledged: body.isUndo ? .undone : .dispensed
            case .refused, .timedOut: body.isUndo ? .dispensed : .released
            case .abandoned: .unknown
            }
        if body.isUndo { return state.save(fill, as: stage, key, context) }
        // An undo can overtake the acknowledgement.
        if fill.stage == .pending { try unlock(fill, as: stage, key, context, &state) }
    }

    private static func unlock(
        _ fill: WireForeignFill, as stage: WireForeignFill.Stage, _ fillKey: StateKey,
        _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        var (key, entry) = try PrescriptionContract.found([UInt8](fill.prescription), state)
        if fill.stage == .pending, entry.lockedUntilMs == fill.atMs + lockMs {
            entry.lockedUntilMs = 0
        }
        if fill.stage != .dispensed, stage != .unknown { entry.unconfirmed -= fill.quantity }
        if stage == .released || stage == .undone { entry.dispensed -= fill.quantity }
        state.set(key, entry)
        state.save(fill, as: stage, fillKey, context)
    }

    private static func found(
        _ body: WireCrossBorderMessage, _ side: FillSide, of member: Identifier?,
        _ state: StateOverlay
    ) throws -> (StateKey, WireForeignFill) {
        guard let member, let key = Identifier(body.id).map({ side.key($0, of: member) }),
            let fill = try state.value(key, as: WireForeignFill.self)
        else { throw Refusal(.unknownFill) }
        return (key, fill)
    }
}

/// Which of its two ledgers an entry for a dispense is on.
package enum FillSide: UInt8, Sendable {
    case request, lock

    /// A member's entry, or without an id the prefix of all its entries.
    package func key(_ id: Identifier?, of member: Identifier) -> StateKey {
        StateKey(contract: CrossBorderContract.name, [rawValue] + member.bytes + (id?.bytes ?? []))
    }
}

extension WireForeignFill {
    /// The partner's network.
    package var otherNetwork: Digest { Digest(network) ?? .zero }
    /// The last moment at which a request accepts its lock.
    package var untilMs: UInt64 { atMs + UInt64(waitMs) }
}

extension StateOverlay {
    fileprivate mutating func save(
        _ fill: WireForeignFill, as stage: WireForeignFill.Stage, _ key: StateKey,
        _ context: BlockContext
    ) {
        var fill = fill
        fill.stage = stage
        fill.changedMs = context.timeMs
        set(key, fill)
    }
}
