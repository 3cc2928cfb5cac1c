import CairnKit
import PrescriptionsContract

/// This member's own prescriptions, which its pharmacists dispense without a token.
extension PrescriptionHandler {
    /// The ledger's entry as it is or will be; `nil` for a record that is no valid prescription.
    func listedEntry(of source: Issuer.Source) async throws -> WirePrescriptionState? {
        var entry = try ledger.entry(source.id) ?? WirePrescriptionState()
        if source.isEnded {
            entry.cancelledMs = UInt64(clamping: source.stored.row.lastUpdatedMs)
            return entry
        }
        guard let terms = try issuer.dispensableTerms(of: source) else { return nil }
        entry.terms = terms
        guard !entry.status(atMs: ledger.nowMs).isOver else { return entry }
        if issuer.mustWait(source.stored.row.record) { entry.terms.held = true }
        if try await issuer.awaitsOverride(source) { entry.terms.held = true }
        return entry
    }

    private var toFill: Worklist<FillRule> { services[UndoObserver.self].list }

    /// A page of those that the caller may read and of which something is left, the newest first.
    func worklist(size: Int = listMax) async throws
        -> (list: PrescriptionAPI.Worklist, page: ListPage)
    {
        let unfilled = try await toFill.entries()
        let doctors = try Set(unfilled.map { $0.item.author }).filter(issuer.isPractitioner)
        // Looking up each patient's team would cost more than all else. The shown ones get that.
        let onDuty = caller.holds(.pharmacist) ? reader.beyondTreatingTeam : reader
        func isOrdinary(_ entry: Worklist<FillRule>.Entry) -> Bool {
            entry.item.isActive && entry.found.data.sensitivity.isEmpty
        }
        let sample = unfilled.first(where: isOrdinary)?.found
        let readsAll = try sample.map { try onDuty.mayReadAllOrdinary(like: $0) } ?? false
        // By their places, because entries are slow to copy.
        let readable = try unfilled.indices.filter { place in
            let entry = unfilled[place]
            guard doctors.contains(entry.item.author) else { return false }
            guard isOrdinary(entry) else { return try reader.mayRead(entry.found) }
            return try readsAll || onDuty.mayRead(entry.found)
        }
        let times = unfilled.map { $0.found.row.lastUpdatedMs }
        let all = readable.reversed().sorted { times[$0] > times[$1] }
        let (places, page) = try listPage(of: all, size: size)
        var lines = [PrescriptionAPI.Waiting]()
        for place in places {
            let found = unfilled[place].found
            guard let source = try await issuer.source(found.row.record),
                let entry = try await listedEntry(of: source)
            else { continue }
            for (stored, _) in try await open([found]) {
                lines.append(try await line(stored, source.order, entry))
            }
        }
        let list = PrescriptionAPI.Worklist(
            prescriptions: lines, total: all.count, hasMore: page.hasNext,
            complete: toFill.isComplete)
        return (list, page)
    }

    private func line(
        _ stored: StoredVersion, _ order: MedicationOrder, _ entry: WirePrescriptionState
    ) async throws -> PrescriptionAPI.Waiting {
        let referred = try await reader.forPeople().medicine(of: stored)
        return PrescriptionAPI.Waiting(
            prescription: stored.row.reference,
            medication: order.medicine ?? referred ?? "Unnamed medicine",
            patient: try await patientName(order), unit: order.unit,
            quantity: Amount(entry.terms.quantity), remaining: Amount(entry.remaining),
            state: entry.status(atMs: ledger.nowMs),
            written: Instant.format(stored.row.lastUpdatedMs))
    }

    /// The token of a prescription that the pharmacist may read here, which she must not be shown:
    /// it would work at any pharmacy.
    func token(ofOwn name: String) async throws -> PrescriptionToken {
        let stored = try await record(named: name)
        if let source = try await issuer.source(stored.row.record) {
            if try ledger.entry(source.id) != nil { return source.token }
            // She may read less than the prescriber, so her own check must not register it.
            if try await issuer.awaitsOverride(source) { throw Self.awaitsReview }
        }
        let own = try await prescription(stored)
        if own.blocking != nil, !own.source.isDeceased { throw Self.awaitsReview }
        return try token(of: own)
    }

    /// Throws unless the prescription is on the ledger.
    func token(of own: Own) throws -> PrescriptionToken {
        if own.source.isDeceased { throw Issuer.deceased }
        if try ledger.entry(own.source.id) == nil { _ = try issuer.terms(of: own.source) }
        if own.isWaiting { throw Issuer.notSent }
        return own.source.token
    }
}

extension PrescriptionStatus {
    /// Whether nothing more will be dispensed.
    var isOver: Bool { [.dispensed, .cancelled, .expired].contains(self) }
}
