import LedgerCore
import LedgerRuntime
import NodeSupport
import Synchronization

/// Lets a write that was lost in a restore be sent again under its name, condition or key.
struct LostWrites: LostReservations {
    let lost: LostVersions
    let reader: LedgerReader
    let member: Identifier

    func isLost(reservation id: Digest) -> Bool {
        guard lost.known.withLock({ !$0.records.isEmpty }) else { return false }
        return FailureLog.attempt("looking up a reservation") { () -> Bool? in
            guard let held = try reader.state.claim(id, of: member, nowMs: 0),
                let transaction = try Digest(held.transaction).flatMap(reader.written)
            else { return false }
            let attachment = transaction.attachment
            // A recovered version has lost the list of its reservations, and could never release
            // them.
            let isKey = attachment.claims.contains { $0.id == id && $0.kind == .idempotency }
            return attachment.writes.contains { write in
                lost.includes(write)
                    || !isKey && lost.known.withLock { $0.recovered.contains(write.locator) }
            }
        } ?? false
    }
}
