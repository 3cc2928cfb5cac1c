import CairnKit

/// The records that were moved from or to a patient, with the numbers that a move removes.
///
/// The sender knows nothing of a move. Without these, its correction of a moved result would be
/// filed under the wrong patient again, and the right one would keep the wrong value.
struct MovedCandidates {
    private var candidates: [ReconciledRecord] = []
    /// The identifiers before the move, by reference.
    private var former: [String: [JSONValue]] = [:]
    /// Those that are another patient's now.
    private var gone = Set<String>()

    init() {}

    init(of types: Set<String>, _ step: Reconciliation) async throws {
        guard !step.subjects.isEmpty else { return }
        let records = step.reader.records
        for (now, before) in try records.moves.all(ofSubjects: step.subjects)
        where types.contains(now.row.type) {
            let version = try ReconciledRecord(try await records.open(before, for: .rewrite))
            if now.data.subject.map(step.subjects.contains) != true {
                gone.insert(version.reference)
                candidates.append(version)
            } else if let record = try await step.record(now.row.reference) {
                former[record.reference, default: []] += version.content.identifiers
                candidates.append(record)
            }
        }
    }

    /// A record's content with the identifiers that it lost.
    func content(of record: ReconciledRecord) -> JSONValue {
        guard let former = former[record.reference] else { return record.content }
        var content = record.content
        var own = record.content.identifiers
        for identifier in former where !own.contains(identifier) { own.append(identifier) }
        content["identifier"] = .array(own)
        return content
    }

    /// Those of a type that had one of these identifier values.
    func all(of type: String, withAnyOf values: [String]) -> [ReconciledRecord] {
        candidates.filter { record in
            record.type == type
                && content(of: record).identifiers.contains {
                    values.contains($0["value"]?.string ?? "")
                }
        }
    }

    /// - Throws: `Unmappable` if one of these records is another patient's now.
    func requireHere(_ records: some Sequence<ReconciledRecord>) throws {
        guard let reference = records.map(\.reference).filter(gone.contains).min() else { return }
        throw Unmappable(
            "The message is about \(reference), which was moved and \(Unmappable.contested). "
                + "File it under that patient, or have the sender correct it.")
    }
}
