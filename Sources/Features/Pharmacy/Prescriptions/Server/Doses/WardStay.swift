package import CairnKit

/// What the round needs of a visit.
package struct WardStay: Sendable {
    let row: VersionRow
    /// No dose was due here before it.
    let startMs: Int64
    /// Its start as written.
    let start: String?
    /// `nil` while it is open.
    let endMs: Int64?
    /// Whether she was admitted.
    let isInpatient: Bool
    /// Whether she was admitted or has a bed, so that staff give all her doses.
    let isOnWard: Bool
    private let isEmergency: Bool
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
        start = period?.start
        startMs = period?.startMs ?? writtenMs
        endMs = isOpen ? nil : min(period?.endMs ?? writtenMs, writtenMs)
        let isAdmitted = json["class"]?["code"]?.string == "IMP"
        isInpatient = isAdmitted
        isEmergency = json["class"]?["code"]?.string == "EMER"
        // A visit that has ended has left its bed.
        let places = json.items("location").filter { !isOpen || $0.isPresentPlace }
        isOnWard = if isAdmitted { true } else { try await Self.hasBed(among: places, records) }
    }

    private static func hasBed(among held: [JSONView], _ records: Records) async throws -> Bool {
        let ids = held.compactMap { $0.reference("location")?.id(ofType: "Location") }
        guard !ids.isEmpty else { return false }
        let places = try records.index.matching("Location", [.fhirId(anyOf: ids), CopyMark.absent])
        return try await records.open(places.map(\.row), for: .rule).contains {
            try $0.parsed().isBed
        }
    }

    /// Whether staff are to give a single dose that was prescribed in it, although she has no bed.
    /// An outpatient takes it herself once it is dispensed, or once she has left.
    func givesSingleDose(of order: MedicationEntry) -> Bool {
        isEmergency || endMs == nil && order.dispenses.isEmpty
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

extension JSONView {
    /// Whether a Location is a bed.
    package var isBed: Bool { self["physicalType"]?.hasCode(["bd"]) == true }

    /// Whether the patient is now at this one of an Encounter's `location`s.
    package var isPresentPlace: Bool {
        self["status"]?.string ?? "active" == "active" && self["period"]?["end"] == nil
    }
}

extension RecordIndex {
    /// All matches, whoever may read them.
    func matching(_ type: String, _ clauses: [IndexClause]) throws -> [FoundRecord] {
        try rows(IndexQuery(type: type, clauses: clauses, limit: .max), in: .whole)
    }
}
