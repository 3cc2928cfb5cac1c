import CairnKit
import Formulary
import Terminology

/// Home medicines, and holding or stopping any medicine. Prescriptions are renewed at /prescribe.
extension EntryForm {
    static let medicine = EntryForm(
        name: "medicine", label: translatable("Home medicine"),
        title: translatable("Record a home medicine"),
        hint: translatable(
            "What the patient takes without a prescription from here. This orders nothing."),
        roles: CareRoles.clinicians, query: ["change"], returnsToMedicines: true,
        fields: { chart in
            let old = try await chart.changedMedicine()
            var fields = Field(
                "medicine", localized("Medicine"), isRequired: true, initial: old?.name ?? ""
            )
            .typeAhead(.medicine)
            fields += Dosage.fields(from: old?.json) + [Field("since", localized("Since"), .date)]
            fields.append(
                Field(
                    "indication", localized("Taken for"),
                    initial: old?.json["reasonCode"]?.concept ?? ""))
            if old != nil {
                fields.append(Field("reason", localized("Reason for the change"), isRequired: true))
            }
            let override = Field(
                "override", localized("Reason for overriding"),
                hint: localized("Needed only after a severe alert."))
            return fields + [.sensitivity, override]
        }, entries: { try await $0.homeMedicine($1) })

    static let stop = EntryForm(
        name: "stop", label: translatable("Stop a medicine"),
        title: translatable("Stop a medicine"), button: translatable("Stop"),
        roles: CareRoles.clinicians, query: ["medicine"], returnsToMedicines: true,
        fields: { chart in
            let medicines = try chart.choice(
                of: await chart.stoppable(),
                empty: localized("There is no current medicine that you can stop."))
            return [medicines, Field("reason", localized("Reason for stopping"), isRequired: true)]
        }, entries: { try await $0.stop($1) })

    static let hold = EntryForm(
        name: "hold", label: translatable("Put a medicine on hold"),
        title: translatable("Put a medicine on hold"), button: translatable("Hold"),
        hint: translatable("It is neither given nor dispensed until somebody resumes it."),
        roles: CareRoles.clinicians, query: ["medicine"], returnsToMedicines: true,
        fields: { chart in
            let medicines = try chart.choice(
                of: await chart.holdable(),
                empty: localized("There is no medicine that you can put on hold."))
            return [medicines, Field("reason", localized("Reason for the hold"), isRequired: true)]
        }, entries: { try await $0.hold($1) })

    static let resume = EntryForm(
        name: "resume", label: translatable("Resume a medicine"),
        title: translatable("Resume a medicine"), button: translatable("Resume"),
        roles: CareRoles.clinicians, query: ["medicine"], returnsToMedicines: true,
        fields: { chart in
            let medicines = try chart.choice(
                of: await chart.resumable(),
                empty: localized("There is no medicine that you can resume."))
            return [medicines]
        }, entries: { try await $0.resume($1) })
}

extension MedicationEntry {
    var isPrescription: Bool { stored.row.type == "MedicationRequest" }
    var isCopy: Bool { stored.sidecar.origin != nil }
}

extension Chart {
    /// Names the new statement within its transaction.
    private static let statementURL = "urn:uuid:6f1d0c52-8a47-4b39-9e15-2c7d3b8a4f60"
    private static let notCurrent = NodeError(
        .conflict, "this medicine is no longer current, or cannot be changed here",
        hint: "open the patient's medication list to see its status")

    fileprivate func stoppable() async throws -> [MedicationEntry] {
        try await MedicationList(of: patient.stored.row.record, in: handler.reader).current
            .filter(MedicationPage(care: handler).mayStop)
    }

    fileprivate func holdable() async throws -> [MedicationEntry] {
        try await stoppable().filter(MedicationPage(care: handler).mayHold)
    }

    fileprivate func resumable() async throws -> [MedicationEntry] {
        try await stoppable().filter(MedicationPage(care: handler).mayResume)
    }

    /// The field that `chosen` reads, with the query's medicine ticked.
    fileprivate func choice(of entries: [MedicationEntry], empty: String) throws -> Field {
        let options: [Field.Option] = try entries.map { entry in
            let reason = entry.statusNote.reason.map { localized("Reason: \($0)") }
            let source = try MedicationPage(care: handler).source(entry)
            return (entry.stored.row.reference, line(entry.title, entry.detail, reason, source))
        }
        return Field(
            "medicines", localized("Medicines"), .checkboxes(options), isRequired: true,
            hint: options.isEmpty ? empty : "",
            initial: try handler.parameters.value("medicine") ?? "")
    }

