import CairnKit
import PatientIdentity

/// Registers a new patient at /care/register, after warning of likely duplicates.
struct RegistrationPage: CareHandler {
    let care: CareReader

    /// Recent patients from whom the identifier systems in use are learned.
    private static let samplesMax = 20
    private static var genders: [Field.Option] {
        [
            ("female", localized("Female")), ("male", localized("Male")),
            ("other", localized("Other")), ("unknown", localized("Unknown")),
        ]
    }

    /// Held from the check that a record number is free until the write.
    private static let numberTurn = "patient-number"

    private var ownNumberSystem: String { "urn:cairn:patient-number:\(caller.member)" }

    /// With `from`, starts from another member's copy of the patient, and links the two.
    func register() async throws -> Response {
        try parameters.requireOnly(["from"])
        var copy: CareRecord?
        if let id = try parameters.value("from") {
            let named = try await care.read("Patient", id)
            if let local = try await care.localPatient(for: named) {
                let path = "/patients/\(local.id)"
                return call.head.method == .post ? .saved(next: path) : .redirect(path)
            }
            copy = named
        }
        let national = try await nationalSystem()
        let form = Form(
            localized("Register a patient"),
            action: "/care/register" + (copy.map { "?from=\($0.id)" } ?? ""),
            fields: Self.fields(copy?.json, nationalSystem: national) + [
                try await visitField()
            ],
            button: localized("Register"), cancel: copy.map { "/patients/\($0.id)" } ?? "/patients"
        ) { html in
            guard copy != nil else { return }
            html.paragraph(
                localized(
                    """
                    These details come from another member. Check them with the patient. The two \
                    records will be linked.
                    """
                ), style: "lead")
        }
        return try await answer(form: form) { values in
            let turn = await care.service.turns.take([Self.numberTurn])
            defer { turn.end() }
            var patient = try await patient(values)
            let patients = reader.forRegistration().patients
            let matches = try await patients.likelyDuplicates(of: patient.parsed())
                .filter { $0.row.fhirID != copy?.id }
            let hasHidden = try patients.hasHiddenDuplicate(of: patient.parsed())
            guard matches.isEmpty && !hasHidden || values["distinct"] != nil else {
                return try await warning(form, values, matches, hasHidden: hasHidden)
            }
            if values["number"] == nil {
                patient = try await self.patient(values, newNumber: care.numbering.next(.patient))
            }
            let id = try await save(patient, values)
            if let copy { try await LinkEditor(reader: context.reader).link(id, copy.id) }
            return .saved(next: "/patients/\(id)")
        }
    }

    static func fields(_ known: JSONView?, nationalSystem: String?) -> [Field] {
        let names = known?.items("name") ?? []
        let name = names.first { $0["use"]?.string == "official" } ?? names.first
        let address = known?["address"]?.first
        let national = known?.items("identifier").first { $0["type"]?.hasCode(["NI"]) == true }
        func text(_ value: JSONView?) -> String {
            value?.elementsOrSelf.compactMap(\.string).joined(separator: " ") ?? ""
        }
        func contact(_ system: String) -> String {
            text(known?.items("telecom").first { $0["system"]?.string == system }?["value"])
        }
        let isTwin = known?["multipleBirthBoolean"]?.bool ?? (known?["multipleBirthInteger"] != nil)
        return [
            Field("given", localized("Given names"), initial: text(name?["given"])),
            Field(
                "family", localized("Family name"), isRequired: true, initial: text(name?["family"])
            ),
            Field("born", localized("Date of birth"), .date, initial: text(known?["birthDate"])),
            Field("gender", localized("Gender"), .select(genders), initial: text(known?["gender"])),
            Field(
                "twin", localized("Twin or other multiple birth"), .checkbox,
                initial: isTwin ? "yes" : ""),
            Field(
                "national", translatedTerm("National identifier"), initial: text(national?["value"])
            ),
            Field(
                "system", localized("Issuer of the national identifier"), .hidden,
                initial: [national?["system"]?.string, nationalSystem].compactMap(\.self)
                    .first(where: isIssuer) ?? ""),
            Field(
                "number", translatedTerm("Medical record number"),
                hint: localized("Leave it empty to give the next number.")),
            Field("street", localized("Street"), initial: text(address?["line"])),
            Field("postcode", localized("Postcode"), initial: text(address?["postalCode"])),
            Field("city", localized("City"), initial: text(address?["city"])),
            Field("phone", localized("Phone"), initial: contact("phone")),
            Field("email", localized("Email"), initial: contact("email")),
        ]
    }

    /// The field that opens a visit.
    private func visitField() async throws -> Field {
        var field = try await care.staff.clinicianField(localized("Open a visit now with"))
        field.isRequired = false
        field.initial = ""
        return field
    }

    /// Cairn's own systems grant access, and are not for a form to set.
    static func isIssuer(_ system: String) -> Bool {
        !system.hasPrefix("urn:cairn:") && system.wholeMatch(of: /(https?:\/\/|urn:)[!-~]+/) != nil
    }

    /// The system of national identifiers: the profile's, or else the one in use.
    func nationalSystem() async throws -> String? {
        if let system = try care.profile.nationalSystem { return system }
        return try await usualSystems()["NI"]
    }

