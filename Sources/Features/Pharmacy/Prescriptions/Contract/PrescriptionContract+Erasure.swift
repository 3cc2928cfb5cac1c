import Contracts
import LedgerCore
import SwiftProtobuf

extension PrescriptionContract {
    /// Extends the erasure of a patient to the records of a pharmacy's fills.
    ///
    /// The issuer's privacy officer has decided, so the erasure starts as approved. The ledger does
    /// not know a record's patient. It checks only that the original erasure is the issuer's, that
    /// each fill names one record once, and that no legal hold covers the record.
    static func erase(
        _ command: WireEraseDispenses, _ id: Digest, _ member: Identifier, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard (1...erasedMax).contains(command.dispenses.count), let causeID = Digest(command.cause)
        else { throw Refusal(.malformed) }
        guard let cause = try state.value(.erasure(causeID), as: WireErasureState.self),
            [.approved, .done].contains(cause.standing)
        else { throw Refusal(.unknownErasure) }
        var records = [Identifier]()
        for dispense in command.dispenses {
            guard let fillID = Identifier(dispense.fill), let record = Identifier(dispense.record)
            else { throw Refusal(.malformed) }
            let key = StateKey.fill(fillID, of: member)
            guard var fill = try state.value(key, as: WireFillState.self), !fill.isErased else {
                throw Refusal(.unknownFill)
            }
            guard try found([UInt8](fill.prescription), state).1.member == cause.member else {
                throw Refusal(.unknownErasure)
            }
            fill.isErased = true
            fill.memo = [UInt8]().field
            state.set(key, fill)
            try end(record, of: member, by: id, &state)
            records.append(record)
        }
        var erasure = WireErasureState()
        var holder = WireErasureHolder()
        holder.member = member.bytes.field
        erasure.member = holder.member
        erasure.holders = [holder]
        erasure.records = records.sorted().map { $0.bytes.field }
        erasure.ground = ErasureGround.sharedCopy.rawValue
        erasure.reason = "source-erased"
        erasure.asker = cause.asker
        erasure.officer = cause.officer
        erasure.askedMs = context.timeMs
        erasure.decidedMs = context.timeMs
        erasure.standing = .approved
        state.set(.erasure(id), erasure)
    }

    private static func end(
        _ record: Identifier, of member: Identifier, by erasure: Digest, _ state: inout StateOverlay
    ) throws {
        guard var entry = try state.value(.record(record), as: WireRecordState.self) else {
            throw Refusal(.unknownRecord)
        }
        guard Identifier(entry.custodian) == member else { throw Refusal(.notCustodian) }
        guard entry.erasure.isEmpty else { throw Refusal(.recordErased) }
        if let guarded = try state.value(.recordGuard(record), as: WireRecordGuardState.self) {
            throw Refusal(guarded.holds.isEmpty ? .erasureWaits : .legalHold)
        }
        entry.erasure = erasure.bytes.field
        state.set(.record(record), entry)
    }
}
