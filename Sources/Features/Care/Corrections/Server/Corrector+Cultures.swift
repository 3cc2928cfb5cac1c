import CairnKit

/// Susceptibilities follow the corrections of their organism.
extension Corrector {
    /// The patient's records of a type that name a record.
    func naming(_ row: VersionRow, _ type: String, _ parameter: String) async throws
        -> [StoredVersion]
    {
        let clauses: [IndexClause] = [
            .reference(
                parameter: parameter, anyOf: [ReferenceMatch(type: row.type, id: row.fhirID)]),
            CopyMark.absent,
            .subject(anyOf: stored.sidecar.patient.map { [$0] } ?? []),
        ]
        return try await reader.opened(all: reader.find(type, clauses, limit: .max))
    }

    /// The results that repeat the name of this parent result.
    func children(of row: VersionRow) async throws -> [StoredVersion] {
        guard row.type == "Observation" else { return [] }
        return try await naming(row, row.type, "derived-from").filter {
            Reading(resource: try $0.parsed()).parentResult != nil
        }
    }

    /// The next versions of the amended record's children.
    func renamed(after next: JSONView) async throws -> [(row: VersionRow, resource: JSONObject)] {
        try await children(of: stored.row).compactMap { child in
            guard
                let changed = try child.parsed().renamingParent(next, at: stored.row.reference)?
                    .parsed()
            else { return nil }
            return (child.row, Correction.amended(changed, type: child.row.type, isAddition: false))
        }
    }
}
