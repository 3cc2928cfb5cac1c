import FHIR
package import LedgerCore
import SearchIndex
import Synchronization
import Vault

/// Determines a resource's patient.
extension Planner {
    /// Sets a resource's patient: by reference, else by an identifier unique to one Patient (or to
    /// one that is not replaced), else from the records that it references.
    ///
    /// The referenced Patient need not exist yet, since parallel loads arrive in any order.
    ///
    /// - Parameter before: the previous version's sidecar.
    func findPatient(_ write: inout PlannedWrite, _ resource: JSONView, before: Sidecar?) throws {
        if PatientCompartment.isPatient(resource) {
            // Authors choose the ids of signed writes. Reusing another Patient's id would give
            // access to that patient's records.
            if let other = try index.current(type: "Patient", fhirID: write.sidecar.fhirID),
                other.record != write.record
            {
                throw LedgerProblem.error("record-exists")
            }
            write.sidecar.patient = try patient(write.sidecar.fhirID)
        } else if let text = PatientCompartment.subject(of: resource),
            case .relative("Patient", let id, _) = ReferenceTarget(text)
        {
            write.sidecar.patient = try former(id, of: write.record, before) ?? patient(id)
        } else if let patient = try identified(in: resource) {
            write.sidecar.patient = patient
        } else {
            try follow(&write, PatientCompartment.related(to: resource))
        }
    }

    /// The previous patient of a record that still references a missing Patient. If only the
    /// Patient was erased, the record stays under that patient's consent rules.
    private func former(
        _ id: String, of record: Identifier, _ before: Sidecar?
    ) throws -> Identifier? {
        guard let former = before?.patient, try index.current(type: "Patient", fhirID: id) == nil
        else { return nil }
        let isNamed = try index.ask { try $0.entries(record) }.contains { entry in
            guard ["patient", "subject"].contains(entry.parameter),
                case .reference("Patient"?, let named) = entry.value
            else { return false }
            return named == id
        }
        return isNamed ? former : nil
    }

    private func identified(in resource: JSONView) throws -> Identifier? {
        try index.patient(identifiedBy: PatientCompartment.identifiers(of: resource))?.data.subject
    }

    private func follow(
        _ write: inout PlannedWrite, _ related: [(type: String, id: String)]
    ) throws {
        for (type, id) in related {
            // Skip hidden records, or the filing would reveal their patient.
            guard let found = try index.found(type: type, fhirID: id),
                let patient = found.data.subject, try request.reader?.knows(found) ?? true
            else { continue }
            write.sidecar.patient = patient
            return
        }
        write.related = related.map { "\($0.type)/\($0.id)" }
    }
}

/// The patients that one planner has looked up: the entries of a bundle mostly name the same one.
final class KnownPatients: Sendable {
    private let indexer: Indexer
    private let known = Mutex<[String: Identifier]>([:])

    init(_ indexer: Indexer) { self.indexer = indexer }

    func patient(named id: String) throws -> Identifier {
        if let patient = known.withLock({ $0[id] }) { return patient }
        let patient = try indexer.patient(named: id)
        known.withLock { $0[id] = patient }
        return patient
    }
}

extension Indexer {
    /// The key scope's patient id for a Patient's FHIR id.
    package func patient(named id: String) throws -> Identifier {
        do {
            return try vault.keystore.patient(named: id) { [index] in
                try index.current(type: "Patient", fhirID: id).flatMap {
                    try index.subject(of: $0.record)
                }
            }
        } catch {
            throw VaultProblem.error(error)
        }
    }
}
