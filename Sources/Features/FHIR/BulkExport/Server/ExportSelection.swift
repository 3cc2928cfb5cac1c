import CairnKit

/// The candidates for an export: all records, those of all patients, or what some patients'
/// combined records and compartments hold.
///
/// It pages through the whole index and leaves the access decision to its caller, so that no time
/// budget can shorten the result.
struct ExportSelection {
    private let request: ExportRequest
    private let records: Records
    /// The patients to whom the export is limited; `nil` for all.
    private var subjects: Set<Identifier>?
    /// The ids of the patients whose Patient may be exported. Records filed under other patients
    /// are added only for them, because their own objections do not cover such records.
    private var compartments = Set<String>()
    /// The people who have several Patients.
    private(set) var linked: [CombinedPatient] = []
    /// How many of the named Patients are absent or hidden.
    private(set) var unknown = 0

    private var index: RecordIndex { records.index }

    init(_ request: ExportRequest, _ reader: RecordReader) throws {
        self.request = request
        records = reader.records
        let caller = reader.request.caller
        // As in a search that names nobody, patients and guardians get their own records.
        let isPrivate = caller.roles.allSatisfy { $0 == .patient || $0 == .guardian }
        guard request.patients != nil || isPrivate else { return }
        let own = request.patients == nil ? reader.request.own : []
        let ids = try own.flatMap { try index.records(ofSubject: $0, type: "Patient") }
            .map(\.fhirID)
        subjects = own
        let unscoped = try reader.access.unscopedReader(reader.request)
        for id in request.patients ?? Set(ids) {
            let found = try index.found(type: "Patient", fhirID: id)
            if try found.map(reader.knows) != true { unknown += 1 }
            guard let found else { continue }
            let person = try reader.combined(found.row.record)
            subjects?.formUnion(person.subjects)
            if person.ids.count > 1 { linked.append(person) }
            let patients = try unscoped.combined(found.row.record).patients
            compartments.formUnion(
                try patients.filter {
                    try person.ids.contains($0.row.fhirID) && unscoped.mayExport($0)
                }
                .map(\.row.fhirID))
        }
    }

    /// Whether a record is selected by its type or by the patient under whom it is filed.
    func covers(_ found: FoundRecord) -> Bool {
        isWhole(found.row.type)
            || found.data.subject.map { subjects?.contains($0) ?? true } ?? false
    }

    private func isWhole(_ type: String) -> Bool {
        request.isWhole(type) || !request.isAboutPatients && subjects == nil
    }

    /// Visits the selected records of a type, each once.
    func forEachPage(
        of type: String, sinceMs: Int64?, _ visit: ([FoundRecord]) async throws -> Void
    ) async throws {
        guard let subjects, !isWhole(type) else {
            return try await pages(type, [], sinceMs) { try await visit($0.filter(covers)) }
        }
        for some in subjects.sorted().pages(of: ExportLimits.querySubjectsMax) {
            try await pages(type, [.subject(anyOf: some)], sinceMs, visit)
        }
        var seen = Set<Identifier>()
        for ids in compartments.sorted().pages(of: ExportLimits.querySubjectsMax) {
            for clause in compartment(type, of: ids) {
                try await pages(type, [clause], sinceMs) { page in
                    try await visit(
                        page.filter { !covers($0) && seen.insert($0.row.record).inserted })
                }
            }
        }
    }

    /// The Provenances of readable selected records that are filed under nobody or somebody else.
    func otherProvenances(_ reader: RecordReader) async throws -> [FoundRecord] {
        guard !isWhole("Provenance") else { return [] }
        guard subjects != nil else {
            return try supporting("Provenance").filter { found in
                try records.index.references("target", of: found.row.record)
                    .compactMap { try index.found(type: $0.type, fhirID: $0.id) }
                    .contains {
                        try $0.data.subject != nil && reader.mayRead($0) && reader.mayExport($0)
                    }
            }
        }
        var all: [Identifier: FoundRecord] = [:]
        for type in FHIRDefinitions.shared.resourceTypes where !isWhole(type) {
            try await forEachPage(of: type, sinceMs: nil) { page in
                let targets = try page.filter { try reader.mayRead($0) && reader.mayExport($0) }
                for found in try records.moves.provenances(targeting: targets, in: .whole)
                where !covers(found) {
                    all[found.row.record] = found
                }
            }
        }
        return all.values.sorted { $0.row.record < $1.row.record }
    }

    /// The records of a type that are exported only if a selected record refers to them.
    func supporting(_ type: String) throws -> [FoundRecord] {
        guard !isWhole(type) else { return [] }
        return try index.ask { try $0.records(aboutNobody: type, limit: .max) }.map(index.found)
            .filter(\.isSupporting)
    }

    /// Whether an earlier export may have had a record that is deleted now.
    func covered(deleted found: FoundRecord) async throws -> Bool {
        if covers(found) || found.isSupporting && request.isAboutPatients { return true }
        guard !compartments.isEmpty,
            let last = try index.history(record: found.row.record).first(where: { !$0.deleted }),
            last.type != "Binary",
            let stored = try await records.open([last], for: .rule, isDecided: true).first
        else { return false }
        return IndexClause.any(compartment(last.type, of: Array(compartments)))
            .holds(for: SearchIndexer.entries(of: try stored.parsed()))
    }

    /// One clause for each way in which a type is in the Patient compartment.
    private func compartment(_ type: String, of ids: [String]) -> [IndexClause] {
        let patients = ids.map { ReferenceMatch(type: "Patient", id: $0) }
        return (SearchTables.shared.compartments["Patient"]?[type] ?? [])
            .flatMap { SearchParameters.standard.parameter($0, of: type)?.entryNames ?? [] }
            .map { .reference(parameter: $0, anyOf: patients) }
    }

    private func pages(
        _ type: String, _ clauses: [IndexClause], _ sinceMs: Int64?,
        _ visit: ([FoundRecord]) async throws -> Void
    ) async throws {
        var query = IndexQuery(type: type, clauses: clauses, limit: ExportLimits.pageRows)
        if let ms = sinceMs {
            query.clauses.append(.lastUpdated(anyOf: [DateMatch(.greater, lowMs: ms, highMs: ms)]))
        }
        repeat {
            try Task.checkCancellation()
            let page = try index.ask { try $0.find(query) }
            query.cursor = page.next
            try await visit(page.rows.map(index.found))
        } while query.cursor != nil
    }
}

extension Array {
    func pages(of size: Int) -> [[Element]] {
        stride(from: 0, to: count, by: size).map { Array(self[$0...].prefix(size)) }
    }
}