    private func chosen(among all: [MedicationEntry], _ values: FormValues) throws
        -> [MedicationEntry]
    {
        let named = values.list("medicines")
        let entries = all.filter { named.contains($0.stored.row.reference) }
        guard entries.count == named.count else { throw Self.notCurrent }
        return entries
    }

    fileprivate func hold(_ values: FormValues) async throws -> [JSONObject] {
        let entries = try chosen(among: await holdable(), values)
        let running = try await stoppable().filter { !$0.isOnHold }
        confirm(try Treatments(handler.services).notices(beside: entries, among: running))
        return try await asStored(entries).map {
            $0.holding(reason: values["reason"] ?? "", by: author, nowMs: handler.nowMs)
        }
    }

    fileprivate func resume(_ values: FormValues) async throws -> [JSONObject] {
        let entries = try chosen(among: await resumable(), values)
        return try await asStored(entries).map { $0.resuming(by: author, nowMs: handler.nowMs) }
    }

    fileprivate func changedMedicine() async throws -> MedicationEntry? {
        guard let id = try handler.parameters.value("change") else { return nil }
        let entry = try await stoppable().first {
            !$0.isCopy && !$0.isPrescription && $0.stored.row.fhirID == id
        }
        guard let entry else { throw Self.notCurrent }
        return entry
    }

    fileprivate func homeMedicine(_ values: FormValues) async throws -> [JSONObject] {
        let old = try await changedMedicine()
        if let refusal = old?.refusalOfReplacement(at: time) { throw FormError(nil, refusal) }
        let dosage = try Dosage(values, isRequired: false)
        let since = try day("since", values)
        let midnight = LocalTime(since).map {
            $0.adding(.minutes(-handler.zone.local($0).offsetMinutes))
        }
        let startMs = midnight?.ms ?? time.ms
        if since == nil, dosage.endMs(startMs: startMs) != nil {
            throw FormError("since", localized("Enter the first day of the course."))
        }
        // An unchanged name keeps the codes that another system gave it.
        let kept = old?.name == values["medicine"] ? old?.json["medicationCodeableConcept"] : nil
        let concept =
            try kept.map { JSONObject(copying: $0) }
            ?? handler.node.terms.term("medicine", .medicine, in: values)?.concept
        var statement = JSONObject([
            "meta": try meta(values.list("sensitivity"), from: old), "status": "active",
            "category": JSONObject.hl7("medication-statement-category", "patientspecified"),
            "medicationCodeableConcept": concept, "effectivePeriod": JSONObject(["start": since]),
            "reasonCode": JSONObject.texts(values["indication"]),
            "dosage": dosage.text.isEmpty ? nil : [dosage.json(startMs: startMs)],
        ])
        if let old {
            let formulary = try SafetyHandler(handler.context).formulary()
            let product = formulary.product(values["medicine"] ?? "")
            let isSame = kept != nil || product.hasSubstances(of: formulary.product(old.name ?? ""))
            let continued = old.continuation(isSameMedicine: isSame, nowMs: handler.nowMs)
            for (name, value) in continued.members { statement[name] = value }
            let all = try await stoppable()
            confirm(try Treatments(handler.services).notices(beside: [old], among: all))
            if old.isOnHold { confirm([localized("It stays on hold until somebody resumes it.")]) }
        }
        let report = try await SafetyHandler(handler.context).safetyCheck(
            ProposedMedicine(
                resource: JSONObject.resource("MedicationStatement", statement).parsed()),
            for: patient.stored, except: Set([old?.stored.row.record].compactMap(\.self)))
        if report.interrupts { confirm(report.alerts.map(\.text)) { $0.safetyReport(report) } }
        let reason = "Changed: \(values["reason"] ?? "")"
        return try await [asserting(statement, fullURL: Self.statementURL)]
            + stopping([old].compactMap(\.self), reason) + overrides(report, values, old)
    }

