import CairnKit
import FoundationEssentials
import HL7v2Parser
import PatientIdentity

/// The bytes of a sent or refused message and of its answers, as they were on the connection.
struct Transcript: PatientRecordValue {
    /// A version from which a sent message was written.
    struct Source: Codable, Hashable {
        let record: Identifier
        let version: UInt32
    }

    static let kind = "hl7v2-transcript"

    let name: String
    var message = Data()
    var answers: [Data] = []
    var sources: [Source] = []
    var patient: Identifier?
    /// The other records with each of which it is erased.
    var owners: [Identifier] = []
    var keys: [String] = []
    var classes: UInt32 = 0

    var filing: PatientFiling {
        PatientFiling(
            name: name, patient: patient, sources: owners + sources.map(\.record), keys: keys,
            sensitivity: Choice(bits: classes))
    }

    /// Whether a reader may see each version from which it was written. This is audited.
    func sourcesAreReadable(by reader: RecordReader) async throws -> Bool {
        for source in sources {
            guard let row = try reader.records.index.version(record: source.record, source.version)
            else { return false }
            do {
                if row.type == "Binary" || row.deleted {
                    try reader.require(.read, row)
                } else {
                    _ = try await reader.read(
                        type: row.type, id: row.fhirID, version: "\(row.version)")
                }
            } catch let error as NodeError where [.notFound, .gone].contains(error.code) {
                return false
            }
        }
        return !sources.isEmpty
    }

    /// Whether a reader may see a refused message. This is audited.
    ///
    /// Nothing has classified it, and it may repeat any record. So it counts as a document with
    /// every label, and is hidden with any record of a patient whose number it has.
    func isReadableAsRefused(by reader: RecordReader, receivedMs: Int64, row: VersionRow) throws
        -> Bool
    {
        let index = reader.records.index
        let patients = try index.patients(numbered: HL7Message.patientNumbers(in: Array(message)))
        let subjects = try Set(
            patients.flatMap { try PatientResolver(reader).subjects(mergedInto: $0.row) }
                + owners.compactMap { try index.subject(of: $0) })
        for found in try subjects.flatMap(index.found(ofSubject:))
        where try found.row.type != "Binary" && !reader.mayRead(found) {
            return try reader.authorize(.opening, found)
        }
        let document = VersionRow(
            record: row.record, type: "DocumentReference", fhirID: row.fhirID, version: row.version,
            deleted: false, lastUpdatedMs: row.lastUpdatedMs, locator: row.locator)
        return try (subjects.isEmpty ? [nil] : subjects.map(Optional.init)).allSatisfy { subject in
            var data = AccessedData(
                record: row.record, type: document.type, subject: subject, dataMs: receivedMs)
            data.sensitivity = .all
            return try reader.authorize(.opening, FoundRecord(row: document, data: data))
        }
    }
}

/// The versions that were opened to write the messages for one change.
final class MessageSources: Sendable {
    private let rows = Mutex<Set<Transcript.Source>>([])

    var all: [Transcript.Source] { rows.withLock { Array($0) } }

    func add(_ row: VersionRow) {
        rows.withLock { _ = $0.insert(.init(record: row.record, version: row.version)) }
    }
}

extension RecordIndex {
    /// The member's Patients that have one of these numbers, of any authority, or as their id.
    func patients(numbered numbers: Set<String>) throws -> [FoundRecord] {
        guard !numbers.isEmpty else { return [] }
        let clause = IndexClause.any([
            .token(parameter: "identifier", anyOf: numbers.map { .anySystem(code: $0) }),
            .fhirId(anyOf: Array(numbers)),
        ])
        return try rows(
            IndexQuery(type: "Patient", clauses: [clause, CopyMark.absent], limit: .max), in: .whole
        )
    }
}
