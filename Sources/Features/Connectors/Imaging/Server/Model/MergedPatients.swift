import CairnKit
import ImagingParser

/// Lets studies follow a merge or a changed number. Both can be undone, so they are applied when
/// searching and retrieving, and the stored files stay as they came.
struct MergedPatients {
    let reader: RecordReader

    /// Merged Patients that one search follows. Only a short wildcard matches as many.
    private static let patientsMax = 250

    private var records: Records { reader.records }

    /// The subjects of the merged or renumbered Patients that a query may mean.
    func subjects(for query: AttributeQuery) throws -> [Identifier] {
        let keys = query.matches.filter { Attributes.ofPatient.contains($0.tag) }
        guard !keys.isEmpty else { return [] }
        let clauses = keys.compactMap { key -> IndexClause? in
            let start = StudyIndex.literalStart(of: key.alternatives[0], key.type)
            if key.tag == .patientID, key.isExact {
                return .token(
                    parameter: "identifier", anyOf: [.anySystem(code: key.alternatives[0])])
            }
            guard !start.isEmpty else { return nil }
            if key.tag == .patientID {
                return .token(parameter: "identifier", anyOf: [.prefix(start)])
            }
            guard key.tag == .patientName, !query.isFuzzy else { return nil }
            return .string(parameter: "name", anyOf: [.prefix(start)])
        }
        let isByNumber = keys.contains { $0.tag == .patientID && $0.isExact }
        let patients = IndexQuery(
            type: "Patient",
            clauses: clauses + (isByNumber ? [] : [.missing(parameter: "link", false)]),
            sort: .lastUpdatedDescending, limit: Self.patientsMax)
        let found = try records.index.rows(patients, in: reader.scope)
        return Set(try found.flatMap { try reader.combined($0.row.record).subjects }).sorted()
    }

    /// A study's attributes under each record number of its patient, the survivor's first.
    func identities(_ own: Attributes, of study: FoundRecord) async throws -> [Attributes] {
        let patients = try await patients(of: study)
        guard !patients.isEmpty else { return [own] }
        let sent = patients.flatMap { $0.items("identifier") }
            .first { $0["value"]?.string == own[.patientID] }
        let isOld = sent.map(Self.isOld)
        let isTaken = try isOld != false && isAnothers(own[.patientID], sent, than: patients)
        guard patients.count > 1 || isOld == true || isTaken else { return [own] }
        let system = sent?["system"]?.string
        var identities: [Attributes] = []
        for patient in patients {
            let all = patient.items("identifier").filter { $0["value"] != nil }
            let alike = all.filter { $0["system"]?.string == system }
            let others = all.filter { $0["system"]?.string != system && Self.isRecordNumber($0) }
            for number in (alike + others).sorted(by: { !Self.isOld($0) && Self.isOld($1) }) {
                var values = Attributes.values(of: patient, number: number)
                let isAlike = number["system"]?.string == system
                values[.issuerOfPatientID] =
                    isAlike ? own[.issuerOfPatientID] : Self.issuer(of: number)
                if isAlike, values[.patientID] == own[.patientID] { identities.append(own) }
                identities.append(own.naming(values))
            }
        }
        let current = identities.filter { $0[.patientID] != own[.patientID] }
        return isTaken && !current.isEmpty ? current : identities + [own]
    }

    private static func isOld(_ number: JSONView) -> Bool { number["use"]?.string == "old" }

    /// Whether another Patient has a number, in the system of `sent` if that is known.
    private func isAnothers(_ value: String?, _ sent: JSONView?, than patients: [JSONView]) throws
        -> Bool
    {
        guard let value else { return false }
        let number: TokenMatch =
            sent?["system"]?.string.map { .exact(system: $0, code: value) }
            ?? .anySystem(code: value)
        let clauses: [IndexClause] = [
            .token(parameter: "identifier", anyOf: [number]), CopyMark.absent,
        ]
        let query = IndexQuery(type: "Patient", clauses: clauses, limit: patients.count + 1)
        let ids = patients.map { $0["id"]?.string }
        return try records.index.rows(query, in: reader.scope).contains {
            !ids.contains($0.row.fhirID)
        }
    }

