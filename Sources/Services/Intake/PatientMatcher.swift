package import AccessPolicy
package import FHIR
package import RecordStore

/// Matches another system's description of a patient, a Patient resource, with this member's
/// Patients. The feature that opens `IntakeService` provides it.
package protocol PatientMatcher: Sendable {
    /// The Patient in use, after merges; `nil` if nobody here is likely to be this person.
    ///
    /// - Parameter mayCorrect: whether the name or the birth date may differ from the stored one.
    /// - Throws: `Unmappable` if a person must decide.
    func patient(describedBy described: JSONView, mayCorrect: Bool, as reader: RecordReader) throws
        -> FoundRecord?

    /// Whether a description cannot be ruled out to mean a Patient.
    func mayDescribe(_ described: JSONView, _ patient: JSONView) -> Bool
}
