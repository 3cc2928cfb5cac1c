import CairnKit
import Formulary
import PrescriptionsContract
import Terminology

extension SafetyAlert {
    /// Enough against accidents.
    private static let markDigits = 6

    /// Stands for it in a review. One text may tell of several records, so their number counts.
    var mark: String {
        let content = "\(severity.rawValue) \(records.count) \(text)"
        return String("\(Digest.sha256(Array(content.utf8)))".prefix(Self.markDigits))
    }
}

extension SafetyReport {
    /// What fits into a hidden field.
    private static let marksMax = 60

    /// Its alerts' marks. One digest stands for too many, and for none, as a field needs a value.
    var marks: String {
        let all = alerts.map(\.mark).sorted().joined(separator: "-")
        return (1...Self.marksMax).contains(alerts.count)
            ? all : "\(Digest.sha256(Array(all.utf8)))"
    }
}

/// A prescription between its form and its record.
extension PrescriptionHandler {
    /// How far the ledger's clock may be behind this node's.
    static let skewMs = Duration.minutes(1).ms

    /// The identifier system by which a repeated submission finds what the first one stored.
    static let draftSystem = "urn:cairn:prescription-form"

    /// The unit that the form suggests. It is shown translated, and stored in English.
    static let usualUnit = "tablets"

    func draft(
        _ values: FormValues, _ dosage: Dosage, _ patient: StoredVersion,
        _ former: FormerPrescription?, at time: EntryTime
    ) throws -> Draft {
        let (quantity, usage, needed) = try quantities(values, dosage)
        if let until = values["until"], until < time.day {
            throw FormError("until", localized("Enter today or a later day."))
        }
        if values["endless"] != nil, values["until"] != nil {
            throw FormError("until", localized("Clear this, or No end date."))
        }
        let unit = Self.unit(in: values, usage)
        let lastingDays = dosage.isAsNeeded ? nil : Self.days(of: quantity, unit, usage)
        let plan = try TreatmentPlan(dosage, values, lastingDays: lastingDays, former: former)
        let windowMs = records.committer.windowMaxMs
        var random = SystemRandomNumberGenerator()
        var draft = Draft(
            values: values, quantity: quantity, unit: unit, plan: plan, usage: usage,
            needed: needed, patient: patient, former: former, time: time,
            seed: .sha256(Identifier(using: &random).bytes + Identifier(using: &random).bytes),
            atMs: ledger.nowMs)
        draft.more.add("encounter", time.encounter)
        if let seed = values["seed"].flatMap({ Digest(hex: $0) }),
            let atMs = values["at"].flatMap({ UInt64($0) }), atMs <= ledger.nowMs,
            ledger.nowMs - atMs + Self.skewMs < windowMs
        {
            draft.seed = seed
            draft.atMs = atMs
            draft.isReviewed = true
        }
        let startMs = draft.startMs
        draft.plan.keepEnd(of: former, startMs: startMs)
        return draft
    }

    private func quantities(_ values: FormValues, _ dosage: Dosage) throws -> (
        Amount, MedicineUsage?, needed: Amount?
    ) {
        let typed = values["quantity"] ?? ""
        let usage = try SafetyHandler(context).formulary().usage(
            of: ProposedMedicine(text: values["medication"] ?? "", dose: dosage.text))
        let needed = dosage.days.flatMap { usage?.quantity(days: $0) }.flatMap { Amount(text: $0) }
        guard let quantity = typed.isEmpty ? needed : Amount(typed: typed) else {
            throw FormError(
                "quantity",
                DecimalText.ambiguity(typed)
                    ?? localized("Enter a number above 0, such as 30 or 2.5."))
        }
        if !typed.isEmpty, usage?.unit == "mL", values["unit"] == translatedTerm(Self.usualUnit) {
            throw FormError("unit", localized("This is a liquid: give the quantity in mL."))
        }
        return (quantity, usage, needed)
    }

    private static func unit(in values: FormValues, _ usage: MedicineUsage?) -> String? {
        if values["quantity"] == nil { return usage?.unit }
        let names = Language.offered.map {
            Language.$current.withValue($0) { translatedTerm(usualUnit) }
        }
        return values["unit"].map { names.contains($0) ? usualUnit : $0 }
    }

