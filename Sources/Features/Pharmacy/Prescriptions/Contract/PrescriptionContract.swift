import CivilTime
package import Contracts
package import LedgerCore
import SupplyChainContract
import SwiftProtobuf

/// How much of each prescription is left, whichever pharmacy asks (docs/guides/prescriptions.md).
///
/// A prescription is a public key here. Its private key follows from the patient's token and signs
/// each fill for one member, so that seeing a fill on the ledger lets nobody make another.
package enum PrescriptionContract: LedgerContract {
    package static let name = Contracts.Name.prescriptions
    package static let admitsNodes = true
    package static let versions = 1...packsVersion
    /// Once it is active, a fill in a command of any version may name several packs. Only fills of
    /// nodes before 0.9.0 name any, since a pack tells the medicine.
    package static let packsVersion: UInt32 = 2

    /// A thousand million units in one supply: insulin and vitamins are counted in large numbers.
    package static let quantityMax: UInt64 = 1_000_000_000_000
    /// Daily supervised doses for over two years.
    package static let repeatsMax: UInt32 = 999
    /// Ten days, as for packs under Regulation (EU) 2016/161.
    package static let undoMs = Duration.days(10).ms
    /// Dispenses in one erasure, well within the size of an intent.
    package static let erasedMax = 1_024
    /// Packs in one fill. A memo has room for their tokens.
    package static let packsMax = 16
    /// A padded memo with its nonce and tag, and room to spare.
    static let memoBytesMax = 512

    /// The id of a member's prescription.
    package static func id(key: [UInt8], of member: Identifier) -> Digest {
        .sha256(Array("cairn/v1/prescription\0".utf8) + member.bytes + key)
    }

    /// What the token's key signs to let one member make one fill.
    package static func message(
        _ fill: WireFillPrescription, by member: Identifier, network: Digest
    ) -> [UInt8] {
        var unsigned = fill
        unsigned.signature = [UInt8]().field
        return Array("cairn/v1/prescription-fill\0".utf8) + network.bytes + member.bytes
            + Wire.encode(unsigned)
    }

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        // Only a node can compare a command with the signed record and with its user's role.
        guard authority.author == authority.node else { throw Refusal(.policyNotMet) }
        try apply(
            try Contracts.command(transaction.intent.command), by: authority.member,
            in: transaction.id, context, state: &state)
    }

    /// Carries out a command of a member's node.
    static func apply(
        _ command: WirePrescriptionCommand, by member: Identifier, in transaction: Digest,
        _ context: BlockContext, state: inout StateOverlay
    ) throws {
        switch command.command {
        case .issue(let issue): try self.issue(issue, member, &state)
        case .cancel(let cancel): try self.cancel(cancel, member, context, &state)
        case .fill(let fill): try self.fill(fill, member, context, &state)
        case .undo(let undo): try self.undo(undo, member, context, &state)
        case .erase(let erase): try self.erase(erase, transaction, member, context, &state)
        case nil: throw Refusal(.malformed)
        }
    }

    private static func issue(
        _ issue: WireIssuePrescription, _ member: Identifier, _ state: inout StateOverlay
    ) throws {
        let terms = issue.terms
        guard issue.key.count == StampScheme.ed25519.publicKeySize,
            (1...quantityMax).contains(terms.quantity), terms.repeats <= repeatsMax,
            terms.untilMs == 0 || terms.fromMs <= terms.untilMs
        else { throw Refusal(.malformed) }
        let key = StateKey.prescription(id(key: [UInt8](issue.key), of: member))
        var entry = try state.value(key, as: WirePrescriptionState.self) ?? .init()
        guard entry.cancelledMs == 0 else { throw Refusal(.notDispensable) }
        entry.member = member.bytes.field
        entry.key = issue.key
        entry.terms = terms
        guard entry.dispensed <= entry.total else { throw Refusal(.quantityExceeded) }
        state.set(key, entry)
    }

    private static func cancel(
        _ cancel: WireCancelPrescription, _ member: Identifier, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        var (key, entry) = try found([UInt8](cancel.prescription), state)
        guard Identifier(entry.member) == member else { throw Refusal(.notCustodian) }
        guard entry.cancelledMs == 0 else { throw Refusal(.notDispensable) }
        entry.cancelledMs = context.timeMs
        state.set(key, entry)
    }

    private static func fill(
        _ fill: WireFillPrescription, _ member: Identifier, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard let id = Identifier(fill.fill), fill.quantity > 0, fill.memo.count <= memoBytesMax
        else { throw Refusal(.malformed) }
        var (key, entry) = try found([UInt8](fill.prescription), state)
        let signed = message(fill, by: member, network: context.network)
        guard let token = try? ParsedKey(PublicKey(scheme: .ed25519, bytes: [UInt8](entry.key))),
            token.verifies([UInt8](fill.signature), over: signed)
        else { throw Refusal(.tokenInvalid) }
        guard try state.value(.fill(id, of: member)) == nil else { throw Refusal(.fillExists) }
        guard entry.status(atMs: context.timeMs).isDispensable else {
            throw Refusal(.notDispensable)
        }
        guard fill.quantity <= entry.available else { throw Refusal(.quantityExceeded) }
        let packs = [Identifier](packed: fill.pack)
        guard packs.count * Identifier.size == fill.pack.count, packs.count <= packsMax,
            try packs.count <= 1 || ContractVersions.isActive(name.rawValue, packsVersion, state)
        else { throw Refusal(.malformed) }
        for pack in packs {
            try Packs.dispense(
                pack: pack, fill: id.bytes, by: member, atMs: context.timeMs, state: &state)
        }
        entry.dispensed += fill.quantity
        state.set(key, entry)
        var made = WireFillState()
        made.prescription = fill.prescription
        made.quantity = fill.quantity
        made.pack = fill.pack
        made.memo = fill.memo
        made.atMs = context.timeMs
        state.set(.fill(id, of: member), made)
    }

    private static func undo(
        _ undo: WireUndoFill, _ member: Identifier, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard let id = Identifier(undo.fill), undo.memo.count <= memoBytesMax else {
            throw Refusal(.malformed)
        }
        guard var fill = try state.value(.fill(id, of: member), as: WireFillState.self) else {
            throw Refusal(.unknownFill)
        }
        guard fill.undoneMs == 0 else { throw Refusal(.fillUndone) }
        guard context.timeMs <= fill.atMs + undoMs else { throw Refusal(.fillTooOld) }
        for pack in [Identifier](packed: fill.pack) {
            try Packs.undoDispense(
                pack: pack, fill: id.bytes, by: member, atMs: context.timeMs, state: &state)
        }
        var (key, entry) = try found([UInt8](fill.prescription), state)
        entry.dispensed -= fill.quantity
        state.set(key, entry)
        fill.undoneMs = context.timeMs
        fill.memo = undo.memo
        state.set(.fill(id, of: member), fill)
    }

    /// A prescription that must exist.
    package static func found(_ id: [UInt8], _ state: StateOverlay) throws
        -> (StateKey, WirePrescriptionState)
    {
        guard let key = Digest(id).map(StateKey.prescription) else { throw Refusal(.malformed) }
        guard let entry = try state.value(key, as: WirePrescriptionState.self) else {
            throw Refusal(.unknownPrescription)
        }
        return (key, entry)
    }
}
