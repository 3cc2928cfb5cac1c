import FHIR
package import SearchIndex

/// An internal index entry on a duplicate Patient that has a `replaced-by` link.
package enum ReplacedMark {
    private static let parameter = "cairn-replaced"
    /// Holds the FHIR id of the Patient that replaces it.
    static let survivor = "cairn-replaced-by"
    static let type = "Patient"

    static func entries(of resource: JSONView) -> [SearchEntry] {
        guard resource.resourceType == type, resource.isReplaced else { return [] }
        return [SearchEntry(parameter, .token(system: nil, code: type))]
            + Set(resource.survivorLinks.compactMap(\.patientID)).sorted().map {
                SearchEntry(survivor, .token(system: nil, code: $0))
            }
    }

    /// A copy names no survivor, since only its custodian's rules follow that merge.
    static func entries(ofCopy resource: JSONView) -> [SearchEntry] {
        entries(of: resource).filter { $0.parameter == parameter }
    }

    package static func isIn(_ entries: [SearchEntry]) -> Bool {
        entries.contains { $0.parameter == parameter }
    }

    /// Matches records that are not replaced.
    package static var absent: IndexClause { .missing(parameter: parameter, true) }
}

extension RecordIndex {
    /// Whether a record is a Patient replaced by another.
    func isReplaced(_ row: VersionRow) throws -> Bool {
        guard row.type == ReplacedMark.type else { return false }
        return ReplacedMark.isIn(try ask { try $0.entries(row.record) })
    }

    /// Whether one of this member's Patients has an identifier with this value, and is not
    /// replaced.
    package func isInUse(identifier value: String) throws -> Bool {
        let named = IndexClause.token(parameter: "identifier", anyOf: [.anySystem(code: value)])
        let query = IndexQuery(
            type: "Patient", clauses: [named, CopyMark.absent, ReplacedMark.absent], limit: 1)
        return try !rows(query, in: .whole).isEmpty
    }
}
