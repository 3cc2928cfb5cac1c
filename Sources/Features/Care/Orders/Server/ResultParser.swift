import CairnKit

/// Interprets stored results. It reads age and sex as the node, so that a flag does not depend on
/// who looks.
struct ResultParser {
    let catalogue: Catalogue
    private let records: Records
    private var rows: [String: VersionRow?] = [:]
    private var patients: [VersionRow: JSONView] = [:]

    init(_ access: AccessControl) {
        catalogue = access.testCatalogue
        records = access.records
    }

    mutating func row(ofPatient id: String?) throws -> VersionRow? {
        guard let id else { return nil }
        if let known = rows[id] { return known }
        let row = try records.index.current(type: "Patient", fhirID: id).flatMap {
            $0.deleted ? nil : $0
        }
        rows[id] = .some(row)
        return row
    }

    /// Without the Patient, the sender's flag and the limits for all ages still apply.
    mutating func open(patient row: VersionRow?) async {
        guard let row, patients[row] == nil else { return }
        do {
            patients[row] = try await records.open(row, for: .rule, isDecided: true).parsed()
        } catch {
            FailureLog.note("reading a result's patient", error)
        }
    }

    /// What `RangeSubject` takes from a Patient that was opened.
    func sexAndBirth(of row: VersionRow?) -> [String?] {
        let patient = row.flatMap { patients[$0] }
        return [patient?["gender"]?.string, patient?["birthDate"]?.string]
    }

    mutating func part(_ stored: StoredVersion) async throws -> ResultPart {
        let resource = try stored.parsed()
        let row = try row(ofPatient: resource.reference("subject")?.id(ofType: "Patient"))
        await open(patient: row)
        let subject = RangeSubject(row.flatMap { patients[$0] }, of: resource)
        let (flag, interpretation) = catalogue.assess(resource, subject)
        return ResultPart(
            stored: stored, resource: resource, flag: flag, interpretation: interpretation,
            subject: subject)
    }
}

extension AccessControl {
    func parts(_ versions: [StoredVersion]) async throws -> [ResultPart] {
        var parts = [ResultPart]()
        var parser = ResultParser(self)
        for stored in versions { parts.append(try await parser.part(stored)) }
        return parts
    }

    func part(_ stored: StoredVersion) async throws -> ResultPart {
        var parser = ResultParser(self)
        return try await parser.part(stored)
    }
}
