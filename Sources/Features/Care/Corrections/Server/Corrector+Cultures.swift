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
        guard let name = next["valueCodeableConcept"]?.concept ?? next["valueString"]?.string else {
            return []
        }
        return try await children(of: stored.row).compactMap { child in
            let result = try child.parsed()
            guard let former = Reading(resource: result).parentResult, former != name else {
                return nil
            }
            let sources = result.items("derivedFrom").map {
                $0.setting(
                    $0["reference"]?.string == stored.row.reference ? ["display": name] : [:])
            }
            let notes = result.items("note").map {
                $0.setting(
                    $0["text"]?.string == "Parent result: \(former)"
                        ? ["text": "Parent result: \(name)"] : [:])
            }
            let changed = try result.setting(["derivedFrom": sources, "note": notes]).parsed()
            return (child.row, Correction.amended(changed, type: child.row.type, isAddition: false))
        }
    }
}
