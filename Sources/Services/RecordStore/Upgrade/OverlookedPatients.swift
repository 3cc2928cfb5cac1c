import FHIR
import LedgerCore

extension Indexer {
    /// A version's patient, by this release's rules.
    func patient(of sidecar: Sidecar, _ content: [UInt8]) throws -> Identifier? {
        guard let id = try sidecar.overlookedPatient(in: content) else { return sidecar.patient }
        return try patient(named: id)
    }
}

extension Sidecar {
    /// The id of the referenced Patient, if an earlier release filed the resource under no patient;
    /// otherwise `nil`.
    package func overlookedPatient(in content: [UInt8]) throws -> String? {
        guard patient == nil, form == .fhirJSON else { return nil }
        let resource = try JSONDocument(parsing: try served(content)).root
        guard let text = PatientCompartment.subject(of: resource),
            case .relative("Patient", let id, _) = ReferenceTarget(text)
        else { return nil }
        return id
    }
}
