import CairnKit

/// A notice about a medicine, for those of its audience who may read all the records concerned.
struct MedicineFinding: Sendable {
    enum Audience: Sendable {
        /// The one who prescribed or recorded the medicine.
        case doctor(Identifier)
        case doctors, officers
        /// Also her guardians.
        case patient
    }

    let notice: Notice
    let records: [Identifier]
    let audience: Audience

    func concerns(_ reader: RecordReader) throws -> Bool {
        let caller = reader.request.caller
        let isAddressed =
            switch audience {
            case .doctor(let person): caller.holds(.practitioner) && caller.person == person
            case .doctors: caller.holds(.practitioner)
            case .officers: caller.holds(.privacyOfficer)
            case .patient:
                try reader.records.index.subject(of: records[0]).map(reader.request.own.contains)
                    == true
            }
        return try isAddressed
            && records.allSatisfy {
                try reader.records.index.found(record: $0).map(reader.mayRead) == true
            }
    }
}

extension Issuer {
    /// `nil` unless the patient takes a medicine, or may.
    func current(_ medicine: FoundRecord) async throws -> MedicationEntry? {
        let rows = try find(DispenseRecord.type, naming: medicine.row, as: "prescription")
        let dispenses = try await Dispense.byPrescription(
            records.open(rows.map(\.row), for: .rule, isDecided: true))
        let entry = try await MedicationEntry(
            records.open(medicine.row, for: .rule), nowMs: Int64(clamping: access.clock()),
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
            records: [row.record] + causes.map(\.row.record) + others,
            audience: doctor.map(MedicineFinding.Audience.doctor) ?? .doctors)
    }
}