    /// How long a quantity lasts; `nil` unless the directions use it up regularly, in its unit.
    private static func days(of quantity: Amount, _ unit: String?, _ usage: MedicineUsage?) -> Int?
    {
        // Whole weeks, so that nothing is rounded for a weekly medicine.
        let sampleDays = 28
        guard let usage, let text = usage.quantity(days: sampleDays), let used = Amount(text: text)
        else { return nil }
        let units: Set<String> = [unit ?? usualUnit, usage.unit]
        guard units.count == 1 || units == ["tablets", "capsules"] else { return nil }
        return max(1, Int(clamping: quantity.thousandths * UInt64(sampleDays) / used.thousandths))
    }

    struct Draft {
        let values: FormValues
        let quantity: Amount
        let unit: String?
        var plan: TreatmentPlan
        let usage: MedicineUsage?
        /// For the duration that was entered.
        let needed: Amount?
        let patient: StoredVersion
        let former: FormerPrescription?
        let time: EntryTime
        var seed: Digest
        /// The time of its signature.
        var atMs: UInt64
        /// Whether seed and time are those of a recent review.
        var isReviewed = false
        /// Elements that replace those of the form.
        var more = JSONObject()
        /// The stop that signing would undo, in a sentence. The prescriber must confirm that.
        var stop: String?

        var key: String { "\(Digest.sha256(seed.bytes))" }

        var eachDose: String? {
            usage.flatMap {
                Amount(text: $0.dose)?.shown(
                    $0.dose == "1" && ["tablets", "capsules"].contains($0.unit)
                        ? String($0.unit.dropLast()) : $0.unit)
            }
        }

        /// The time of its visit, if that was on an earlier day.
        var writtenMs: Int64 { time.isPast ? time.ms : Int64(clamping: atMs) }

        var written: EntryTime { time.isPast ? time : EntryTime(nowMs: writtenMs) }

        /// The start of the prescription that it replaces, if that is still to come.
        var deferredMs: Int64? {
            let startMs = former?.entry.startMs ?? .min
            return startMs > Int64(clamping: atMs) && former?.order.isEnded == false ? startMs : nil
        }

        var startMs: Int64 { deferredMs ?? writtenMs }
        var until: String? { plan.lastDay(values, startMs: startMs) }
        var validity: JSONObject { JSONObject(["start": written.day, "end": until]) }
    }

    /// What an earlier submission of the same review has stored.
    func savedRow(of draft: Draft) throws -> VersionRow? {
        let key = TokenMatch.exact(system: Self.draftSystem, code: draft.key)
        let query = IndexQuery(
            type: "MedicationRequest", clauses: [.token(parameter: "identifier", anyOf: [key])],
            limit: 1)
        return try records.index.rows(query, in: .whole).first?.row
    }

    func content(_ draft: Draft) async throws -> [UInt8] {
        let values = draft.values
        let plan = draft.plan
        let former = draft.former
        let same = former?.medicine == values["medication"] ? former : nil
        let medicine =
            try same?.concept.map { JSONObject(copying: $0) }
            ?? node.terms.term("medication", .medicine, in: values)?.concept
        let author = try await author().parsed()
        let dosage = plan.dosage.json(startMs: draft.startMs, isDeferred: draft.deferredMs != nil)
        let supply = plan.statedSupplyDays.map { days in
            JSONObject([
                "value": days, "unit": "days", "system": "http://unitsofmeasure.org", "code": "d",
            ])
        }
        var order = JSONObject([
            "resourceType": "MedicationRequest",
            "meta": AlertOverride.meta(former?.source.found.data.sensitivity.codes ?? []),
            "identifier": [JSONObject.identifier(Self.draftSystem, draft.key)],
            "status": "active", "intent": "order", "medicationCodeableConcept": medicine,
            "subject": JSONObject.reference(draft.patient.row.reference),
            "authoredOn": draft.written.text,
            "requester": author.setting([
                "display": author["display"]?.string ?? values["prescriber"]
            ]),
            "reasonCode": values["reason"].map { [JSONObject(["text": $0])] },
            "courseOfTherapyType": plan.kind?.concept, "dosageInstruction": [dosage],
            "substitution": same?.order.json["substitution"],
            "priorPrescription": former.map { JSONObject.reference($0.row.reference) },
            "dispenseRequest": JSONObject([
                "validityPeriod": draft.validity,
                "numberOfRepeatsAllowed": values["repeats"].flatMap { Int($0) },
                "quantity": JSONObject(["value": draft.quantity, "unit": draft.unit]),
                "expectedSupplyDuration": supply,
            ]),
        ])
        let kept = try former.map { try continuation(of: $0, by: draft) } ?? JSONObject()
        for (name, value) in kept.members + draft.more.members { order[name] = value }
        return order.bytes
    }