    /// A DetectedIssue for each severe alert, labelled as sensitive as the records that it
    /// mentions.
    private func overrides(_ report: SafetyReport, _ values: FormValues, _ old: MedicationEntry?)
        throws -> [JSONObject]
    {
        let reason = values["override"] ?? ""
        if report.interrupts, !reason.contains(where: \.isLetter) {
            let alerts = report.alerts.filter { $0.severity == .severe }.map { translated($0.text) }
            throw FormError(
                "override", localized("Give a reason. \(alerts.joined(separator: " "))"))
        }
        return try report.alerts.filter { $0.severity == .severe }.map { alert in
            let about = try alert.records.compactMap { try handler.records.index.found(record: $0) }
            let labels = about.flatMap(\.data.sensitivity.codes).map { $0.uppercased() }
            let references = [Self.statementURL] + about.map(\.row.reference)
            return .creating(
                "DetectedIssue",
                alert.overridden(reason: reason, by: author, atMs: UInt64(clamping: handler.nowMs))
                    .adding([
                        "meta": try meta(labels + values.list("sensitivity"), from: old),
                        "patient": subject,
                        "implicated": references.map { JSONObject.reference($0) },
                    ]))
        }
    }

    /// Reads each version again as it is stored: the list inserts the name of a Medication.
    private func asStored(_ entries: [MedicationEntry]) async throws -> [MedicationEntry] {
        var versions = [MedicationEntry]()
        for entry in entries {
            let stored = try await handler.reader.opened(entry.stored.row)
            versions.append(try MedicationEntry(stored, nowMs: handler.nowMs))
        }
        return versions
    }

    private func stopping(_ entries: [MedicationEntry], _ reason: String) async throws
        -> [JSONObject]
    {
        try await asStored(entries).map {
            $0.stopping(reason: reason, by: author, nowMs: handler.nowMs)
        }
    }

    fileprivate func stop(_ values: FormValues) async throws -> [JSONObject] {
        let all = try await stoppable()
        let chosen = try self.chosen(among: all, values)
        let others = try Treatments(handler.services).others(beside: chosen, among: all)
        confirm(
            others.map {
                localized("Another entry for \($0.title) stays current unless you tick it too.")
            })
        return try await stop(chosen, reason: values["reason"] ?? "")
    }

    /// The entries that stop this member's medicines, and report another member's as stopped.
    func stop(_ chosen: [MedicationEntry], reason: String) async throws -> [JSONObject] {
        let own = try await stopping(chosen.filter { !$0.isCopy }, reason)
        return try own
            + chosen.compactMap { entry in
                guard let origin = entry.stored.sidecar.origin else { return nil }
                let member = try handler.staff.memberName(origin.custodian) ?? "another member"
                confirm([
                    localized(
                        """
                        Only \(member) can end its record of \(entry.title). Until then it is \
                        listed as reported stopped. Your report goes to the doctors there, unless \
                        the patient has objected. If it is urgent, call them too.
                        """
                    )
                ])
                let key = JSONObject.identifier(StopReport.system, "\(entry.stored.row.record)")
                return asserting(
                    JSONObject([
                        "meta": try meta([], from: entry), "status": "stopped",
                        "identifier": [key],
                        "statusReason": JSONObject.texts(reason),
                        "medicationCodeableConcept": entry.json["medicationCodeableConcept"]
                            .map { JSONObject(copying: $0) } ?? .text(inEnglish { entry.title }),
                        "derivedFrom": [JSONObject.reference(entry.stored.row.reference)],
                    ]))
            }
    }

    private func asserting(_ statement: JSONObject, fullURL: String? = nil) -> JSONObject {
        .creating(
            "MedicationStatement",
            statement.adding([
                "subject": subject, "context": encounter, "dateAsserted": time.text,
                "informationSource": author,
            ]), fullURL: fullURL)
    }

    /// A statement that repeats a record's medicine is at least as sensitive as that record.
    private func meta(_ chosen: [String], from source: MedicationEntry?) throws -> JSONObject {
        let found = try source.flatMap {
            try handler.records.index.found(record: $0.stored.row.record)
        }
        let codes = (found?.data.sensitivity.codes ?? []).map { $0.uppercased() }
        return JSONObject([
            "security": Set(codes + chosen).sorted().map {
                JSONObject.coding(Systems.hl7($0 == "R" ? "v3-Confidentiality" : "v3-ActCode"), $0)
            }
        ])
    }
}
