import CairnKit
import Formulary
import Prescriptions

/// A prescription on a patient's round, with its safety check.
private struct CheckedLine {
    let item: RoundLine
    let check: AdministrationCheck

    var order: MedicationEntry { item.order }

    var prefix: String { order.fieldPrefix }

    /// The step that a dose at this time belongs to, if there is exactly one.
    func step(atMs ms: Int64) -> Regimen.Step? {
        let steps = item.steps(atMs: ms)
        return steps.count == 1 ? steps[0] : nil
    }

    /// The route of a dose at this time, or else the one that all steps have.
    func route(atMs ms: Int64) -> JSONView? {
        if let step = step(atMs: ms) { return step.json["route"] }
        let routes = order.json.items("dosageInstruction").map { $0["route"] }
        return Set(routes.map { $0?.concept }).count == 1 ? routes[0] : nil
    }

    /// The values of the second and third are stored.
    private static var outcomes: [Field.Option] {
        [
            ("given", localized("Given", context: "dose")),
            ("Withheld", localized("Withheld", context: "dose")),
            ("Refused", localized("Refused", context: "dose")), ("none", localized("Not now")),
        ]
    }

    func fields(nowMs: Int64) -> [Field] {
        let timing = line(item.timing.status, item.timing.detail, item.omission?.detail) + "."
        let isQuiet = check.alerts.isEmpty && item.cautions.isEmpty
        let alert: String? = isQuiet ? item.omission?.summary : localized("See the alert above.")
        let mark = check.refusal.map(translated) ?? alert
        let notes =
            (check.refusal == nil ? [timing] : []) + [history] + check.overrides.map(translated)
        let title = line(order.title, order.caveat.map(translated), item.directions(atMs: nowMs))
        let dose = step(atMs: nowMs)?.dose
        let isUnread = dose == nil && !item.steps(atMs: nowMs).isEmpty
        let range = dose.flatMap { $0.isRange ? $0.text : nil }
        return [
            Field(
                "outcome", title + (mark.map { " ⚠ \($0)" } ?? ""),
                .radio(Self.outcomes.filter { $0.0 != "given" || check.refusal == nil }),
                hint: notes.joined(separator: " "), initial: "none"),
            Field(
                "dose", localized("Dose given"),
                hint: isUnread ? localized("Take the dose from the directions.") : range ?? "",
                initial: range == nil ? dose?.text ?? "" : ""),
            Field("reason", localized("Reason or remark")),
        ].map { $0.prefixed(prefix) }
    }

    private var history: String {
        let last = item.doses.prefix(4).map { dose in
            let given = line(
                item.wasEarly(dose)
                    ? "⚠ " + localized("Given early") : localized("Given", context: "dose"),
                item.otherName(of: dose), dose.amount)
            let reason = dose.reason?.replacing(/^(Withheld|Refused)/) {
                Self.outcomes.label(of: String($0.0)) ?? ""
            }
            return line(
                dose.wasGiven ? given : localized("Not given"), reason, Local.minute(dose.atMs))
        }
        return last.isEmpty ? localized("No dose is recorded.") : last.joined(separator: "; ") + "."
    }

    /// What the nurse must confirm before a dose at this time.
    func warnings(atMs ms: Int64, dose typed: String, _ round: PatientRound) -> [String] {
        var warnings = order.caveat.map { [translated($0)] } ?? []
        warnings += item.cautions
        switch item.compare(typed, atMs: ms) {
        case .matches: break
        case .differs(let prescribed):
            warnings.append(localized("\(typed) is not the prescribed \(prescribed)"))
        case .notDue:
            warnings.append(localized("no dose is prescribed for that time"))
            fallthrough
        case .notCompared:
            warnings.append(localized("the dose was not compared with the prescription"))
        }
        if ms < (order.startMs ?? ms) - LocalTime.toleranceMs {
            warnings.append(localized("it was not prescribed yet at that time"))
        }
        if !check.isRecognised, item.lastGiven == nil {
            warnings.append(localized("it is not in the formulary, so check it yourself"))
        }
        let titled = warnings.map { "\(order.title): \($0)." }
        guard let last = round.dose(tooCloseTo: ms, for: item, among: item.doses) else {
            return titled
        }
        return titled + [warning(ofDoseAt: last.atMs, named: item.otherName(of: last))]
    }

