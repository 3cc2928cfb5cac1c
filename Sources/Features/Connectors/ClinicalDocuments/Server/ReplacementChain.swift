import CairnKit

/// Follows the `relatesTo` links between documents, to undo what a misfiled one superseded.
struct ReplacementChain {
    let records: Records
    private var index: RecordIndex { records.index }

    init(_ records: Records) { self.records = records }

    /// `Type/id` of a patient's documents that are superseded only because of a misfiled one.
    ///
    /// - Parameter last: its last version before it was moved or retracted.
    func superseded(byMisfiled last: VersionRow, of subject: Identifier) async throws -> [String] {
        let leftMs = (try index.version(record: last.record, last.version + 1) ?? last)
            .lastUpdatedMs
        var misfiled = [last]
        var seen = Set([last.record])
        var parents = [VersionRow]()
        while let row = misfiled.popLast() {
            guard try await documents(["replaces"], row, of: subject).isEmpty else { continue }
            for id in try await records.open(row, for: .rewrite).parsed().targets(["replaces"]) {
                guard let parent = try index.found(type: row.type, fhirID: id), !parent.row.deleted,
                    parent.data.share == nil, seen.insert(parent.row.record).inserted
                else { continue }
                if let former = try records.moves.formerPatients(of: parent)[subject] {
                    misfiled.append(former)
                } else if try await records.open(parent.row, for: .rewrite).parsed().isRetracted {
                    misfiled.append(parent.row)
                } else if try await documents(["replaces"], parent.row, of: subject).isEmpty {
                    parents.append(parent.row)
                }
            }
        }
        var all = parents
        for parent in parents {
            for row in try await documents(["appends", "transforms"], parent, of: subject)
            where try await documents(["replaces"], row, of: subject).isEmpty {
                all.append(row)
            }
        }
        // Every node start completes all moves again, which must not undo later decisions.
        return all.filter { $0.lastUpdatedMs <= leftMs }.map(\.reference)
    }

    /// The patient's valid documents that have one of these relationships to a document.
    private func documents(_ codes: Set<String?>, _ target: VersionRow, of subject: Identifier)
        async throws -> [VersionRow]
    {
        let match = ReferenceMatch(type: target.type, id: target.fhirID)
        let query = IndexQuery(
            type: target.type, clauses: [.reference(parameter: "relatesto", anyOf: [match])],
            limit: .max)
        var rows: [VersionRow] = []
        for found in try index.rows(query, in: .whole)
        where try found.data.share == nil && records.moves.formerPatients(of: found)[subject] == nil
        {
            let json = try await records.open(found.row, for: .rewrite).parsed()
            if !json.isRetracted, json.targets(codes).contains(target.fhirID) {
                rows.append(found.row)
            }
        }
        return rows
    }
}

extension JSONView {
    /// Of a DocumentReference.
    var isRetracted: Bool { self["status"]?.string == "entered-in-error" }

    fileprivate func targets(_ codes: Set<String?>) -> [String] {
        items("relatesTo").filter { codes.contains($0["code"]?.string) }
            .compactMap { $0.reference("target")?.id(ofType: "DocumentReference") }
    }
}
