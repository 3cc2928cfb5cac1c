import AccessAudit
import Contracts
import NodeSupport
package import RecordStore
import Synchronization

extension RecordReader {
    /// The name of the Medication that a prescription references, for display; `nil` if it has its
    /// own `display`, or the caller may not know.
    package func medicine(of stored: StoredVersion) async throws -> String? {
        guard let medicines, let id = try Medicine.id(in: stored),
            let medicine = try await lookUp(id, medicines)
        else { return nil }
        guard !seesAll, !medicine.classes.isEmpty,
            let found = try records.index.found(record: stored.row.record)
        else { return medicine.name }
        // The name can reveal an illness, so decide with the Medication's classes added.
        var data = found.data
        data.sensitivity.bits |= medicine.classes.bits
        let named = FoundRecord(row: found.row, data: data)
        return try mayRead(named) ? medicine.name : nil
    }

    private func lookUp(
        _ id: String, _ medicines: KnownMedicines
    ) async throws -> Medicine.Found? {
        if let known = medicines[id] { return known }
        let found: Medicine.Found?
        do {
            found = try await records.medicine(id)
        } catch let error as NodeError where error.code == .unavailable {
            // The prescription is served as it is stored, without the name.
            found = nil
        }
        if medicines.keep(found, id), let found {
            trail.add(AccessNote(.opening, of: nil, nil), record: found.record)
        }
        return found
    }
}
