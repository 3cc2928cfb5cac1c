import CairnKit
import Formulary

/// One of this member's current prescriptions, with the doses that were recorded of it.
private struct RoundLine {
    let order: MedicationEntry
    /// MedicationAdministrations of this medicine, the newest first.
    let doses: [CareRecord]
    /// The severe alerts for this prescription.
    var alerts: [String] = []

    /// The prefix of this line's field names. It includes the order's version, so that no dose is
    /// recorded against a changed order.
    var prefix: String { "order-\(order.stored.row.fhirID)-\(order.stored.row.version)." }
    private var given: [CareRecord] { doses.filter { $0.reading.state == "completed" } }

    /// `nil` for a taper.
    var step: JSONView? {
        order.json.items("dosageInstruction").count == 1
            ? order.json["dosageInstruction"]?.first : nil
    }
    var dose: JSONView? { step?["doseAndRate"]?.first?["doseQuantity"] }
    var doseText: String? { QuantityView(dose)?.displayText }

    /// The prescribed number of doses per period; `nil` unless the directions are coded.
    private var rate: (count: Int, ms: Int64)? {
        let rule = step?["timing"]?["repeat"]
        let hours = ["h": 1.0, "d": 24, "wk": 168, "mo": 720]
        guard let period = rule?["period"]?.double, (0.1...1_000).contains(period),
            let unit = hours[rule?["periodUnit"]?.string ?? ""]
        else { return nil }
        return (
            max(1, rule?["frequency"]?.integer ?? 1),
            Duration.minutes(Int(period * unit * 60)).signedMs
        )
    }

    var fields: [Field] {
        let history = doses.prefix(4).map { dose in
            let earlier = self.given.drop { $0.id != dose.id }.dropFirst()
            let isEarly = isSoon(atMs: dose.startMs, after: Array(earlier)) == true
            let given = line(
                isEarly ? "⚠ Given early" : "Given", dose.json["dosage"]?["text"]?.filled)
            return line(
                dose.json["statusReason"]?.first?.concept ?? given, Local.minute(dose.startMs))
        }
        let outcomes = [
            ("given", "Given"), ("Withheld", "Withheld"), ("Refused", "Refused"),
            ("none", "Not now"),
        ]
        return [
            Field(
                "outcome", ([line(order.title, order.detail)] + alerts).joined(separator: " ⚠ "),
                .radio(outcomes),
                hint: history.isEmpty ? "No dose is recorded." : history.joined(separator: "; "),
                initial: "none"),
            Field("dose", "Dose given", initial: doseText ?? ""),
            Field("reason", "Reason or remark"),
        ].map { $0.prefixed(prefix) }
    }

    /// Whether a dose at this time is too close to those given; `nil` unless the directions are
    /// coded.
    private func isSoon(atMs ms: Int64, after given: [CareRecord]) -> Bool? {
        let eighths: Int64 = step?.choice("asNeeded").map { $0.value.bool != false } == true ? 8 : 7
        let gaps = given.map { abs(ms - $0.startMs) }
        // Scheduled rounds may run early or late, but an as-needed interval is a strict limit.
        return rate.map { rate in
            gaps.contains { $0 < rate.ms / Int64(rate.count) * 2 / 3 }
                || gaps.count { $0 < rate.ms / 8 * eighths } >= rate.count
        }
    }

    /// Why a dose should not be given at this time.
    func warnings(atMs ms: Int64, dose typed: String) -> [String] {
        var warnings = order.caveat.map { ["it is \($0)"] } ?? []
        if let doseText, typed != doseText {
            warnings.append("\(typed) is not the prescribed \(doseText)")
        }
        if ms < (order.startMs ?? ms) - LocalTime.toleranceMs {
            warnings.append("it was not prescribed yet at that time")
        }
        // With free-text directions, any earlier dose causes a warning.
        if isSoon(atMs: ms, after: given) ?? true,
            let last = given.min(by: { abs(ms - $0.startMs) < abs(ms - $1.startMs) })
        {
            warnings.append(
                "a dose was given on \(Local.minute(last.startMs)); check that another is due")
        }
        return warnings.map { "\(order.title): \($0)." }
    }
}

