import FHIR

extension Chart {
    /// The Patient, and what belongs to the registration.
    func register(at moment: Snapshot) {
        add("Patient", at: moment, id: patientID, patientMembers(number: number))
        if person.role == .minor { addGuardian(at: moment) }
        if person.members.count == 2, member == person.home { addConsent(at: moment + 4) }
    }

    func patientMembers(number: String) -> JSONValue {
        let name: JSONValue = [
            "use": "official", "family": .string(person.family), "given": [.string(person.given)],
        ]
        let phone: JSONValue = ["system": "phone", "value": .string(person.phone), "use": "home"]
        var identifiers = [
            identifier("MR", "Medical record number", member.system("patient"), number),
            identifier(
                "NI", "National unique individual identifier", NationalSystem.person,
                person.nationalNumber),
        ]
        // Only the main patient has a login.
        if person.role == .main { identifiers.append(SampleUser.identifier(person.ledgerID)) }
        return [
            "identifier": .array(identifiers), "active": true, "name": [name], "telecom": [phone],
            "gender": .string(person.sex.rawValue), "birthDate": .string(person.birth.text),
            "address": [person.address.json],
            "contact": person.role == .minor ? [guardianContact] : nil,
            "managingOrganization": .reference(
                "Organization/\(member.organizationID)", member.name),
        ]
    }

    func identifier(
        _ code: String, _ display: String, _ system: String, _ value: String
    ) -> JSONValue {
        [
            "use": code == "MR" ? "usual" : "official",
            "type": .concept(.identifierType, code, display), "system": .string(system),
            "value": .string(value),
        ]
    }

    // MARK: Minor

    private static let guardianGiven = "Ingrid"

    private var guardianName: JSONValue {
        [
            "use": "official", "family": .string(person.family),
            "given": [.string(Chart.guardianGiven)],
        ]
    }

    private var guardianContact: JSONValue {
        let relationship: JSONValue = .concept(.roleCode, "MTH", "mother")
        return ["relationship": [relationship], "name": guardianName, "gender": "female"]
    }

    private func addGuardian(at moment: Snapshot) {
        let phone: JSONValue = ["system": "phone", "value": .string(person.phone), "use": "mobile"]
        let period: JSONValue = ["start": .string(person.birth.text)]
        add(
            "RelatedPerson", at: moment,
            [
                "active": true, "patient": patient,
                "relationship": [
                    .concept(.roleCode, "MTH", "mother"),
                    .concept(.roleCode, "GUARD", "guardian"),
                ],
                "name": [guardianName], "telecom": [phone], "gender": "female",
                "birthDate": .string((person.birth - 31 * 365).text),
                "address": [person.address.json], "period": period,
            ])
    }

    // MARK: Consent

    /// Records consent to share with the other member, for patients of both members.
    private func addConsent(at moment: Snapshot) {
        let refuses = person.role == .refusedConsent
        let other: SampleMember = member == .clinic ? .hospital : .clinic
        let actor: JSONValue = [
            "role": .concept(.participation, "IRCP", "information recipient"),
            "reference": .logical(
                "Organization", NationalSystem.organization, other.organizationID, other.name),
        ]
        let provision: JSONValue = [
            "type": refuses ? "deny" : "permit",
            "period": ["start": .string(moment.day.text)], "actor": [actor],
            "purpose": [Coding(system: .actReason, code: "TREAT", display: "treatment").json],
        ]
        add(
            "Consent", at: moment,
            [
                "status": refuses ? "rejected" : "active",
                "scope": .concept(.consentScope, "patient-privacy", "Privacy Consent"),
                "category": [.concept(.loinc, "59284-0", "Consent Document")],
                "patient": patient, "dateTime": .string(moment.text), "performer": [patient],
                "organization": [
                    .reference("Organization/\(member.organizationID)", member.name)
                ],
                "policyRule": .concept(
                    .actCode, refuses ? "OPTOUT" : "OPTIN", refuses ? "opt-out" : "opt-in"),
                "provision": provision,
            ])
    }

    // MARK: Duplicate

    /// Registers a duplicate Patient, with an initial for the given name and no national number.
    /// New entries refer to the duplicate until the merge.
    func registerDuplicate(at moment: Snapshot) {
        let name: JSONValue = [
            "use": "official", "family": .string(person.family),
            "given": [.string("\(person.given.prefix(1)).")],
        ]
        let members = patientMembers(number: "\(number)-2").merging([
            "identifier": [
                identifier("MR", "Medical record number", member.system("patient"), "\(number)-2")
            ],
            "name": [name],
        ])
        subject = add("Patient", at: moment, members)
    }

    /// Merges the duplicate by linking the two Patients.
    func mergeDuplicate(at moment: Snapshot) {
        let duplicate = subject
        subject = "Patient/\(patientID)"
        let kept: JSONValue = [
            "other": .reference(subject), "type": .string(PatientLink.Kind.replacedBy.rawValue),
        ]
        let gone: JSONValue = ["other": .reference(duplicate), "type": "replaces"]
        amend(duplicate, at: moment, ["active": false, "link": [kept]])
        amend(subject, at: moment, ["link": [gone]])
    }

    /// The second version of a Patient who died.
    func recordDeath(at moment: Snapshot) {
        amend("Patient/\(patientID)", at: moment, ["deceasedDateTime": .string(moment.text)])
    }
}
