import AccessPolicy
import Contracts
import Erasure
import FHIR
import LedgerCore
import LedgerRuntime
import NodeSupport
import PrescriptionsContract
import RecordStore
import SearchIndex
import Sharing

extension Pharmacy {
    /// Patients that one query names.
    private static let batchPatients = 256

    /// Erases the dispenses to the patients of other members' erasures, and ends their shares.
    ///
    /// - Returns: the erasures that are finished here. A legal hold keeps one open.
    func follow(_ erasures: [Digest: WireErasureState]) async throws -> Set<Digest> {
        guard !erasures.isEmpty else { return [] }
        let edited = try await editedDispenses()
        var finished = Set(erasures.keys)
        for (cause, erasure) in erasures {
            let patients = erasure.records.map { Hex.encode($0) }
            let rows = try Set(dispenses(to: patients) + patients.flatMap { edited[$0] ?? [] })
            var due = [WireDispenseRecord]()
            var shared = Set<Identifier>()
            for row in rows {
                guard let id = DispenseRecord.fill(of: row.fhirID), let fill = try ledger.fill(id),
                    !fill.isErased, try ledger.state.erasure(of: row.record) == nil,
                    try Digest(fill.prescription).flatMap(ledger.entry)?.member == erasure.member
                else { continue }
                shared.insert(row.record)
                guard try await isErasable(row) else {
                    finished.remove(cause)
                    continue
                }
                var dispense = WireDispenseRecord()
                (dispense.fill, dispense.record) = (id.bytes.field, row.record.bytes.field)
                due.append(dispense)
            }
            if !shared.isEmpty { try await exchange.endShares(ofDispenses: shared) }
            for first in stride(from: 0, to: due.count, by: PrescriptionContract.erasedMax) {
                var erase = WireEraseDispenses()
                erase.cause = cause.bytes.field
                erase.dispenses = Array(due[first...].prefix(PrescriptionContract.erasedMax))
                if let refusal = try await ledger.submit(.erase(erase)) {
                    throw LedgerProblem.error(refusal.rawValue)
                }
            }
        }
        return finished
    }

    /// Whether neither a legal hold nor a request to this member's own officer is in the way.
    private func isErasable(_ row: VersionRow) async throws -> Bool {
        do {
            try await records.requireErasable([row], ground: ErasureGround.sharedCopy.rawValue)
        } catch let error as NodeError where error.code == .conflict {
            return false
        }
        return try ledger.state.recordGuard(row.record).asked.isEmpty
    }

    private func dispenses(to patients: [String]) throws -> [VersionRow] {
        try stride(from: 0, to: patients.count, by: Self.batchPatients).flatMap { first in
            let named = patients[first...].prefix(Self.batchPatients).map {
                ReferenceMatch(type: "Patient", id: $0)
            }
            let query = IndexQuery(
                type: DispenseRecord.type,
                clauses: [.reference(parameter: "subject", anyOf: named)], limit: .max)
            return try records.index.rows(query, in: .whole).map(\.row)
        }
    }

    /// Dispenses that were edited or deleted, so that no search may find them, by the patient of
    /// their first version. An issuer cancels what it erases, so only those fills are looked at.
    private func editedDispenses() async throws -> [String: [VersionRow]] {
        var edited = [VersionRow]()
        try ledger.forEachFill { id, fill in
            guard !fill.isErased,
                try Digest(fill.prescription).flatMap(ledger.entry)?.cancelledMs != 0,
                let row = try records.index.current(
                    type: DispenseRecord.type, fhirID: DispenseRecord.id(of: id)),
                row.version > 1, try ledger.state.erasure(of: row.record) == nil
            else { return }
            edited.append(row)
        }
        var byPatient = [String: [VersionRow]]()
        for row in edited {
            guard let first = try records.index.version(record: row.record, 1) else { continue }
            let json = try JSONDocument(parsing: try await records.open(first).content).root
            if case .relative(_, let patient, _) = ReferenceTarget(
                json["subject"]?["reference"]?.string ?? "")
            {
                byPatient[patient, default: []].append(row)
            }
        }
        return byPatient
    }
}
