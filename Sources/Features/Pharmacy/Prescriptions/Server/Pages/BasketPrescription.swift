package import CairnKit
import Formulary
import PrescriptionsContract
import Terminology

/// A prescription that is reviewed and signed together with other orders.
package struct BasketPrescription {
    private let handler: PrescriptionHandler
    private let draft: PrescriptionHandler.Draft
    private let report: SafetyReport
    /// Whether its check assumed records that were not saved yet.
    private let followsOthers: Bool
    /// Whether an earlier submission of the same review has stored it.
    private let isSaved: Bool
    /// The MedicationRequest.
    package let resource: JSONView
    /// What its review adds to the form.
    package let signingFields: [Field]

    /// What the prescriber types.
    package static var fields: [Field] {
        Field("medication", localized("Medicine")).typeAhead(.medicine) + [
            Field(
                "dosage", localized("Directions"),
                hint: localized("Such as 500 mg po tid for 7 days; with food")),
            Field("quantity", localized("Quantity")), Field("unit", localized("Unit")),
            Field(
                "repeats", localized("Repeats"),
                .integer(0...Int(PrescriptionContract.repeatsMax))),
        ]
    }

    /// What most prescriptions do without, for a row with these values.
    package static func rareFields(for row: FormValues) -> [Field] {
        var fields = [Field]()
        if let id = row["change"] {
            let option = (id, localized("End the prescription that this one changes"))
            fields = [
                Field("change", localized("Replaces"), .checkboxes([option])),
                Field("changeReason", localized("Reason for the change")),
            ]
        } else if let id = row["renew"] {
            let option = (id, localized("End the prescription that this one renews"))
            fields = [Field("renew", localized("Replaces"), .checkboxes([option]))]
        }
        fields += PrescriptionHandler.dosageFields().filter { $0.name != "dosage" }
        let reason = Field(
            "reason", localized("Diagnosis"), hint: localized("The pharmacy does not see this."))
        return fields + TreatmentPlan.fields + [reason]
    }

    /// The row that repeats the prescription which the query's `renew` or `change` names.
    package static func renewal(for patient: StoredVersion, _ context: RouteContext) async throws
        -> FormValues?
    {
        let handler = try PrescriptionHandler(context)
        guard let former = try await handler.former(for: patient) else { return nil }
        var row = FormValues(initial: await handler.fields(former)).values
        // Another dose needs another quantity, which is calculated or asked for.
        if former.isChange { row["quantity"] = nil }
        row[former.isChange ? "change" : "renew"] = [former.row.fhirID]
        return FormValues(row)
    }

    /// What the safety check knows of a patient.
    package static func profile(of patient: StoredVersion, _ context: RouteContext) async throws
        -> PageSection
    {
        let handler = try PrescriptionHandler(context)
        guard try !handler.issuer.access.isDeceased(patient.row.record) else {
            return { $0.paragraph(translated(Issuer.deceased.sentences), style: "alert") }
        }
        let profile = try await SafetyHandler(context).prescribingProfile(of: patient)
        let waits = try await handler.reader.waits(
            among: profile.medicines.compactMap {
                try handler.records.index.current(record: $0.record)
            })
        func list(_ entries: [MedicationProfile.Entry]) -> String {
            let names = entries.map {
                $0.name + (waits[$0.record]?.caveat.map { " (\(translated($0)))" } ?? "")
            }
            return names.isEmpty
                ? handler.reader.nothing(of: "MedicationRequest")
                : Set(names).sorted().joined(separator: "; ")
        }
        let facts: [(String, String?)] = [
            (localized("Allergies"), list(profile.allergies)),
            (localized("Current medicines"), list(profile.medicines)),
            (localized("Problems and results"), profile.relevant.joined(separator: "; ")),
            (localized("Missing"), profile.gaps.map(translated).joined(separator: " ")),
        ]
        return { html in
            html.element("details") { html in
                html.element("summary", localized("What the safety check knows"))
                html.facts(facts)
            }
        }
    }

    /// - Parameters:
    ///   - elements: more of the resource, such as its encounter.
    ///   - earlier: the diagnoses and prescriptions that will be saved before it.
    package init(
        _ values: FormValues, for patient: StoredVersion, at time: EntryTime,
        adding elements: JSONObject, after earlier: [JSONView], _ context: RouteContext
    ) async throws {
        let handler = try PrescriptionHandler(context)
        try handler.ledger.requireActive()
        guard try !handler.issuer.access.isDeceased(patient.row.record) else {
            throw FormError("medication", Issuer.deceased.sentences)
        }
        let dosage = try Self.dosage(in: values)
        let needed =
            ["medication"] + (values["quantity"] == nil ? [] : ["unit"])
            + (values["change"] == nil ? [] : ["changeReason"])
        for name in needed where values[name] == nil {
            throw FormError(name, localized("Fill in this field."))
        }
        let former = try await handler.former(in: values, for: patient)
        var draft: PrescriptionHandler.Draft
        do {
            draft = try handler.draft(values, dosage, patient, former, at: time)
        } catch let error as FormError
            where values["quantity"] == nil && !error.concernsValue(in: values)
        {
            throw FormError(
                "quantity",
                localized("Enter it. It cannot be calculated from this name and these directions."))
        }
        let labels = try elements.parsed()["meta"]?.items("security") ?? []
        draft.more = elements
        draft.more["meta"] =
            AlertOverride.meta(
                labels.compactMap { $0["code"]?.string?.lowercased() }
                    + (former?.source.found.data.sensitivity.codes ?? [])
            ).jsonValue
        let isNamed = await handler.name(of: handler.caller.person, isOwn: false) != nil
        guard isNamed || values["prescriber"] != nil else {
            throw FormError(
                "medication",
                localized("Your account has no name, and a prescription must name its prescriber."))
        }
        try await self.init(draft, after: earlier, handler)
    }

    init(
        _ draft: PrescriptionHandler.Draft, after earlier: [JSONView],
        _ handler: PrescriptionHandler
    ) async throws {
        var draft = draft
        let saved = try handler.savedRow(of: draft)
        if let former = draft.former, saved == nil {
            try await handler.requireSeen([former.row], draft.values)
            if let refusal = former.refusal { throw refusal }
            if let refusal = former.entry.refusalOfReplacement(at: draft.time) {
                throw FormError(nil, refusal)
            }
        }
        let resource = try await JSONDocument(parsing: handler.content(draft)).root
        let report = try await SafetyHandler(handler.context).safetyCheck(
            ProposedMedicine(resource: resource), for: draft.patient,
            except: Set([saved?.record].compactMap(\.self)), replacing: draft.former?.row.record,
            unsaved: earlier)
        let laterStop = try await handler.stop(since: draft, of: resource)
        draft.stop = draft.former?.stop ?? laterStop
        signingFields = try await handler.signingFields(draft, report)
        followsOthers = !earlier.isEmpty
        isSaved = saved != nil
        self.resource = resource
        self.report = report
        self.handler = handler
        self.draft = draft
    }

    /// From the line of directions, or from the lists if any of them is used.
    private static func dosage(in values: FormValues) throws -> Dosage {
        let line = values["dosage"].map(Dosage.init(line:))
        guard Dosage.fields().contains(where: { $0.name != "dosage" && values[$0.name] != nil })
        else {
            guard let line else { throw FormError("dosage", localized("Fill in this field.")) }
            return line
        }
        guard try line?.json(startMs: 0).parsed()["doseAndRate"] == nil else {
            throw FormError(
                "dosage", localized("Give the dose here or in the fields below, not in both."))
        }
        return try Dosage(values)
    }

    /// Whether its review showed another version of the prescription that it replaces.
    private var isOutdated: Bool {
        guard !isSaved, let former = draft.former, let shown = draft.values["replaces"] else {
            return false
        }
        return shown != "\(former.row.version)"
    }

    /// Whether it has an alert, of any severity, that its review did not show.
    private var hasNewAlert: Bool {
        guard !isSaved, let shown = draft.values["shownAlerts"] else { return false }
        return shown != report.marks && report.alerts.contains { !shown.contains($0.mark) }
    }

    /// Whether it was reviewed lately, with an answer to exactly the questions that it has now.
    package var isSignable: Bool {
        let open = OpenAlerts(report)
        let mayRestart = isSaved || draft.stop == nil || draft.values["restart"] != nil
        return draft.isReviewed && !isOutdated && !hasNewAlert && mayRestart
            && (report.recognised || draft.values["checked"] != nil)
            && (open.isEmpty || open.reason(in: draft.values.override) != nil)
    }

    /// Why a signature was not accepted.
    package var errors: [FormError] {
        let changed = localized(
            "The prescription that this one replaces has changed. Read the review again.")
        let ofAlerts: [FormError] =
            hasNewAlert
            ? [FormError(nil, localized("The alerts have changed. Read them again."))]
            : OpenAlerts(report).errors(in: draft.values)
        return (isOutdated ? [FormError(nil, changed)] : []) + ofAlerts
    }

    /// How it was read, and what the check found.
    package func write(_ html: inout HTML) {
        let isCoded = resource["medicationCodeableConcept"]?["coding"] != nil
        let mark = isCoded ? "" : " (" + localized("uncoded") + ")"
        html.element("h3", (draft.values["medication"] ?? "") + mark)
        let plan = draft.plan
        let supply = plan.statedSupplyDays.map { DosageText.count("\($0)", "day") }
        html.facts([
            (localized("Directions"), DosageText.shown(resource)),
            (localized("Each dose"), draft.eachDose),
            (localized("Treatment"), plan.sentence(startMs: draft.startMs)),
            (localized("Date"), draft.time.isPast ? Local.day(draft.writtenMs) : nil),
            (localized("Starts"), draft.deferredMs.map { Local.day(bound: $0) }),
            (localized("Quantity"), draft.quantity.shown(draft.unit)),
            (localized("One supply lasts"), supply),
            (localized("Repeats"), draft.values["repeats"]),
            (localized("Valid until"), draft.until.map(Local.date) ?? localized("No end date")),
            (localized("Diagnosis"), draft.values["reason"]),
            (localized("Replaces"), draft.former?.consequence),
        ])
        for warning in warnings { html.paragraph(warning, style: "alert") }
        html.safetyReport(report)
    }

    private var warnings: [String] {
        let plan = draft.plan
        var warnings = [draft.stop, draft.former?.hold].compactMap(\.self)
        warnings += draft.former?.others ?? []
        let isOfSupply = plan.statedSupplyDays != nil
        let supplies = UInt64(isOfSupply ? 1 : plan.repeats + 1)
        if let needed = draft.needed, needed.thousandths != draft.quantity.thousandths * supplies {
            let lead = isOfSupply ? localized("One supply needs") : localized("The course needs")
            warnings.append(lead + ": " + needed.shown(draft.usage?.unit))
        }
        if plan.repeats > 0, let until = draft.until,
            until < plan.lastRepeatDay(startMs: draft.startMs)
        {
            warnings.append(localized("It expires before its last repeat is due."))
        }
        if draft.former?.hasUncopiedSchedule == true {
            warnings.append(
                localized(
                    "The former prescription's schedule was not copied. Check the directions.")
            )
        }
        return warnings
    }

    /// Checks again, so that overrides name the records that were unsaved at the review. An alert
    /// that has come since leaves the prescription waiting for an override.
    ///
    /// - Returns: the path of its page.
    package func save() async throws -> String {
        var report = report
        if followsOthers {
            report = try await SafetyHandler(handler.context).safetyCheck(
                ProposedMedicine(resource: resource), for: draft.patient,
                replacing: draft.former?.row.record)
        }
        let row = try await handler.save(draft, overriding: OpenAlerts(report))
        return "/prescriptions/\(row.fhirID)"
    }

    /// Ends the prescription that a saved row replaces, in case its signing failed before that.
    package static func finish(
        _ row: FormValues, for patient: StoredVersion, _ context: RouteContext
    ) async throws {
        let handler = try PrescriptionHandler(context)
        guard let former = try await handler.former(in: row, for: patient) else { return }
        try await handler.finish(former, reason: row["changeReason"])
    }
}
