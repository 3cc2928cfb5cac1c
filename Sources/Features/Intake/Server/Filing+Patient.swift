import AccessPolicy
import FHIR
import FHIRAPI
import NodeSupport
import PatientIdentity
import RecordStore

/// Whom an input is about.
extension Filing {
    /// The Patient that a person named. One that is hidden from them looks absent.
    func chosenPatient(_ id: String) throws -> FoundRecord {
        guard let found = try records.index.found(type: "Patient", fhirID: id), !found.row.deleted,
            found.data.share == nil, try reader.knows(found)
        else {
            reader.noteAbsence()
            throw NodeError(
                .unprocessable, "there is no Patient with the chosen id",
                hint: "`cairn find` shows the id of a patient")
        }
        return found
    }

    /// The patient; `nil` for one to create.
    ///
    /// - Parameter isConfirmed: whether staff chose the patient while looking at this very input.
    /// - Throws: `Unmappable` where a person must decide.
    func find(
        _ described: JSONView, _ item: ImportItem, _ chosen: FoundRecord?, isConfirmed: Bool
    ) throws -> FoundRecord? {
        if isConfirmed, let chosen { return chosen }
        let found =
            createsPatient
            ? .unknown : try reader.identify(described, mayCorrect: item.authority == .registers)
        switch (found, chosen) {
        case (.known(let other), let chosen?) where other.row.record != chosen.row.record:
            throw Unmappable("The identifier belongs to another patient than the chosen one.")
        case (_, let patient?), (.known(let patient), nil): return patient
        case (.unclear(let reason), nil): throw Unmappable(reason)
        case (.unknown, nil):
            let hasIdentifier = described.items("identifier").contains { $0["value"] != nil }
            guard
                hasIdentifier || described["name"] != nil && described["birthDate"] != nil
                    || createsPatient && described["name"] != nil
            else {
                throw Unmappable("The patient has no identifier, and no name with a birth date.")
            }
            guard createsPatient || item.authority != .refers else {
                throw Unmappable("No registered patient matches.")
            }
            return nil
        }
    }

    /// What two inputs about the same new patient have in common.
    static func locks(of patient: JSONView) -> [String] {
        let values = patient.items("identifier").compactMap { $0["value"]?.string }
        return (values + [patient["birthDate"]?.string].compactMap { $0 }).map { "patient \($0)" }
    }
}
