import CairnKit

/// A notice about a medicine, for a doctor who may read all the records concerned.
struct MedicineFinding: Sendable {
    let notice: Notice
    let records: [Identifier]
    /// `nil` if no doctor here prescribed or recorded the medicine. Then all of them are told.
    let doctor: Identifier?
}

extension Issuer {
    /// `nil` unless the patient takes a medicine, or may.
    func current(_ medicine: FoundRecord) async throws -> MedicationEntry? {
        let rows = try find(DispenseRecord.type, naming: medicine.row, as: "prescription")
        let dispenses = try await Dispense.byPrescription(
            records.open(rows.map(\.row), isDecided: true))
        let entry = try await MedicationEntry(
            records.open(medicine.row), nowMs: Int64(clamping: access.clock()),
            dispenses: dispenses[medicine.row.reference] ?? [])
        return entry.state.isCurrent ? entry : nil
    }

    /// - Parameter causes: the newest gives the notice its time.
    func finding(
        _ kind: Notice.Kind, _ entry: MedicationEntry, _ causes: [FoundRecord],
        _ others: [Identifier] = []
    ) throws -> MedicineFinding {
        let row = entry.stored.row
        let atMs = UInt64(clamping: causes.map(\.row.lastUpdatedMs).max() ?? row.lastUpdatedMs)
        let requesters = try entry.json.reference("requester")?.literal
            .map { try records.index.people(behind: $0) }
        let doctor = try ((requesters ?? []) + [entry.stored.sidecar.author]).first {
            try access.listener($0, .treat)?.request.caller.holds(.practitioner) == true
        }
        return MedicineFinding(
            notice: Notice(kind: kind, atMs: atMs, about: row.reference),
            records: [row.record] + causes.map(\.row.record) + others, doctor: doctor)
    }
}
