import CairnKit

/// A case report as a record under its patient at the reporting member. The authority has a copy.
struct FiledReport: PatientRecordValue, Equatable {
    static let kind = "case-report"

    let authority: String
    /// The Condition or Observation on the ledger.
    let source: String
    /// The source's version, and the duty, when the report last changed.
    var version: UInt32
    var duty: String
    var report: CaseReport
    /// The Patient on the ledger; `nil` in an unshared report.
    var patient: String?
    /// The sensitivity classes of the source and of the Patient.
    var labels: UInt32 = 0
    var amendedMs: UInt64?

    var filing: PatientFiling {
        PatientFiling(
            name: Self.key(authority, source), patient: patient.flatMap { Identifier(hex: $0) },
            sources: [Identifier(hex: source)].compactMap { $0 },
            keys: [authority]
                + [source, patient].compactMap { $0.map { Self.key(authority, $0) } },
            sensitivity: Choice(bits: labels))
    }

    /// Finds an authority's reports by their source or Patient. With the source it is their name.
    static func key(_ authority: String, _ record: String) -> String { "\(authority)/\(record)" }
}