    /// The question that another dose of one of its ingredients raises.
    func warning(ofDoseAt ms: Int64, named name: String?) -> String {
        let time = line(Local.minute(ms), name)
        let text = localized("a dose was given on \(time); check that another is due")
        return "\(order.title): \(text)."
    }
}

extension MedicationEntry {
    /// How the names of its fields on the round begin.
    fileprivate var fieldPrefix: String { "order-\(stored.row.fhirID)." }
}

extension EntryForm {
    static let round = EntryForm(
        name: "round", label: translatable("Medication round"),
        title: translatable("Medication round"),
        hint: translatable(
            """
            This lists what is prescribed at this site, as far as you may read it. The medication \
            list has other sites' medicines too.
            """),
        roles: CareRoles.clinicians,
        next: { _ in "/care/round" },
        fields: { chart in
            let round = try await chart.round()
            let call = chart.handler.call
            // Before the fields are checked, which would tell only a part of what has changed.
            if call.head.method == .post {
                try await chart.requireSeen(round, FormValues(call))
            }
            let lines = try await chart.checked(round.lines)
            let discharge = try await chart.discharge()
            chart.introduce { html in
                if let discharge { html.paragraph(discharge, style: "alert") }
                if round.hasHidden { html.paragraph(PatientRound.hiddenNotice, style: "alert") }
                for entry in round.unprescribed {
                    html.paragraph(
                        "\(entry.title): \(PatientRound.unprescribedNotice)", style: "alert")
                }
                for line in lines {
                    if let omission = line.item.omission {
                        html.element("p") { html in
                            html.text(line.order.title + " ")
                            html.status(omission.summary, isUrgent: true)
                        }
                    }
                    for caution in line.item.cautions {
                        html.paragraph("\(line.order.title): \(caution).", style: "alert")
                    }
                    for alert in line.check.alerts {
                        html.paragraph(
                            "\(line.order.title): \(translated(alert.text))", style: "alert grave")
                    }
                }
            }
            return lines.flatMap { $0.fields(nowMs: chart.handler.nowMs) } + [
                .time(localized("Time"))
            ]
        },
        entries: { try await $0.administrations($1) })
}

extension Chart {
    /// More than a day's doses of one medicine.
    private static let recentDosesMax = 30

    fileprivate func round() async throws -> PatientRound {
        try await PatientRound(
            of: patient.stored.row.record, stay: visit?.stored, handler.forRound().reader)
    }

    /// A warning if she has died, or if her stay has ended and she has no open visit.
    fileprivate func discharge() async throws -> String? {
        if patient.isDeceased { return localized("\(patient.name) has died. Check the patient.") }
        guard visit == nil else { return nil }
        let stays = try await handler.ownRecords(
            "Encounter", of: patient, [("status", "finished"), ("class", "IMP")])
        return stays.isEmpty ? nil : localized("The patient has been discharged.")
    }

    fileprivate func checked(_ lines: [RoundLine]) async throws -> [CheckedLine] {
        var checked = [CheckedLine]()
        for line in lines {
            let check = try await AdministrationCheck(
                of: line.order.stored, handler.forRound().context)
            checked.append(CheckedLine(item: line, check: check))
        }
        return checked
    }

    /// A chosen prescription may have another version or a successor by now, and a colleague may
    /// have given a dose.
    fileprivate func requireSeen(_ round: PatientRound, _ values: FormValues) async throws {
        func isChosen(_ order: MedicationEntry) -> Bool {
            (values[order.fieldPrefix + "outcome"] ?? "none") != "none"
        }
        let orders = round.medicines.filter(isChosen)
        let successors = round.medicines.filter { entry in
            let prior = entry.json.reference("priorPrescription")?.literal
            return orders.contains { $0.stored.row.reference == prior }
        }
        var rows = (orders + successors).map(\.stored.row)
        for line in round.lines where isChosen(line.order) {
            rows += line.doses.prefix(Self.recentDosesMax).map(\.found.row)
        }
        let reader = try handler.forRound().reader
        // An overdue single dose leaves the round as soon as somebody gives it.
        let listed = Set(round.lines.map(\.order.stored.row))
        for row in orders.map(\.stored.row) where !listed.contains(row) {
            let order = ReferenceMatch(type: row.type, id: row.fhirID)
            let clauses = [IndexClause.reference(parameter: "request", anyOf: [order])]
            rows += try reader.find("MedicationAdministration", clauses, limit: .max).map(\.row)
        }
        try await handler.requireSeen(rows, values, as: reader)
    }