    /// What a study's files must say of their patient; `nil` if they name the survivor already.
    func survivor(of study: Study) async throws -> [DICOMTag: String]? {
        guard let found = try records.index.found(record: study.row.record),
            let first = try await identities(study.attributes, of: found).first,
            Attributes.ofPatient.contains(where: { first[$0] != study.attributes[$0] })
        else { return nil }
        return (Attributes.ofPatient + [.sex]).reduce(into: [:]) { $0[$1] = first[$1] }
    }

    /// The readable Patients that the study's custodian has merged with its patient; none if
    /// that one has only ever had one number.
    private func patients(of study: FoundRecord) async throws -> [JSONView] {
        guard let subject = study.data.subject,
            let own = try records.index.records(ofSubject: subject, type: "Patient").first,
            try own.version > 1
                || records.index.ask({ try $0.entries(own.record) })
                    .count(where: { ["identifier", "link"].contains($0.parameter) }) > 1
        else { return [] }
        var patients: [JSONView] = []
        for found in try reader.combined(own.record).patients
        where reader.access.custodian(of: found) == reader.access.custodian(of: study) {
            let patient = try await records.open(found.row, isDecided: true).parsed()
            patients.append(patient)
        }
        return patients
    }

    /// A social security or insurance number may equal somebody else's record number.
    private static func isRecordNumber(_ identifier: JSONView) -> Bool {
        let system = identifier["system"]?.string ?? ""
        return [nil, "MR", "PI", "PT"].contains(identifier.codings("type").first?.code)
            && system != Records.personSystem && !system.hasPrefix("http://hl7.org/fhir/sid/")
    }

    private static func issuer(of identifier: JSONView) -> String? {
        identifier["assigner"]?["display"]?.string
            ?? identifier["system"]?.string.map {
                String($0.trimmingPrefix(IncomingInstance.authorityPrefix))
            }
    }
}

extension Attributes {
    /// A FHIR Patient in DICOM's terms.
    ///
    /// - Parameter number: the identifier to use, if not the first.
    static func values(of patient: JSONView, number: JSONView? = nil) -> [DICOMTag: String] {
        let name = patient.names.first
        let parts = [name?.family ?? name?.text ?? ""] + (name?.given.prefix(2) ?? [])
        let number =
            number
            ?? patient.items("identifier").first {
                $0["value"] != nil && $0["system"]?.string != Records.personSystem
            }
        let birth = patient["birthDate"]?.string?.filter(\.isNumber)
        let values: [DICOMTag: String?] = [
            .patientName: parts.joined(separator: "^"),
            .patientID: (number?["value"] ?? patient["id"])?.string,
            .issuerOfPatientID: number?["system"]?.string,
            .birthDate: birth?.count == 8 ? birth : nil,
            .sex: ["male": "M", "female": "F", "other": "O"][patient["gender"]?.string ?? ""],
        ]
        // A backslash separates values, and none may be longer.
        return values.compactMapValues { $0.map { String($0.filter { $0 != "\\" }.prefix(64)) } }
    }

    /// With these values for the patient's attributes.
    func naming(_ patient: [DICOMTag: String]) -> Attributes {
        var next = self
        next.set(.patientName, .pn, [JSONObject(["Alphabetic": patient[.patientName]])])
        let others: [(DICOMTag, ValueRepresentation)] = [
            (.patientID, .lo), (.issuerOfPatientID, .lo), (.birthDate, .da), (.sex, .cs),
        ]
        for (tag, type) in others { next.set(tag, type, patient[tag].map { [$0] } ?? []) }
        return next
    }
}
