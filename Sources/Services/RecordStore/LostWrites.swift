import LedgerCore
import LedgerRuntime
import NodeSupport

/// Lets a write that was lost in a restore be sent again under its name, condition or key.
struct LostWrites: LostReservations {
    let lost: LostVersions
    let reader: LedgerReader
    let member: Identifier

    func isLost(reservation id: Digest) -> Bool {
        guard lost.count > 0 else { return false }
        return FailureLog.attempt("looking up a reservation") { () -> Bool? in
            guard let held = try reader.state.claim(id, of: member, nowMs: 0),
                let transaction = try Digest(held.transaction).flatMap(reader.written)
            else { return false }
            return transaction.attachment.writes.contains(where: lost.includes)
        } ?? false
    }
}
