package import CairnKit

/// What the round needs of a visit.
package struct WardStay: Sendable {
    let row: VersionRow
    /// No dose was due here before it.
    let startMs: Int64
    /// `nil` while it is open.
    let endMs: Int64?
    /// Whether she was admitted.
    let isInpatient: Bool
    /// Whether she was admitted or has a bed, so that staff give all her doses.
    let isOnWard: Bool
    private let author: Identifier

    /// SNOMED CT's "medication reconciliation".
    private static let reconciliation = "430193006"

    /// Of an Encounter.
    package init(_ stored: StoredVersion, _ records: Records) async throws {
        let json = try stored.parsed()
        let period = json.period("period")
        let isOpen = RecordReader.openVisitStates.contains(json["status"]?.string ?? "")
        let writtenMs = stored.row.lastUpdatedMs
        row = stored.row
        author = stored.sidecar.author
        startMs = period?.startMs ?? writtenMs
        endMs = isOpen ? nil : min(period?.endMs ?? writtenMs, writtenMs)
        let isAdmitted = json["class"]?["code"]?.string == "IMP"
        isInpatient = isAdmitted
        isOnWard = if isAdmitted { true } else { try await Self.hasBed(json, records) }
    }

    private static func hasBed(_ visit: JSONView, _ records: Records) async throws -> Bool {
        let present = visit.items("location").filter {
            $0["status"]?.string ?? "active" == "active" && $0["period"]?["end"] == nil
        }
        let ids = present.compactMap { $0.reference("location")?.id(ofType: "Location") }
        guard !ids.isEmpty else { return false }
        let places = try records.index.matching("Location", [.fhirId(anyOf: ids), CopyMark.absent])
        return try await records.open(places.map(\.row), for: .rule).contains {
            try $0.parsed()["physicalType"]?.hasCode(["bd"]) == true
        }
    }

    /// Whether she was admitted, and nobody has reviewed her home medicines since.
    package func awaitsReconciliation(_ index: RecordIndex) throws -> Bool {
        let stay = ReferenceMatch(type: row.type, id: row.fhirID)
        let clauses: [IndexClause] = [
            .reference(parameter: "encounter", anyOf: [stay]), .status(["completed"]),
            .token(parameter: "code", anyOf: [.anySystem(code: Self.reconciliation)]),
        ]
        return try isInpatient && index.matching("Procedure", clauses).isEmpty
    }

    /// Reads all her records. What it reads MUST NOT be shown without a decision of its own.
    func unrestrictedReader(_ access: AccessControl) throws -> RecordReader {
        var reader = try access.reader(checkingFor: author)
        reader = reader.beyondRestrictions ?? reader
        return reader.beyondObjections ?? reader
    }
}

extension RecordIndex {
    /// All matches, whoever may read them.
    func matching(_ type: String, _ clauses: [IndexClause]) throws -> [FoundRecord] {
        try rows(IndexQuery(type: type, clauses: clauses, limit: .max), in: .whole)
    }
}