    func stamp(_ draft: Draft) throws -> StampedRequest {
        let fromMs = draft.atMs - Self.skewMs
        var stamp = StampedRequest(
            seed: draft.seed, author: caller.person, notBeforeMs: fromMs,
            notAfterMs: fromMs + records.committer.windowMaxMs)
        stamp.byElements = try ledger.state.takesElements()
        return stamp
    }

    /// The id of the intent that `save` will submit.
    func intent(_ draft: Draft) async throws -> Digest {
        let content = try await content(draft)
        let stamp = try stamp(draft)
        let commitment =
            stamp.byElements
            ? Commitment(content: content, secret: stamp.secret(0)) {
                ElementLines.visit(content, $0)
            }
            : Commitment(content: content, secret: stamp.secret(0))
        let intent = stamp.intent(
            network: records.committer.network, channel: records.committer.channel,
            writes: [.init(commitment: commitment, conditional: false)], first: 0)
        return Intent.id(of: intent.bytes)
    }

    /// What a review passes on to the signature, and what it asks.
    func signingFields(_ draft: Draft, _ report: SafetyReport) async throws -> [Field] {
        var hidden: [(String, String)] = [
            ("seed", "\(draft.seed)"), ("at", "\(draft.atMs)"), ("stamp", ""),
            ("intent", "\(try await intent(draft))"), ("shownAlerts", report.marks),
        ]
        if let former = draft.former { hidden.append(("replaces", "\(former.row.version)")) }
        var fields = hidden.map { Field($0, "", .hidden, initial: $1) }
        if draft.stop != nil {
            let label = localized("Prescribe it again, although it was stopped")
            fields.append(Field("restart", label, .checkbox, isRequired: true))
        }
        if !report.recognised {
            let label = localized("I have checked this medicine myself")
            fields.append(Field("checked", label, .checkbox, isRequired: true))
        }
        return fields + OpenAlerts(report).fields
    }

    /// Each step can be repeated, and the token comes last.
    func save(_ draft: Draft, overriding open: OpenAlerts) async throws -> VersionRow {
        var signed: StampedRequest?
        if let text = draft.values["stamp"] {
            guard let bytes = Hex.decode(text),
                let wire = try? Wire.decode(
                    WireStamp.self, from: bytes, what: "stamp", limitBytes: bytes.count),
                let given = try? EStamp(wire)
            else { throw NodeError(.badRequest, "the signature is malformed") }
            var stamp = try stamp(draft)
            stamp.scheme = given.scheme
            stamp.key = given.key
            stamp.signature = given.signature
            signed = stamp
        }
        var request = WriteRequest(
            caller: caller, stamp: signed,
            idempotencyKey: "prescribe-\(draft.key)",
            base: call.serverBase, reader: reader)
        // A check now would find the prescription that this one is about to replace.
        request.isReviewed = true
        let saved: VersionRow?
        if let former = draft.former {
            saved = try await replace(former, by: draft, request)
        } else {
            let body = try await content(draft)
            saved = try await records.create(type: "MedicationRequest", body: body, request).row
        }
        guard let row = saved, let source = try await issuer.source(row.record) else {
            throw NodeError(.gone, "this prescription is no longer here")
        }
        let reason = open.reason(in: draft.values.override)
        if let reason { try await override(open, of: source, reason: reason) }
        try await issuer.synchronize(
            row.record, issuing: !source.isEnded && (open.isEmpty || reason != nil))
        return row
    }
}