extension EntryForm {
    static let round = EntryForm(
        name: "round", label: translatable("Medication round"), title: "Medication round",
        hint: "Only what is prescribed at this site is listed. The medication list has the rest.",
        roles: CareRoles.clinicians,
        isTranslated: false, next: { _ in "/care/ward" },
        fields: { try await $0.roundLines().flatMap(\.fields) + [.time("Time")] },
        entries: { chart, values in
            let chosen = values.values.filter {
                $0.key.hasSuffix(".outcome") && $0.value != ["none"]
            }
            let lines = try await chart.roundLines().filter { chosen[$0.prefix + "outcome"] != nil }
            guard lines.count == chosen.count else {
                throw FormError(
                    nil, "A prescription has just been changed or stopped. Read the list again.")
            }
            guard !lines.isEmpty else { throw FormError(nil, "Record at least one dose.") }
            let time = try chart.handler.past("time", values)
            var entries = [JSONObject]()
            for line in lines {
                do {
                    entries.append(
                        try await chart.administration(line, values.within(line.prefix), at: time))
                } catch let error as FormError {
                    throw error.prefixed(line.prefix)
                }
            }
            return entries
        })
}

extension Chart {
    fileprivate func roundLines() async throws -> [RoundLine] {
        let list = try await MedicationList(of: patient.stored.row.record, in: handler.reader)
        guard list.unread.isEmpty else { throw CareReader.unreadable }
        let doses = try await handler.search(
            "MedicationAdministration",
            [
                ("patient", patient.id), ("status", "completed,not-done"),
                ("_sort", "-effective-time"),
            ], atMost: SearchQuery.countMax)
        var lines = list.current.filter {
            $0.stored.row.type == "MedicationRequest" && $0.stored.sidecar.origin == nil
        }.map { order in
            // A changed prescription is a new record, and its predecessor's doses still count.
            let requests = [
                order.stored.row.reference,
                order.json.reference("priorPrescription")?.literal ?? "",
            ]
            return RoundLine(
                order: order,
                doses: doses.filter {
                    $0.json.reference("request")?.literal.map(requests.contains) == true
                        || $0.reading.name?.lowercased() == order.name?.lowercased()
                })
        }
        for (place, order) in lines.map(\.order).enumerated() {
            let report = try await SafetyHandler(handler.context).safetyCheck(
                ProposedMedicine(resource: order.json), for: patient.stored,
                except: [order.stored.row.record])
            lines[place].alerts = report.alerts.filter { $0.severity == .severe }.map(\.text)
        }
        return lines
    }

    fileprivate func administration(_ line: RoundLine, _ values: FormValues, at time: String?)
        async throws -> JSONObject
    {
        let order = line.order
        let isGiven = values["outcome"] == "given"
        if isGiven {
            guard let dose = values["dose"] else {
                throw FormError("dose", "Enter the dose that was given.")
            }
            confirm(
                line.warnings(atMs: LocalTime(time)?.ms ?? handler.nowMs, dose: dose) + line.alerts)
        } else if values["outcome"] == "Withheld", values["reason"] == nil {
            throw FormError("reason", "Say why it was withheld.")
        }
        let dose = values["dose"] == line.doseText ? line.dose.map { JSONObject(copying: $0) } : nil
        let parts = values["dose"]?.wholeMatch(of: /([0-9.,]+) ?(\D.*)/)
        let typed = parts.flatMap { parts in
            DecimalText(typed: String(parts.1)).map {
                JSONObject(["value": $0, "unit": String(parts.2)])
            }
        }
        guard !isGiven || dose ?? typed != nil else {
            throw FormError("dose", "Enter a number and a unit, such as 500 mg.")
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
                } ?? .text(order.title),
                "subject": subject, "context": encounter, "effectiveDateTime": time,
                "performer": [JSONObject(["actor": author])],
                "request": JSONObject.reference(order.stored.row.reference),
                "note": isGiven ? JSONObject.texts(values["reason"]) : nil,
                "dosage": isGiven
                    ? JSONObject([
                        "text": values["dose"], "route": line.step?["route"], "dose": dose ?? typed,
                    ]) : nil,
            ]))
    }
}
