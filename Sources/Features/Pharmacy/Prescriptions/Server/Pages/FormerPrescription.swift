import CairnKit
import Formulary

/// The prescription that a new one renews or changes.
struct FormerPrescription {
    let source: Issuer.Source
    let concept: JSONView?
    let isChange: Bool
    /// As the medication list has it.
    let entry: MedicationEntry
    /// Whether a current prescription already continues it.
    let hasSuccessor: Bool
    /// Who stopped it and why, in a sentence; `nil` if nobody did.
    let stop: String?
    /// Sentences on the other entries of its treatment, which a change leaves as they are.
    let others: [String]

    var order: MedicationOrder { source.order }
    var row: VersionRow { source.found.row }
    var medicine: String? { concept?.concept ?? order.medicine }
    var query: String { "?\(isChange ? "change" : "renew")=\(row.fhirID)" }

    var kind: TreatmentPlan.Kind? {
        order.json["courseOfTherapyType"]?.code.flatMap { TreatmentPlan.Kind(rawValue: $0) }
    }

    var repeats: Int {
        order.json["dispenseRequest"]?["numberOfRepeatsAllowed"]?.numberText.flatMap { Int($0) }
            ?? 0
    }

    /// The stated duration of one supply.
    var supplyDays: Int? {
        let length = order.json["dispenseRequest"]?.quantity("expectedSupplyDuration")
        return length?.code == "d" ? length?.digits.flatMap { Int($0) } : nil
    }

    /// The duration that the form suggests. A change does not begin a course again.
    func days(nowMs: Int64) -> Int? {
        guard kind != .longTerm else { return supplyDays }
        guard let days = Dosage.entry(of: order.json).days else { return nil }
        return min(days, rest(from: nowMs)?.days ?? days)
    }

    /// What is left of a course that is changed. Its days are rounded up.
    func rest(from startMs: Int64) -> (days: Int, endMs: Int64)? {
        let isWholeCourse = repeats == 0 || kind == .course && supplyDays == nil
        guard isChange, isWholeCourse, kind != .longTerm, Dosage.entry(of: order.json).days != nil,
            let endMs = entry.regimen.endMs, endMs > startMs
        else { return nil }
        return (days: Duration.milliseconds(endMs - startMs - 1).wholeDays + 1, endMs: endMs)
    }

    /// Whether its coded timing says more than the form's fields can, such as a time of day.
    var hasUncopiedSchedule: Bool {
        let isCopied = Dosage.entry(of: order.json).frequency != nil
        return order.json.items("dosageInstruction").compactMap { $0["timing"]?["repeat"] }
            .contains { timing in
                ["timeOfDay", "when", "dayOfWeek"].contains { timing[$0] != nil }
                    || timing["period"] != nil && !isCopied
            }
    }

    /// For the prescriber, before signing.
    var consequence: String? {
        guard !order.isEnded else { return nil }
        let name = [medicine, DosageText.shown(order.json)].compactMap { $0 }.filter { !$0.isEmpty }
        return localized("\(Local.joined(name)). That prescription ends, with what is left of it.")
    }

    /// What the review says of its hold.
    var hold: String? {
        guard entry.isOnHold else { return nil }
        let note = entry.statusNote
        let details = [note.reason, note.person, note.time.map { Local.day($0) }]
            .compactMap(\.self)
        let sentence = localized(
            "It stays on hold, and is neither given nor dispensed until somebody resumes it.")
        return details.isEmpty
            ? sentence : sentence + " " + localized("Reason: \(Local.joined(details))")
    }

    /// Why nothing can take its place any more, if that is so.
    var refusal: FormError? {
        guard order.isEnded else { return nil }
        let reason = order.json["statusReason"]?.concept ?? ""
        let isReplaced = hasSuccessor || reason == "Renewed" || reason.hasPrefix("Changed: ")
        guard isChange || isReplaced else { return nil }
        let sentences: [String?] = [
            localized("The prescription that this one replaces has ended meanwhile."), stop,
            localized("Check the medication list."),
        ]
        return FormError(nil, sentences.compactMap(\.self).joined(separator: " "))
    }
}

extension PrescriptionHandler {
    /// What the query's `renew` or `change` names.
    func former(for patient: StoredVersion) async throws -> FormerPrescription? {
        let parameters = try parameters
        try parameters.requireOnly([parameters.value("change") == nil ? "renew" : "change"])
        let named = ["renew", "change"].compactMap { name in
            parameters.value(name).map { (name, [$0]) }
        }
        return try await former(in: FormValues(Dictionary(named) { $1 }), for: patient)
    }

    /// What a form's `renew` or `change` names.
    func former(in values: FormValues, for patient: StoredVersion) async throws
        -> FormerPrescription?
    {
        let changed = values["change"]
        guard let id = changed ?? values["renew"] else { return nil }
        guard let source = try await issuer.source(await record(named: id).row.record),
            let subject = source.found.data.subject,
            try reader.combined(patient.row.record).subjects.contains(subject)
        else {
            throw NodeError(
                .conflict, "this prescription is for another patient",
                hint: "choose one from the patient's medication list")
        }
        let list = try await MedicationList(
            asRecordedFor: patient.row.record, in: reader, withPast: true)
        let row = source.stored.row
        let listed = (list.current + list.past).first {
            $0.stored.row.record == row.record && $0.stored.row.version == row.version
        }
        let entry = try listed ?? MedicationEntry(source.stored, nowMs: nowMs)
        let others = try Treatments(services).notices(
            beside: [entry], among: changed == nil ? [] : list.current)
        return FormerPrescription(
            source: source, concept: try await issuer.concept(of: source), isChange: changed != nil,
            entry: entry, hasSuccessor: list.successor(of: row) != nil,
            stop: await stopSentence(entry), others: others)
    }