    fileprivate func administrations(_ values: FormValues) async throws -> [JSONObject] {
        let chosen = values.values.filter { $0.key.hasSuffix(".outcome") && $0.value != ["none"] }
        let round = try await round()
        let lines = try await checked(round.lines).filter { chosen[$0.prefix + "outcome"] != nil }
        let reader = try handler.forRound().reader
        try await requireSeen(round, values)
        guard lines.count == chosen.count else {
            throw FormError(
                nil,
                localized("A prescription has just been changed or stopped. Read the list again."))
        }
        guard !lines.isEmpty else { throw FormError(nil, localized("Record at least one dose.")) }
        let time = try handler.past("time", values)
        if let discharge = try await discharge() { confirm([discharge]) }
        let atMs = LocalTime(time)?.ms ?? handler.nowMs
        if try await hadDied(by: time ?? Instant.format(atMs), atMs: atMs, reader) {
            throw FormError(
                "time", localized("This patient has died. Check the time and the patient."))
        }
        var given = try round.given()
        let hidden = try await round.hiddenDoses(reader)
        var entries = [JSONObject]()
        var together = [RoundLine]()
        for line in lines {
            let own = values.within(line.prefix)
            do {
                let url = JSONObject.entryURL(entries.count)
                entries.append(try administration(line, own, at: time, fullURL: url))
                guard own["outcome"] == "given" else { continue }
                if let other = together.first(where: line.item.sharesIngredient) {
                    confirm([line.warning(ofDoseAt: atMs, named: other.order.title)])
                }
                together.append(line.item)
                let alerts = try await check(
                    line, own, atMs: atMs, on: round, after: &given, hidden: hidden)
                entries += try alerts.map { try issue($0, line, own, administration: url) }
            } catch let error as FormError {
                throw error.prefixed(line.prefix)
            }
        }
        return entries
    }

    /// Whether a time is certainly after her death, of which only a day or a year may be known.
    private func hadDied(by time: String, atMs: Int64, _ reader: RecordReader) async throws -> Bool
    {
        let history = PatientHistory(of: patient.stored.row.record, reader)
        guard let died = try await history.death()?.time else { return false }
        if died.contains("T") { return atMs > (FHIRTime.range(died)?.highMs ?? .max) }
        return String(Local.calendarDay(time).prefix(died.count)) > died
    }

    /// Asks for what a dose needs, and adds it to those given.
    ///
    /// - Returns: the severe alerts against which it is given.
    private func check(
        _ line: CheckedLine, _ values: FormValues, atMs: Int64, on round: PatientRound,
        after given: inout [GivenDose], hidden: (given: [GivenDose], recorded: [RecordedDose])
    ) async throws -> [SafetyAlert] {
        let order = line.order
        if let refusal = line.check.refusal {
            throw FormError("outcome", "\(order.title): \(translated(refusal))")
        }
        let dose = GivenDose(
            of: order.json, amount: values["dose"], route: line.route(atMs: atMs), atMs: atMs,
            order: order.stored.row.reference)
        let totals = try await SafetyHandler(handler.forRound().context).safetyCheck(
            giving: dose, after: given, hidden: hidden.given,
            prescribed: ProposedMedicine(resource: order.json), for: patient.stored)
        var alerts = line.check.alerts + totals.alerts
        let item = line.item
        let closest = round.dose(tooCloseTo: atMs, for: item, among: item.doses + hidden.recorded)
        let isHidden = hidden.recorded.contains { $0.found.row == closest?.found.row }
        let isAsked = round.dose(tooCloseTo: atMs, for: item, among: item.doses) != nil
        if !alerts.contains(.hiddenDoses), isHidden || closest != nil && !isAsked {
            alerts.append(.hiddenDoses)
        }
        given.append(dose)
        let warnings =
            line.warnings(atMs: atMs, dose: values["dose"] ?? "", round)
            + totals.notChecked.map(translated)
        guard alerts.isEmpty || values["reason"]?.contains(where: \.isLetter) == true else {
            let all =
                alerts.map { translated($0.text) } + warnings + [localized("To give it, say why.")]
            throw FormError("reason", all.joined(separator: " "))
        }
        confirm(warnings + alerts.map { translated($0.text) })
        return alerts
    }

