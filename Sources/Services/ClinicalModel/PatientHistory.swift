package import AccessPolicy
package import FHIR
package import LedgerCore
import Localization
package import RecordStore
import SearchIndex

/// One person's clinical record as a reader may see it, whichever of her Patients is asked for.
///
/// It covers merged duplicates and other members' copies, leaves out what `RecordStatus` says does
/// not count, and audits what it returns.
///
/// ```swift
/// let problems = try await PatientHistory(of: patient.row.record, reader).problems()
/// for stored in problems.versions { show(stored) }
/// if !problems.unread.isEmpty { warn() }
/// ```
package struct PatientHistory: Sendable {
    /// Some of her records, with what may be missing from them.
    package struct Listing: Sendable {
        /// The newest first.
        package fileprivate(set) var versions: [StoredVersion]
        /// The records that cannot be read now. Whoever shows the list MUST say so.
        package let unread: [VersionRow]
        /// Whether there are older ones than were asked for.
        package let hasOlder: Bool
    }

    private let patient: Identifier
    private let reader: RecordReader

    /// - Parameter patient: the record of any of her Patients.
    package init(of patient: Identifier, _ reader: RecordReader) {
        self.patient = patient
        self.reader = reader
    }

    /// Her death, with its date if a Patient that the reader may see gives one.
    package func death() async throws -> Death? {
        guard try reader.access.isDeceased(patient) else { return nil }
        let deaths = try await newest("Patient").versions.compactMap {
            Death(of: try $0.parsed())
        }
        return deaths.first { $0.time != nil } ?? .undated
    }

    /// The problems that hold now.
    package func problems() async throws -> Listing { try await current("Condition") }

    /// The allergies that hold now, and statements that there are none.
    package func allergies() async throws -> Listing { try await current("AllergyIntolerance") }

    /// The reports that state a finding of their own.
    package func reports(atMost limit: Int) async throws -> Listing {
        var listing = try await newest("DiagnosticReport", [.counted("DiagnosticReport")], limit)
        try listing.versions.removeAll { try !$0.parsed().statesFinding }
        return listing
    }

    private func current(_ type: String) async throws -> Listing {
        let nowMs = Int64(clamping: reader.records.clock())
        var listing = try await newest(type, [.counted(type)])
        try listing.versions.removeAll { try !ClinicalState($0.parsed(), nowMs: nowMs).isCurrent }
        return listing
    }

    /// Without a limit it reads all, because one that holds now may be of any age.
    private func newest(_ type: String, _ filters: [CodeFilter] = [], _ limit: Int = Int(Int32.max))
        async throws -> Listing
    {
        let (rows, hasOlder) = try reader.compartment(patient)
            .latest(types: [type], where: filters, atMost: limit)
        let versions = try await reader.readable(rows).versions
        let read = Set(versions.map(\.row.record))
        return Listing(
            versions: versions, unread: rows.filter { !read.contains($0.record) },
            hasOlder: hasOlder)
    }
}

extension Death {
    /// A Patient with this death, which another of her Patients records.
    package func recorded(in patient: JSONView) throws -> JSONView {
        try patient.setting(["deceasedDateTime": time, "deceasedBoolean": time == nil ? true : nil])
            .parsed()
    }
}

/// Nobody may book, treat or write to the dead, so these do not depend on who asks. They open no
/// record.
extension AccessControl {
    /// Whether a Patient, or any that is linked to it here, records a death.
    package func isDeceased(_ patient: Identifier) throws -> Bool {
        try ([patient] + linkedPatients(of: patient).map(\.record)).contains(where: recordsDeath)
    }

    /// The same by `Sidecar.patient`.
    package func isDeceased(subject: Identifier) throws -> Bool {
        try records.index.records(ofSubject: subject, type: "Patient")
            .contains { try isDeceased($0.record) }
    }

    /// A Patient as pages show it: deceased also if only one that is linked to it says so.
    package func withDeath(_ patient: JSONView) throws -> JSONView {
        guard Death(of: patient) == nil, let id = patient["id"]?.string,
            let row = try records.index.current(type: "Patient", fhirID: id),
            try isDeceased(row.record)
        else { return patient }
        return try Death.undated.recorded(in: patient)
    }

    /// Whether this very Patient records a death. Only then may something end for good, since a
    /// link can be wrong.
    package func recordsDeath(_ patient: Identifier) throws -> Bool {
        try records.index.ask { try $0.entries(patient) }
            .contains(SearchEntry("deceased", .token(system: nil, code: "true")))
    }
}

extension RecordReader {
    /// What to say in place of an empty list. It has a caveat only if something could be missing.
    package func nothing(of type: String) -> String {
        mayLack(type)
            ? localized("None in the records that you can read.") : localized("None to show.")
    }
}
