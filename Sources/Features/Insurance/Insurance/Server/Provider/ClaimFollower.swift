import CairnKit
import FoundationEssentials
import InsuranceContract

/// Cancels a claim on the ledger once its stored Claim is withdrawn.
struct ClaimFollower: InsurancePart {
    let insurance: InsuranceService

    static func isVoid(_ claim: JSONView) -> Bool {
        ["cancelled", RecordStatus.enteredInError].contains(claim["status"]?.string)
    }

    /// Does nothing for other members' claims. It takes no lock, so its caller may hold one.
    func follow(_ id: Identifier) async throws {
        guard let entry = try state.overlay.insurance(id), !entry.isPolicy,
            ledger.isOwn(entry.member), try entry.isCancellable(state.overlay),
            try await isWithdrawn(entry)
        else { return }
        let person = try parties.reader(for: entry).request.caller.person
        if let refusal = try await ledger.attempt(.cancel(true), on: id, for: person),
            refusal != .caseClosed
        {
            throw InsuranceLedger.error(refusal)
        }
    }

    /// Deleting a paid Claim may be mere housekeeping, and reverses nothing.
    private func isWithdrawn(_ entry: WireInsuranceEntry) async throws -> Bool {
        guard let record = Identifier(entry.record),
            let row = try records.index.current(record: record), row.version > entry.version,
            try !ledger.isErased(entry)
        else { return false }
        guard !row.deleted else { return entry.payments == 0 }
        return Self.isVoid(try await records.open(row, for: .rewrite).parsed())
    }

    /// The next version of a cancelled claim's Claim; `nil` if that is void or deleted already.
    func cancellation(of record: Identifier) async throws -> CaseStore.Write? {
        guard let row = try records.index.current(record: record), !row.deleted else { return nil }
        let stored = try await records.open(row, for: .rewrite)
        let claim = try stored.parsed()
        guard !Self.isVoid(claim) else { return nil }
        return CaseStore.Write(
            type: row.type, id: row.fhirID, json: claim.setting(["status": "cancelled"]).bytes,
            like: stored.sidecar)
    }

    /// At the provider: follows a Claim for its insurer, and returns the entry's revision then.
    func standing(_ text: String, for asker: Identifier) async throws -> UInt32 {
        let (id, _) = try ledger.claim(text, sentTo: asker)
        try await follow(id)
        return try await ledger.entry(id).revision
    }

    /// At the insurer: if the Claim has changed since its submission, has the provider follow it,
    /// and waits for the result.
    func awaitStanding(of text: String) async throws {
        let (id, entry) = try ledger.entry(text, isPolicy: false)
        guard ledger.isOwn(entry.insurer), entry.status != .cancelled,
            let record = try Identifier(entry.record).flatMap(state.record),
            record.version > entry.version, try insurance.departures.departed(from: entry) == nil
        else { return }
        do {
            let revision: UInt32 = try await insurance.calls.ask(entry.member, .standing, "\(id)")
            _ = try await ledger.entry(id, revision: revision)
        } catch let error as NodeError where error.code == .notFound {
            // The provider runs an earlier release.
            return
        }
    }
}
