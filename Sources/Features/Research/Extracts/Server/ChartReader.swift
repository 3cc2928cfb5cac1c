import CairnKit
import Studies

/// Opens the records that a study may use, and de-identifies them.
struct ChartReader {
    /// One patient's records.
    struct Chart {
        let deidentifier: Deidentifier
        /// Sorted by pseudonym, since any other order could tell something.
        let rows: [(pseudonym: String, row: VersionRow)]
    }

    let records: Records
    let participants: Participants
    let key: PseudonymKey
    let nowMs: Int64

    /// `nil` for a patient who does not take part any more.
    func chart(of subject: Identifier, types: [String]) async throws -> Chart? {
        let duplicates = try records.index.merged(with: subject)
        let rows = try ([subject] + duplicates).flatMap(records.index.found(ofSubject:)).filter {
            !$0.row.deleted && participants.subject(of: $0.data) == subject
                && Deidentifier.types.contains($0.row.type)
        }.map(\.row)
        guard let row = rows.first(where: { $0.type == "Patient" }),
            let patient = try await open(row), patient["modifierExtension"] == nil
        else { return nil }
        let wanted = rows.filter { types.contains($0.type) }
        var deidentifier = Deidentifier(
            patient: patient, records: Set(rows.map(\.reference)), key: key, nowMs: nowMs)
        for duplicate in try records.index.merged(with: row) {
            deidentifier.survivors[duplicate.row.reference] = row.fhirID
        }
        return Chart(
            deidentifier: deidentifier,
            rows: wanted.map { (key.pseudonym(type: $0.type, id: $0.fhirID), $0) }
                .sorted { $0.pseudonym < $1.pseudonym })
    }

    func resource(_ row: VersionRow, _ deidentifier: Deidentifier) async throws -> JSONObject? {
        guard let json = try await open(row), json.counts else { return nil }
        return deidentifier.resource(json, medication: try await medication(of: json))
    }

    /// `nil` if it was erased meanwhile, or is sealed for others than this node.
    private func open(_ row: VersionRow) async throws -> JSONView? {
        guard let stored = try await records.open([row], for: .delivery).first,
            stored.sidecar.form == .fhirJSON
        else { return nil }
        let json = try stored.parsed()
        guard row.type == "Patient", Death(of: json) == nil else { return json }
        return try await death(ofDuplicatesOf: row)?.recorded(in: json) ?? json
    }

    private func death(ofDuplicatesOf patient: VersionRow) async throws -> Death? {
        let duplicates = try records.index.merged(with: patient)
            .filter { participants.survivor(of: $0.data) != nil }
        return try await records.open(duplicates.map(\.row), for: .delivery)
            .compactMap { Death(of: try $0.parsed()) }.first
    }

    private func medication(of json: JSONView) async throws -> JSONView? {
        guard let reference = json.reference("medicationReference") else { return nil }
        switch reference.target {
        case .contained:
            return json.contained(reference).flatMap { $0.resourceType == "Medication" ? $0 : nil }
        case .relative("Medication", let id, _):
            guard let found = try records.index.found(type: "Medication", fhirID: id),
                !found.row.deleted, found.data.share == nil,
                found.data.sensitivity.isPermitted(by: participants.study.classes)
            else { return nil }
            return try await open(found.row)
        default: return nil
        }
    }
}