    /// The commonest system of national identifiers (`NI`) and of record numbers (`MR`), apart from
    /// that of the clinic's own numbers.
    private func usualSystems() async throws -> [String: String] {
        let query = IndexQuery(
            type: "Patient", clauses: [CopyMark.absent], sort: .lastUpdatedDescending,
            limit: Self.samplesMax)
        var identifiers: [JSONView] = []
        for found in try records.index.rows(query, in: reader.scope) {
            // Nothing about these patients is shown, so the reads are not audited.
            do {
                identifiers += try await reader.opened(found.row).parsed().items("identifier")
            } catch let error as NodeError {
                FailureLog.note("reading a patient's identifier systems", error)
            }
        }
        return ["NI", "MR"].reduce(into: [:]) { usual, type in
            let systems = identifiers.filter { $0["type"]?.hasCode([type]) == true }
                .compactMap { $0["system"]?.string }.filter { $0 != ownNumberSystem }
            usual[type] =
                Dictionary(grouping: systems) { $0 }
                .max { ($0.value.count, $0.key) < ($1.value.count, $1.key) }?.key
        }
    }

    /// The system of a record number that somebody has typed.
    private func system(ofFree number: String) async throws -> String {
        let system = try await usualSystems()["MR"] ?? ownNumberSystem
        let token = IndexClause.token(parameter: "identifier", anyOf: [.anySystem(code: number)])
        let isTaken = try await care.unaudited("Patient", [token])
            .flatMap { $0.json.items("identifier") }.contains {
                $0["value"]?.string == number
                    && ($0["system"]?.string == system || $0["type"]?.hasCode(["MR"]) == true)
            }
        if isTaken { throw FormError("number", localized("Another patient has this number.")) }
        return system
    }

    /// - Parameter newNumber: from the clinic's numbering. It has a system of its own, because
    ///   another program may give the same number in its system later.
    func patient(_ values: FormValues, newNumber: String? = nil) async throws -> JSONObject {
        var identifiers: [JSONObject] = []
        func add(_ type: String, _ label: String, _ system: String?, _ value: String) {
            let type = JSONObject.coded(Systems.hl7("v2-0203"), type, text: label)
            identifiers.append(JSONObject(["type": type, "system": system, "value": value]))
        }
        if let newNumber {
            add("MR", "Medical record number", ownNumberSystem, newNumber)
        } else if let number = values["number"] {
            add("MR", "Medical record number", try await system(ofFree: number), number)
        }
        if let national = values["national"] {
            guard values["system"].map(Self.isIssuer) ?? true else {
                throw FormError(
                    "system", localized("Enter the issuer's URI, such as urn:oid:1.2.3."))
            }
            add("NI", "National identifier", values["system"], Local.asciiDigits(national))
        }
        if let email = values["email"], email.wholeMatch(of: /[^@\s]+@[^@\s]+/) == nil {
            throw FormError("email", localized("Enter an address such as name@example.org."))
        }
        let given = values["given"]?.split(whereSeparator: \.isWhitespace).map(String.init)
        let address = JSONObject([
            "line": values.list("street"), "city": values["city"], "postalCode": values["postcode"],
        ])
        let contacts = ["phone", "email"].compactMap { system in
            values[system].map {
                JSONObject([
                    "system": system, "value": system == "phone" ? Local.asciiDigits($0) : $0,
                ])
            }
        }
        return JSONObject([
            "resourceType": "Patient", "identifier": identifiers, "active": true,
            "name": [JSONObject(["use": "official", "family": values["family"], "given": given])],
            "telecom": contacts, "gender": values["gender"],
            "birthDate": try care.past("born", values),
            "address": address.isEmptyJSON ? nil : [address],
            "multipleBirthBoolean": values["twin"].map { _ in true },
        ])
    }

    /// Shows the form again, below the existing patients who resemble the new one.
    private func warning(
        _ form: Form, _ values: FormValues, _ matches: [PatientMatch], hasHidden: Bool
    ) async throws -> Response {
        var form = form
        form.fields.insert(
            Field("distinct", localized("This is none of the patients above"), .checkbox), at: 0)
        let items = try matches.map { match in
            // Until a visit is open, the chart may be closed to the caller.
            let isOpen = try records.index.found(record: match.row.record).map(reader.mayRead)
            return WorkItem(
                try CareRecord(match.stored).name,
                path: isOpen == true
                    ? "/patients/\(match.row.fhirID)"
                    : EntryForm.visit.path(match.row.fhirID),
                detail: match.summary, badge: match.isCopy ? localized("At another member") : nil)
        }
        form.introduction = { html in
            html.section(localized("Possibly registered already"), id: "duplicates", listing: items)
            guard hasHidden else { return }
            html.paragraph(
                localized("A patient whom you may not see matches. Ask the privacy officer."),
                style: "alert")
        }
        let error = FormError(
            nil, localized("Open the matching patient, or confirm that this is somebody else."))
        return await page(form: form, draft: values, errors: [error])
    }

    /// - Returns: the new Patient's FHIR id.
    private func save(_ patient: JSONObject, _ values: FormValues) async throws -> String {
        let url = JSONObject.entryURL(0)
        var entries = [JSONObject.entry("POST", "Patient", resource: patient, fullURL: url)]
        if values["clinician"] != nil {
            let visit = try await Visit.members(
                care, values, subject: .reference(url), start: care.now)
            entries.append(.creating("Encounter", visit))
        }
        guard let row = try await save(entries, values).first?.row else {
            throw NodeError(.gone, "this patient was registered and has since been erased")
        }
        return row.fhirID
    }
}