    private var nowMs: Int64 { Int64(clamping: ledger.nowMs) }

    /// The last stop of a prescription's ingredients since the earlier visit that it is dated in.
    func stop(since draft: Draft, of resource: JSONView) async throws -> String? {
        guard draft.time.isPast else { return nil }
        let names = try ProposedMedicine(resource: resource).ingredients(services)
        let list = try await MedicationList(
            asRecordedFor: draft.patient.row.record, in: reader, withPast: true)
        var stops = [(atMs: Int64, sentence: String)]()
        for entry in list.current + list.past where entry.state != .prohibited {
            let atMs: Int64 =
                entry.statusNote.time.flatMap(FHIRTime.range)?.highMs
                ?? entry.stored.row.lastUpdatedMs
            guard atMs >= draft.time.ms, entry.json["statusReason"]?.concept != "Renewed",
                let sentence = await stopSentence(entry),
                try !Treatments(services).treatment(of: entry).isDisjoint(with: names)
            else { continue }
            stops.append((atMs: atMs, sentence: "\(entry.title): \(sentence)"))
        }
        return stops.max { $0.atMs < $1.atMs }?.sentence
    }

    private func stopSentence(_ entry: MedicationEntry) async -> String? {
        let stated = entry.json["status"]?.string ?? ""
        let isStopped = ["cancelled", "stopped", RecordStatus.enteredInError].contains(stated)
        guard entry.reportedStop != nil || isStopped else { return nil }
        let note = entry.statusNote
        var person = note.person
        if person == nil, isStopped {
            person = await name(of: entry.stored.sidecar.author, isOwn: false)
        }
        let who = person ?? localized("somebody else")
        let day = note.time.map { Local.day($0) } ?? Local.day(entry.stored.row.lastUpdatedMs)
        let status = isStopped ? stated.replacing("-", with: " ") : "reported stopped"
        let why = note.reason ?? translated(status)
        return localized("Stopped by \(who) on \(day): \(why).")
    }

    /// What a new prescription takes over from the one that it replaces.
    func continuation(of former: FormerPrescription, by draft: Draft) throws -> JSONObject {
        let formulary = try SafetyHandler(context).formulary()
        let medicine = draft.values["medication"] ?? ""
        let isSame =
            former.medicine == medicine
            || formulary.product(medicine).hasSubstances(
                of: formulary.product(former.medicine ?? ""))
        return former.entry.continuation(isSameMedicine: isSame, nowMs: draft.writtenMs)
    }

    /// Stores a prescription and ends the version that its review showed, or does neither.
    func replace(_ former: FormerPrescription, by draft: Draft, _ request: WriteRequest)
        async throws -> VersionRow?
    {
        let reason = draft.values["changeReason"]
        if let saved = try savedRow(of: draft) {
            try await finish(former, reason: reason)
            return saved
        }
        let type = "MedicationRequest"
        let body = try await content(draft)
        guard !former.order.isEnded else {
            return try await records.create(type: type, body: body, request).row
        }
        // With the review's time, a repeated submission is the same request.
        let stop = try await ending(former, reason: reason, atMs: Int64(clamping: draft.atMs))
        let order = try JSONDocument(parsing: body).root
        var row: VersionRow?
        do {
            if request.stamp == nil {
                row = try await BundleProcessor(records, request)
                    .write([.entry("POST", type, resource: order), stop]).first?.row
            } else {
                // A prescriber's own signature covers one record. It has no token yet.
                row = try await records.create(type: type, body: body, request).row
                try await write([stop])
            }
        } catch let error as NodeError where error.code == .preconditionFailed {
            if let row {
                let void = order.setting(["id": row.fhirID, "status": RecordStatus.enteredInError])
                try await write([.updating(row.reference, with: void, etag: row.etag)])
            }
            throw NodeError(
                .conflict, translatable("the prescription that this one replaces has just changed"),
                hint: translatable("check the medication list, and review it again"))
        }
        try await issuer.synchronize(former.row.record)
        return row
    }

    /// Ends it, in the record and on the ledger, if its successor was saved without that.
    func finish(_ former: FormerPrescription, reason: String?) async throws {
        if former.hasSuccessor, !former.order.isEnded {
            try await write([try await ending(former, reason: reason, atMs: nowMs)])
        }
        try await issuer.synchronize(former.row.record)
    }

    private func ending(_ former: FormerPrescription, reason: String?, atMs: Int64) async throws
        -> JSONObject
    {
        let prescriber = try await author()
        return try MedicationEntry(former.source.stored, nowMs: atMs).stopping(
            reason: former.isChange ? "Changed: \(reason ?? "")" : "Renewed", by: prescriber,
            nowMs: atMs)
    }
}
