import AccessPolicy
import FHIR
import FHIRAPI
import HTTPKit
import LedgerCore
import RecordStore

extension Handlers {
    /// `Patient/{id}/$summary`.
    func patientSummary(_ call: Call, _ input: OperationInput) async throws -> [UInt8] {
        try input.allow(["profile"])
        let profile = SummaryDocument.compositionProfile
        guard [nil, profile].contains(try input.text("profile")) else {
            throw OperationInput.malformed("profile", expected: profile)
        }
        let reader = try reader(call)
        let stored = try await reader.read(type: "Patient", id: try call.resourceID(0))
        let subject = stored.sidecar.patient
        let listed = try await Self.sectionEntries(about: subject, reader)
        let patient = try Record(stored)
        var set = RecordSet()
        try set.append(patient)
        var known: Set = [patient.row.reference]
        try await set.append(listed.joined().filter { known.insert($0.reference).inserted }, reader)
        // A document is read away from the server, so it carries what its entries refer to.
        let base = call.serverBase
        let references = Set(set.records.flatMap { $0.references(base) })
        let referenced = try await reader.follow(references, except: known, base: base) { found in
            found.row.type != "Binary"
                && (found.data.subject.map { $0 == subject }
                    ?? Everything.sharedTypes.contains(found.row.type))
        }
        try await set.append(referenced.map(\.row), reader)
        try await set.reserve(reader)
        var document = SummaryDocument(
            patient: patient, records: set.records, base: call.fhirBase,
            timeMs: Int64(clamping: clock()))
        for (section, rows) in zip(SummarySection.all, listed) { document.add(section, rows) }
        return document.json(lacksCopies: reader.withheldCopies != nil)
    }

    /// The records of each of `SummarySection.all`.
    private static func sectionEntries(
        about subject: Identifier?, _ reader: RecordReader
    ) async throws -> [[VersionRow]] {
        let sections = SummarySection.all
        var rows = sections.map { _ in [VersionRow]() }
        var latest = sections.map { _ in LatestByCode() }
        guard let subject else { return rows }
        for type in Set(sections.flatMap(\.types)).sorted() {
            try await reader.scan(try reader.list(type, about: subject)) { stored in
                let record = try Record(stored)
                guard !SummarySection.isVoid(record.resource) else { return true }
                for (index, section) in sections.enumerated()
                where section.types.contains(type) && section.includes(record.resource) {
                    if section.isLatestOnly {
                        latest[index].add(record)
                    } else {
                        rows[index].append(record.row)
                    }
                }
                return true
            }
        }
        return sections.indices.map { rows[$0] + latest[$0].latest(1) }
    }
}
