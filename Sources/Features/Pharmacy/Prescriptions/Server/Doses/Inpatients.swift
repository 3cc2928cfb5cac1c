import CairnKit

/// Keeps the chart of each open stay, and of each other open visit that occupies a bed.
struct Inpatients: WorklistRule {
    static let name = "inpatients"
    private static let open: [IndexClause] = [
        .status(RecordReader.openVisitStates), CopyMark.absent,
    ]
    /// A change to a patient's other records, such as a monitor's reading, only makes her chart
    /// stale.
    private static let types: Set = [
        "AllergyIntolerance", "Condition", "DetectedIssue", "Encounter", "MedicationAdministration",
        "MedicationDispense", "MedicationRequest", "MedicationStatement", "Patient",
    ]

    let access: AccessControl

    private var index: RecordIndex { access.records.index }

    /// The clinic's, whichever page has a stay judged.
    var zone: Local.Zone? {
        let request = HTTPRequest(method: .get, scheme: nil, authority: nil, path: nil)
        return access.services.all((any SiteProfile).self).first?.zone(for: request)
    }

    func candidates() -> [IndexQuery] { [IndexQuery(type: "Encounter", clauses: Self.open)] }

    func follows(_ change: FoundRecord) -> Bool {
        Self.types.contains(change.row.type) || change.row.type == "Medication"
            || change.data.entries == nil && !change.row.isPrivate
    }

    func affected(by change: FoundRecord) throws -> [Identifier] {
        var clauses = Self.open
        switch change.row.type {
        case "Encounter": return [change.row.record]
        case "Medication" where change.row.version > 1: break
        default:
            let named = try [change.data.subject] + stopped(by: change) + takers(of: change.row)
            let subjects = try Set(named.compactMap(\.self))
                .flatMap(access.subjects(ofPersonWith:))
            guard !subjects.isEmpty else { return [] }
            clauses.append(.subject(anyOf: subjects))
        }
        return try index.matching("Encounter", clauses).map(\.row.record)
    }

    /// The patients whose medicines name a Medication, which may arrive after them.
    private func takers(of row: VersionRow) throws -> [Identifier?] {
        guard row.type == "Medication" else { return [] }
        let named = ReferenceMatch(type: row.type, id: row.fhirID)
        let clauses = [IndexClause.reference(parameter: "medication", anyOf: [named])]
        return try (MedicationList.types + ["MedicationDispense"]).flatMap {
            try index.matching($0, clauses)
        }.map(\.data.subject)
    }

    /// The patients of the medicines that another member's statement reports as stopped.
    private func stopped(by change: FoundRecord) throws -> [Identifier?] {
        guard change.row.type == "MedicationStatement" else { return [] }
        return try index.ask { try $0.entries(change.row.record) }.map { entry in
            guard case .token(StopReport.system?, let code) = entry.value else { return nil }
            return try Identifier(hex: code).flatMap(index.subject(of:))
        }
    }

    func item(for found: FoundRecord, wasListed: Bool) async throws -> InpatientChart? {
        let sequence = access.records.committer.indexer.changes.sequence
        guard let (stay, _, patient) = try await self.stay(found, in: RecordReader.openVisitStates),
            stay.isOnWard
        else { return nil }
        return try await Local.$zone.withValue(zone) {
            try await InpatientChart(of: patient.record, during: stay, sequence: sequence, access)
        }
    }

    /// `nil` unless the record is this member's Encounter, with one of these statuses.
    func stay(_ found: FoundRecord, in states: [String]) async throws
        -> (stay: WardStay, json: JSONView, patient: VersionRow)?
    {
        let clauses: [IndexClause] = [.status(states), CopyMark.absent]
        guard found.row.type == "Encounter",
            try index.ask({ try $0.holds(clauses, for: found.row.record) })
        else { return nil }
        let stored = try await access.records.open(found.row, for: .rule)
        let stay = try await WardStay(stored, access.records)
        let json = try stored.parsed()
        guard let id = json.reference("subject")?.id(ofType: "Patient"),
            let patient = try index.current(type: "Patient", fhirID: id), !patient.deleted
        else { return nil }
        return (stay, json, patient)
    }

    func isStale(_ item: InpatientChart, of found: FoundRecord) throws -> Bool {
        try item.isStale(access)
    }
}
