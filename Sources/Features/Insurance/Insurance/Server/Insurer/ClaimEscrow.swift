package import CairnKit
import FoundationEssentials
import InsuranceContract

/// A service that holds a claim's money until the insurer's signed payment releases it.
package protocol ClaimEscrow: Sendable {
    /// Whether this member can have anything in escrow.
    var isInUse: Bool { get throws }
    /// The nonce with which the payment releases what its reference names; `nil` for any nonce.
    func nonce(releasing payment: ClaimPayment, reference: String) async throws -> Identifier?
    /// Refuses if the reference names money that has not reached this member.
    func requireReceived(_ payment: ClaimPayment, reference: String) async throws
}

/// One payment on a claim.
package struct ClaimPayment: Sendable {
    /// Identifies the payment at both parties. It cannot be linked to the claim once their files
    /// are erased.
    package let token: Digest
    package let provider: Identifier

    init(_ entry: WireInsuranceEntry, _ outcome: ClaimOutcome) throws {
        let number = entry.payments + (entry.payment == .due ? 1 : 0)
        token = .sha256(Array("\(outcome.salt) \(number)".utf8))
        provider = try Identifier(field: entry.member, of: "provider")
    }
}

extension CairnNode {
    /// What this insurer has to pay on a claim.
    package func duePayment(onClaim text: String) async throws -> ClaimPayment {
        let (id, entry) = try insurance.ledger.entry(text, isPolicy: false)
        guard let file = try await insurance.decider.file(id, entry) else {
            throw InsuranceLedger.missing(isPolicy: false)
        }
        guard entry.isPayable else { throw ClaimDecider.nothingDue(entry) }
        return try ClaimPayment(entry, file.outcome.decoded())
    }
}

/// Pays claims out of an escrow, where the node has one.
struct EscrowPayments: InsurancePart {
    let insurance: InsuranceService

    func escrow() throws -> (any ClaimEscrow)? {
        try services.all((any ClaimEscrow).self).first { try $0.isInUse }
    }

    /// Commits the file first, because a joint commit would dictate the nonce. That version of the
    /// file takes effect only once the payment names it.
    func release(
        _ transfer: WireInsuranceTransfer, on id: Identifier, nonce: Identifier,
        _ file: InsuranceLedger.StepRecords
    ) async throws {
        try records.requireOnline()
        let committer = records.committer
        let engine = records.committer.engine
        let intent = committer.intentBytes(file.writes, WriteRequest(caller: file.by, reader: nil))
        do {
            _ = try await committer.commit(
                file.writes, intentBytes: intent, stamps: [], caller: file.by, idempotency: nil)
        } catch let refusal as LedgerRefusal {
            var attempt = 0
            try records.retry(refusal, attempt: &attempt)
            throw LedgerProblem.error("version-conflict")
        }
        // Check the revision first, since even a refused transaction would reveal the nonce.
        let entry = try await ledger.entry(id)
        guard entry.revision == transfer.file.revision else {
            throw ClaimDecider.conflict(entry, "another step came first")
        }
        var command = WireInsuranceCommand()
        command.id = id.bytes.field
        command.person = file.by.person.bytes.field
        command.pay = transfer
        let transaction = try engine.transaction(
            .claims, Wire.encode(command), nonce: nonce, nowMs: clock())
        if let refusal = try await engine.submit(transaction).refusal {
            throw InsuranceLedger.error(refusal)
        }
    }

    func requireOutOfEscrow(_ id: Identifier, _ entry: WireInsuranceEntry) async throws {
        guard let escrow = try escrow(),
            let outcome: ClaimOutcome = try await insurance.worker.catchUp(claim: id)
                .outcome?.decoded(),
            let reference = outcome.events.last(where: { $0.kind == .paid })?.text
        else { return }
        try await escrow.requireReceived(ClaimPayment(entry, outcome), reference: reference)
    }
}
