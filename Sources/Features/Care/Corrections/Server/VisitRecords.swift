import CairnKit

/// What was recorded during a visit, and so is moved or marked as entered in error with it.
struct VisitRecords {
    /// The records that share the visit's correction.
    private(set) var going: [StoredVersion] = []
    /// A sentence for each of the others: what it is, why it stays, and what to do.
    private(set) var left: [String] = []
    /// The appointments that the visit has used up.
    private(set) var appointments: [StoredVersion] = []

    /// With their results and earlier corrections, these must fit into one transaction.
    private static let recordsMax = 200
    /// The system of the identifier by which an Invoice names its visit.
    private static let invoicedVisit = "urn:cairn:invoiced-visit"
    private static let isValid = IndexClause.token(
        parameter: "status",
        anyOf: ["cancelled", RecordStatus.enteredInError].map(TokenMatch.anySystem),
        negated: true)

    private let visit: StoredVersion
    private let reader: RecordReader
    private var index: RecordIndex { reader.records.index }

    /// - Throws: `NodeError.forbidden` if the caller would leave behind what a colleague could
    ///   correct: afterwards nothing would tie it to the visit.
    init(of visit: StoredVersion, _ reader: RecordReader) async throws {
        self.visit = visit
        self.reader = reader
        let all = try await recorded()
        if all.count > Self.recordsMax {
            left = ["The visit has over \(Self.recordsMax) records. Correct them one by one."]
        } else {
            for found in all { try await add(found, among: all.map(\.row)) }
        }
        let key = TokenMatch.exact(system: Self.invoicedVisit, code: visit.row.fhirID)
        if try !find("Invoice", .token(parameter: "identifier", anyOf: [key]), Self.isValid).isEmpty
        {
            left.append("The invoice stays with this patient. Settle it at the cash desk.")
        }
        for reference in try visit.parsed().references("appointment") {
            guard let id = reference.id(ofType: "Appointment"),
                let found = try index.found(type: "Appointment", fhirID: id), !found.row.deleted,
                found.data.subject == visit.sidecar.patient,
                try await reader.records.open(found.row, for: .rewrite).parsed()["status"]?.string
                    == "fulfilled"
            else { continue }
            if try reader.corrections.readable(found.row.record) != nil,
                try reader.corrections.mayCorrect(found.row)
            {
                appointments.append(try await reader.read(type: "Appointment", id: id))
            } else {
                left.append("The appointment still counts as kept, because you may not change it.")
            }
        }
    }

    /// This member's records of the visit and the results of its orders, whoever may read them.
    private func recorded() async throws -> [FoundRecord] {
        var all = try index.lineage.recorded(in: [visit.row.record]).filter {
            $0.data.subject == visit.sidecar.patient && !$0.row.deleted
        }
        let orders = all.map(\.row).filter { $0.type == "ServiceRequest" }
        all += try orders.flatMap(results(of:)).filter { $0.data.share == nil }
        // R4 cannot search these by their visit or order.
        let names = Set(([visit.row] + orders).map(\.reference))
        for type in ["AllergyIntolerance", "Immunization", "Specimen"] {
            for found in try find(type, CopyMark.absent) {
                let resource = try await reader.records.open(found.row, for: .rewrite).parsed()
                let links = resource.references("encounter") + resource.references("request")
                if links.contains(where: { names.contains($0.literal ?? "") }) { all.append(found) }
            }
        }
        var seen: Set = [visit.row.record]
        return all.filter { seen.insert($0.row.record).inserted }
            .sorted { ($0.row.type, $0.row.lastUpdatedMs) < ($1.row.type, $1.row.lastUpdatedMs) }
    }

    private mutating func add(_ found: FoundRecord, among all: [VersionRow]) async throws {
        let row = found.row
        let isKnown = try reader.corrections.readable(row.record) != nil
        if let obstacle = try obstacle(to: row, among: all) {
            var title = "A record that you may not read"
            if isKnown {
                let stored = try await reader.read(type: row.type, id: row.fhirID)
                title = Reading(resource: try stored.parsed()).title
            }
            left.append("\(title) stays with this patient." + (isKnown ? " " + obstacle : ""))
        } else if isKnown, try reader.corrections.mayCorrect(row) {
            going.append(try await reader.read(type: row.type, id: row.fhirID))
        } else if try await !reader.records.open(row, for: .rule).parsed().isEnteredInError {
            throw NodeError(
                .forbidden, "this visit has records that you may not correct",
                hint: "ask the doctor who saw the patient to correct it")
        }
    }

    /// Why nobody can correct a record together with the visit.
    private func obstacle(to row: VersionRow, among all: [VersionRow]) throws -> String? {
        switch row.type {
        case "MedicationRequest":
            let dispenses = try find(
                "MedicationDispense", naming(row, "prescription"), Self.isValid)
            let doses = try find("MedicationAdministration", naming(row, "request"), Self.isValid)
            if !dispenses.isEmpty {
                return "It was dispensed. Tell the pharmacy, and stop it on the medication list."
            }
            return doses.allSatisfy { all.contains($0.row) }
                ? nil : "It has doses outside this visit. Stop it on the medication list."
        case "ServiceRequest":
            return try results(of: row).allSatisfy { $0.data.share == nil }
                ? nil : "Another member keeps its results. Ask its staff to correct them."
        case "MedicationDispense": return "Ask the pharmacy to correct it."
        default:
            return Correction.all(for: row.type).contains(.move)
                ? nil : "A record of this kind cannot be corrected here."
        }
    }

    private func results(of order: VersionRow) throws -> [FoundRecord] {
        try ["DiagnosticReport", "Observation"].flatMap { try find($0, naming(order, "based-on")) }
    }

    private func naming(_ row: VersionRow, _ parameter: String) -> IndexClause {
        .reference(parameter: parameter, anyOf: [ReferenceMatch(type: row.type, id: row.fhirID)])
    }

    /// The patient's records, including copies and those that the caller may not read.
    private func find(_ type: String, _ clauses: IndexClause...) throws -> [FoundRecord] {
        let own = IndexClause.subject(anyOf: visit.sidecar.patient.map { [$0] } ?? [])
        return try index.rows(
            IndexQuery(type: type, clauses: clauses + [own], limit: .max), in: .whole)
    }
}
