import CairnKit
import DocumentExchangeParser
import PatientIdentity

/// Whom a submission is about.
extension Submission {
    /// What a submission says about its patient, as a Patient resource: that of the bundle, else
    /// the identifier of the SubmissionSet's subject with a document's `sourcePatientInfo`.
    static func patient(describedIn entries: [JSONView]) -> JSONObject {
        let resources = entries.compactMap { $0["resource"] }
        let subject = resources.first(where: \.isSubmissionSet)?["subject"]
        let place = subject?["reference"]?.string.flatMap { places(of: entries)[$0] }
        let source = resources.lazy.compactMap { document in
            let id = document["context"]?["sourcePatientInfo"]?["reference"]?.string?.without("#")
            return document.items("contained").first { id != nil && $0["id"]?.string == id }
        }.first
        let person = place.flatMap { entries[$0]["resource"] } ?? source
        var seen: Set<String?> = [nil]
        let identifiers =
            ((subject?.items("identifier") ?? []) + (person?.items("identifier") ?? []))
            .filter { seen.insert(OID.uniqueID($0)).inserted }
        var patient = JSONObject(["resourceType": "Patient", "identifier": identifiers])
        for name in ["name", "telecom", "gender", "birthDate", "address"] {
            patient.add(name, person?[name])
        }
        return patient
    }

    /// Makes the subject of these entries, the SubmissionSet first, a literal reference to one
    /// Patient.
    mutating func resolvePatient(of places: [Int]) async throws {
        func name(_ place: Int) -> String? {
            let subject = entries[place].sent["resource"]?["subject"]
            return subject?["reference"]?.string ?? OID.uniqueID(subject?["identifier"])
        }
        for place in places {
            guard let subject = entries[place].resource?["subject"] else {
                throw RegistryError(
                    .registryMetadata, "The patient is missing.",
                    at: entries[place].resource?.uniqueID)
            }
            let isAssigned = assigned != nil && name(place) == name(places[0])
            let reference = try await patient(subject, assigned: isAssigned ? assigned : nil)
            guard patient.isEmpty || patient == reference else {
                throw RegistryError(
                    .patientMismatch, "An entry is about another patient than the SubmissionSet.",
                    at: entries[place].resource?.uniqueID)
            }
            patient = reference
            if subject["reference"] != nil, let identifier = subject["identifier"] {
                try requirePatient(try identify(identifier), "subject.identifier", at: place)
            }
            // An identifier that matched no patient must not stay beside the patient whom staff
            // chose.
            let literal =
                isAssigned ? .reference(reference) : subject.setting(["reference": reference])
            try set(["subject": literal], at: place)
        }
    }

    /// Refuses a stored object of another patient.
    func requirePatient(of stored: Registered) throws {
        guard !aliases.contains(stored.subject ?? "") else { return }
        throw RegistryError(
            .patientMismatch, "The registered object belongs to another patient.",
            at: stored.uniqueID)
    }

    /// Refuses content that is another patient's: a stored file or resource, or a FHIR document in
    /// the bundle. Whoever may read the DocumentReference would get that content.
    func checkPatient(ofContent place: Int) async throws {
        guard let url = entries[place].resource?.attachment?["url"]?.string else { return }
        var content = self.place(of: url).flatMap { entries[$0].resource }
        if content == nil, let (id, _) = Attachments.file(at: url) {
            let file = try reader.records.index.current(type: "Binary", fhirID: id)
            if file?.deleted != false, case .relative = ReferenceTarget(url) {
                throw RegistryError(.missingDocument, "The document's file is missing.", at: url)
            }
            for owner in try file.map(reader.records.index.found(naming:)) ?? [] {
                guard let stored = try await registry.open(owner.row.reference),
                    stored.subject?.hasPrefix("Patient/") == true
                else { continue }
                try requirePatient(of: stored)
            }
        } else if content == nil, let stored = try await registry.open(url) {
            if stored.subject != nil { try requirePatient(of: stored) }
            content = stored.json
        }
        // A family history may name other Patients, so only a sole one counts.
        let patients = (content?.items("entry") ?? []).compactMap { $0["resource"] }
            .filter { $0["resourceType"]?.string == "Patient" }
        if patients.count == 1,
            case .known(let found) = try PatientResolver(reader).identify(patients[0])
        {
            try requirePatient(found, "The FHIR document", at: place)
        }
    }

    private func requirePatient(_ found: FoundRecord?, _ source: String, at place: Int) throws {
        guard let found, !aliases.contains(found.row.reference), try reader.knows(found) else {
            return
        }
        throw RegistryError(
            .patientMismatch, "\(source) names another patient than the SubmissionSet.",
            at: entries[place].resource?.uniqueID)
    }

    private mutating func patient(_ subject: JSONView, assigned: String?) async throws -> String {
        let link = subject["reference"]?.string
        var found: FoundRecord?
        if let assigned {
            found = try reader.records.index.found(
                type: "Patient", fhirID: assigned.without("Patient/") ?? "")
            if let place = place(of: link), entries[place].type == "Patient" {
                entries[place].isDropped = true
                entries[place].existing = found?.row
            }
            // The intake registers a new patient in the same transaction.
            if found == nil { return assigned }
        } else if let link, let place = place(of: link), entries[place].type == "Patient",
            let described = entries[place].resource
        {
            // A Patient in the bundle is created only if nobody here is likely to be that person.
            switch try PatientResolver(reader).identify(described) {
            case .unknown: return link
            case .unclear(let reason): throw unknownPatient(reason)
            case .known(let known):
                found = known
                entries[place].existing = known.row
            }
        } else if case .relative("Patient", let id, _) = ReferenceTarget(link ?? "") {
            found = try reader.records.index.found(type: "Patient", fhirID: id)
        } else if case .conditional("Patient", let query) = ReferenceTarget(link ?? "") {
            // Without criteria, as from a malformed query, every patient would match.
            let criteria = (try? QueryString.pairs(query)) ?? []
            let matches = criteria.isEmpty ? [] : try await registry.list("Patient", criteria)
            found = matches.count == 1 ? matches[0] : nil
        } else if let identifier = subject["identifier"] {
            found = try identify(identifier)
        }
        guard let found, !found.row.deleted, try reader.knows(found) else {
            reader.noteAbsence()
            throw unknownPatient("No registered patient has this id.")
        }
        let ids = try reader.combined(found.row.record).ids + [found.row.fhirID]
        aliases.formUnion(ids.map { "Patient/\($0)" })
        return found.row.reference
    }

    private mutating func unknownPatient(_ reason: String) -> RegistryError {
        isUnmatched = patient.isEmpty
        return RegistryError(.unknownPatient, reason)
    }

    /// Systems write some assigning authorities as an OID, and some as a URL.
    private func identify(_ identifier: JSONView) throws -> FoundRecord? {
        let system = identifier["system"]?.string
        let forms = system.map(OID.spellings)?.map { identifier.setting(["system": $0]) }
        let described = JSONObject([
            "resourceType": "Patient", "identifier": forms ?? [JSONObject(copying: identifier)],
        ])
        guard case .known(let found) = try PatientResolver(reader).identify(try described.parsed())
        else {
            return nil
        }
        return found
    }
}

extension OID {
    /// The systems that name the same authority as this one.
    static func spellings(_ system: String) -> [String] {
        let scheme = scheme(system)
        return isValid(scheme) ? Set([self.system(scheme), prefix + scheme]).sorted() : [system]
    }
}
