import AccessPolicy
import HL7v2Parser
import Intake
import LedgerCore
import RecordStore

/// The records that staff moved from or to a patient, with the numbers that a move removes.
///
/// The sender knows nothing of a move. Without these, its correction of a moved result would be
/// filed under the wrong patient again, and the right one would keep the wrong value.
struct MovedCandidates {
    private var candidates: [(row: VersionRow, resource: FHIRValue)] = []
    /// Those that are another patient's now.
    private var gone = Set<Identifier>()

    init(_ message: MappedMessage, _ subjects: [Identifier], _ reader: RecordReader) async throws {
        let (records, types) = (reader.records, Set(message.drafts.map(\.type)))
        for (now, before) in try records.moves(ofSubjects: subjects)
        where types.contains(now.row.type) {
            let former = try FHIRValue(try await records.open(before))
            guard now.data.subject.map(subjects.contains) == true else {
                gone.insert(now.row.record)
                candidates.append((now.row, former))
                continue
            }
            guard try reader.knows(now) else { continue }
            var resource = try FHIRValue(try await records.open(now.row))
            let own = resource["identifier"]?.items ?? []
            let lost = former["identifier"]?.items.filter { !own.contains($0) } ?? []
            resource["identifier"] = FHIRValue.list(own + lost).resolved()
            candidates.append((now.row, resource))
        }
    }

    /// Those of a type that had one of these identifier values.
    func all(of type: String, withAnyOf values: [String], onlyOpen: Bool)
        -> [(row: VersionRow, resource: FHIRValue)]
    {
        candidates.filter { row, resource in
            let numbers = resource["identifier"]?.items.compactMap { $0["value"]?.text } ?? []
            let isOpen = Reading.openStatuses.contains(resource["status"]?.text ?? "")
            return row.type == type && numbers.contains(where: values.contains)
                && (isOpen || !onlyOpen)
        }
    }

    /// - Throws: `Unmappable` if one of these records is another patient's now.
    func requireHere(_ rows: [VersionRow]) throws {
        guard let row = rows.filter({ gone.contains($0.record) }).min(by: { $0.type < $1.type })
        else { return }
        throw Unmappable(
            "The message is about \(row.reference), which was moved and \(Unmappable.contested). "
                + "File it under that patient, or have the sender correct it.")
    }
}