    /// Records who gave a dose against an alert, and why. It overrides nothing for later doses.
    private func issue(
        _ alert: SafetyAlert, _ line: CheckedLine, _ values: FormValues, administration: String
    ) throws -> JSONObject {
        let about = try alert.records.compactMap { try handler.records.index.found(record: $0) }
        let labels =
            about.flatMap(\.data.sensitivity.codes) + line.order.stored.sidecar.sensitivity.codes
        let decision = alert.overridden(
            reason: values["reason"] ?? "", by: author, atMs: UInt64(clamping: handler.nowMs))
        let references = [administration] + about.map(\.row.reference)
        return .creating(
            "DetectedIssue",
            decision.adding([
                "meta": JSONObject.labels(labels), "patient": subject,
                "implicated": references.map { JSONObject.reference($0) },
            ]))
    }

    private func administration(
        _ line: CheckedLine, _ values: FormValues, at time: String?, fullURL: String
    ) throws -> JSONObject {
        let order = line.order
        let isGiven = values["outcome"] == "given"
        if isGiven, values["dose"] == nil {
            throw FormError("dose", localized("Enter the dose that was given."))
        } else if values["outcome"] == "Withheld", values["reason"] == nil {
            throw FormError("reason", localized("Say why it was withheld."))
        }
        let atMs = LocalTime(time)?.ms ?? handler.nowMs
        let coded = line.step(atMs: atMs)?.json["doseAndRate"]?.first?["doseQuantity"]
        let isCoded = values["dose"] == QuantityView(coded)?.displayText
        let dose = isCoded ? coded.map { JSONObject(copying: $0) } : nil
        let parts = values["dose"]?.wholeMatch(of: /([0-9.,]+) ?(\D.*)/)
        let typed = parts.flatMap { parts in
            ExactDecimal(typed: String(parts.1)).map {
                JSONObject(["value": $0, "unit": String(parts.2)])
            }
        }
        guard !isGiven || dose ?? typed != nil else {
            throw FormError("dose", localized("Enter a number and a unit, such as 500 mg."))
        }
        return .creating(
            "MedicationAdministration",
            JSONObject([
                "meta": JSONObject.labels(order.stored.sidecar.sensitivity.codes),
                "status": isGiven ? "completed" : "not-done",
                "statusReason": isGiven
                    ? nil
                    : JSONObject.texts(
                        (values.list("outcome") + values.list("reason")).joined(separator: ": ")),
                "medicationCodeableConcept": order.json["medicationCodeableConcept"].map {
                    JSONObject(copying: $0)
                } ?? .text(inEnglish { order.title }),
                "subject": subject, "context": encounter, "effectiveDateTime": time,
                "performer": [JSONObject(["actor": author])],
                "request": JSONObject.reference(order.stored.row.reference),
                "note": isGiven ? JSONObject.texts(values["reason"]) : nil,
                "dosage": isGiven
                    ? JSONObject([
                        "text": values["dose"], "route": line.route(atMs: atMs),
                        "dose": dose ?? typed,
                    ]) : nil,
            ]), fullURL: fullURL)
    }
}

extension CareReader {
    /// A copy that reads all that an inpatient is to be given, also in its safety checks.
    func forRound() throws -> CareReader {
        var context = context
        context.isForRound = true
        return try CareReader(context: context)
    }
}
