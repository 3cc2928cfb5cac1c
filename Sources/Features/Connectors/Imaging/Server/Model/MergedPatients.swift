package import CairnKit
import ImagingParser

/// Lets studies follow a merge, a changed number or a corrected name. All can be undone, so they
/// are applied when searching and retrieving, and the stored files stay as they came.
struct MergedPatients {
    let reader: RecordReader

    /// Patients that one search lists. The index follows references to more.
    private static let patientsMax = 250

    private var records: Records { reader.records }

    /// The studies of the Patients that a query may mean; `nil` if it rules out none, or all.
    func studies(for query: AttributeQuery) throws -> IndexClause? {
        let clauses = query.matches.compactMap { key -> IndexClause? in
            let starts = key.alternatives.map { StudyIndex.literalStart(of: $0, key.type) }
            guard !starts.isEmpty, !starts.contains("") else { return nil }
            switch key.tag {
            case .patientID:
                return .token(
                    parameter: "identifier",
                    anyOf: starts.map { key.isExact ? .anySystem(code: $0) : .prefix($0) })
            case .patientName where !query.isFuzzy:
                return .string(parameter: "name", anyOf: starts.map { .prefix($0) })
            case .birthDate:
                let days = starts.compactMap {
                    FHIRTime.range(IncomingInstance.date($0) ?? String($0.prefix(4)))
                }
                guard days.count == starts.count else {
                    return .missing(parameter: "birthdate", false)
                }
                return .date(
                    parameter: "birthdate",
                    anyOf: days.map {
                        DateMatch(.approximately, lowMs: $0.lowMs, highMs: $0.highMs)
                    })
            default: return nil
            }
        }
        guard !clauses.isEmpty else { return nil }
        let found = try reader.find("Patient", clauses, limit: Self.patientsMax)
        guard found.count < Self.patientsMax else {
            return .chain(
                IndexLink(parameter: "subject", type: "Patient"),
                .any([.allOf(clauses), .missing(parameter: "link", false)]))
        }
        let subjects = Set(try found.flatMap { try reader.combined($0.row.record).subjects })
        return subjects.isEmpty ? nil : .subject(anyOf: subjects.sorted())
    }

    /// A study's attributes under each record number of its patient, the survivor's first.
    func identities(_ own: Attributes, of study: FoundRecord) async throws -> [Attributes] {
        let (patients, hasChanged) = try await patients(of: study)
        guard let survivor = patients.first else { return [own] }
        let (updated, isCorrected) = own.updated(from: survivor)
        // A name that only a scanner spells differently is no reason to rewrite files.
        let named = isCorrected && hasChanged ? [updated, own] : [own, updated]
        let sent = patients.flatMap { $0.items("identifier") }
            .first { $0["value"]?.string == own[.patientID] }
        let isOld = sent.map(Self.isOld)
        let isTaken =
            try isOld != false && (hasChanged || survivor.identifiers.count > 1)
            && isAnothers(own[.patientID], sent, than: patients)
        let isRenumbered =
            patients.count > 1 || isOld == true || isTaken
            || sent == nil && isCorrected && hasChanged
        guard isRenumbered || sent == nil else { return named }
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
                if isAlike, values[.patientID] == own[.patientID] { identities += named }
                identities.append(own.naming(values))
            }
        }
        guard isRenumbered else { return named + identities }
        let current = identities.filter { $0[.patientID] != own[.patientID] }
        return isTaken && !current.isEmpty ? current : identities + named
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
            (Attributes.ofPatient + [.sex]).contains(where: { first[$0] != study.attributes[$0] })
        else { return nil }
        return (Attributes.ofPatient + [.sex]).reduce(into: [:]) { $0[$1] = first[$1] }
    }

    /// The readable Patients that the study's custodian has merged with its patient, and whether
    /// that one was ever changed.
    private func patients(of study: FoundRecord) async throws -> ([JSONView], hasChanged: Bool) {
        guard let subject = study.data.subject,
            let own = try records.index.records(ofSubject: subject, type: "Patient").first
        else { return ([], false) }
        var patients: [JSONView] = []
        for found in try reader.combined(own.record).patients
        where reader.access.custodian(of: found) == reader.access.custodian(of: study) {
            let patient = try await records.open(found.row, for: .decided, isDecided: true).parsed()
            patients.append(patient)
        }
        return (patients, own.version > 1)
    }

    /// A social security or insurance number may equal somebody else's record number.
    static func isRecordNumber(_ identifier: JSONView) -> Bool {
        let system = identifier["system"]?.string ?? ""
        return [nil, "MR", "PI", "PT"].contains(identifier.codings("type").first?.code)
            && ![Records.personSystem, IncomingInstance.unidentified].contains(system)
            && !system.hasPrefix("http://hl7.org/fhir/sid/")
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
        let number =
            number
            ?? patient.items("identifier").first {
                $0["value"] != nil && $0["system"]?.string != Records.personSystem
            }
        let birth = patient["birthDate"]?.string?.filter(\.isNumber)
        let values: [DICOMTag: String?] = [
            .patientName: patient.currentName?.dicomName ?? "",
            .patientID: (number?["value"] ?? patient["id"])?.string,
            .issuerOfPatientID: number?["system"]?.string,
            .birthDate: birth?.count == 8 ? birth : nil,
            .sex: ["male": "M", "female": "F", "other": "O"][patient["gender"]?.string ?? ""],
        ]
        // A backslash separates values, and none may be longer.
        return values.compactMapValues { $0.map { String($0.filter { $0 != "\\" }.prefix(64)) } }
    }

    /// With the name, birth date and sex that a Patient states, and whether any contradicts.
    fileprivate func updated(from patient: JSONView) -> (Attributes, isCorrected: Bool) {
        func words(_ name: String) -> [Substring] {
            name.lowercased().split { !$0.isLetter && !$0.isNumber }
        }
        let stated = Self.values(of: patient).filter { !$1.isEmpty }
        let tags = [DICOMTag.patientName, .birthDate, .sex].filter { tag in
            guard let value = stated[tag] else { return false }
            return !values(tag).contains(value)
        }
        guard !tags.isEmpty else { return (self, false) }
        let isCorrected = tags.contains { tag in
            (tag == .patientName || self[tag] != nil)
                && !values(tag).contains { words($0).starts(with: words(stated[tag] ?? "")) }
        }
        return (adding(naming(stated).keeping(Set(tags))), isCorrected)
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

extension JSONView {
    /// The HumanName that a person has now.
    package var currentName: JSONView? {
        let all = items("name").sorted {
            $0["period"]?["end"] == nil && $1["period"]?["end"] != nil
        }
        return ["official", "usual", nil].flatMap { use in all.filter { $0["use"]?.string == use } }
            .first ?? all.first
    }

    /// A HumanName as `family^given^middle`.
    package var dicomName: String {
        let parts = [(self["family"] ?? self["text"])?.string ?? ""] + strings("given").prefix(2)
        return parts.map { String($0.map { "^=".contains($0) ? " " : $0 }) }.joined(separator: "^")
    }
}
