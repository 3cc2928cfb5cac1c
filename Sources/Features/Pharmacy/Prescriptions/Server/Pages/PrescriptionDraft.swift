import CairnKit
import Formulary
import PrescriptionsContract
import Terminology

/// A prescription between its form and its record.
extension PrescriptionHandler {
    /// As for a private prescription in Germany.
    static let validityMs = Duration.days(90).signedMs
    /// How far the ledger's clock may be behind this node's.
    static let skewMs = Duration.minutes(1).ms

    /// The identifier system by which a repeated submission finds what the first one stored.
    static let draftSystem = "urn:cairn:prescription-form"

    /// The unit that the form suggests. It is shown translated, and stored in English.
    static let usualUnit = "tablets"

    func draft(
        _ values: FormValues, _ dosage: Dosage, _ patient: StoredVersion,
        _ former: FormerPrescription?
    ) throws -> Draft {
        let (quantity, usage, needed) = try quantities(values, dosage)
        if let until = values["until"], until < FHIRTime.date(Int64(clamping: ledger.nowMs)) {
            throw FormError("until", localized("Enter today or a later day."))
        }
        let windowMs = records.committer.windowMaxMs
        var random = SystemRandomNumberGenerator()
        var draft = Draft(
            values: values, quantity: quantity, dosage: dosage, usage: usage, needed: needed,
            patient: patient,
            former: former,
            seed: .sha256(Identifier(using: &random).bytes + Identifier(using: &random).bytes),
            atMs: ledger.nowMs)
        draft.more.add("encounter", try reader.openVisit(of: patient.row))
        if let seed = values["seed"].flatMap({ Digest(hex: $0) }),
            let atMs = values["at"].flatMap({ UInt64($0) }), atMs <= ledger.nowMs,
            ledger.nowMs - atMs + Self.skewMs < windowMs
        {
            draft.seed = seed
            draft.atMs = atMs
            draft.isReviewed = true
        }
        return draft
    }

    private func quantities(_ values: FormValues, _ dosage: Dosage) throws -> (
        Amount, MedicineUsage?, needed: Amount?
    ) {
        let typed = values["quantity"] ?? ""
        let usage = try SafetyHandler(context).formulary().usage(
            of: ProposedMedicine(text: values["medication"] ?? "", dose: dosage.text))
        let needed = dosage.days.flatMap { usage?.quantity(days: $0) }.flatMap { Amount(text: $0) }
        guard
            let quantity = typed.isEmpty && values["repeats"] ?? "0" == "0"
                ? needed : Amount(typed: typed)
        else {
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

    struct Draft {
        let values: FormValues
        let quantity: Amount
        let dosage: Dosage
        let usage: MedicineUsage?
        /// For the whole course.
        let needed: Amount?
        let patient: StoredVersion
        let former: FormerPrescription?
        var seed: Digest
        var atMs: UInt64
        /// Whether seed and time are those of a recent review.
        var isReviewed = false
        /// Elements that replace those of the form.
        var more = JSONObject()

        var key: String { "\(Digest.sha256(seed.bytes))" }

        var eachDose: String? {
            usage.flatMap {
                Amount(text: $0.dose)?.shown(
                    $0.dose == "1" && ["tablets", "capsules"].contains($0.unit)
                        ? String($0.unit.dropLast()) : $0.unit)
            }
        }

        var unit: String? {
            if values["quantity"] == nil { return usage?.unit }
            let usual = PrescriptionHandler.usualUnit
            let names = Language.offered.map {
                Language.$current.withValue($0) { translatedTerm(usual) }
            }
            return values["unit"].map { names.contains($0) ? usual : $0 }
        }

        /// The validity ends with the course at the latest: safety checks ignore a finished course,
        /// so it must not be dispensed either.
        var until: String? {
            let end = dosage.endMs(startMs: Int64(clamping: atMs)).map { FHIRTime.date($0) }
            return [values["until"], end].compactMap(\.self).min()
        }
    }

    func content(_ draft: Draft) async throws -> [UInt8] {
        let values = draft.values
        let atMs = Int64(clamping: draft.atMs)
        let former = draft.former
        let same = former?.medicine == values["medication"] ? former : nil
        let medicine =
            try same?.concept.map { JSONObject(copying: $0) }
            ?? node.terms.term("medication", .medicine, in: values)?.concept
        let author = try await author().parsed()
        var order = JSONObject([
            "resourceType": "MedicationRequest",
            "meta": AlertOverride.meta(former?.source.found.data.sensitivity.codes ?? []),
            "identifier": [JSONObject.identifier(Self.draftSystem, draft.key)],
            "status": "active", "intent": "order", "medicationCodeableConcept": medicine,
            "subject": JSONObject.reference(draft.patient.row.reference),
            "authoredOn": Instant.format(atMs),
            "requester": author.setting([
                "display": author["display"]?.string ?? values["prescriber"]
            ]),
            "reasonCode": values["reason"].map { [JSONObject(["text": $0])] },
            "dosageInstruction": [draft.dosage.json(startMs: atMs)],
            "substitution": same?.order.json["substitution"],
            "priorPrescription": former.map { JSONObject.reference($0.row.reference) },
            "dispenseRequest": JSONObject([
                "validityPeriod": JSONObject(["start": FHIRTime.date(atMs), "end": draft.until]),
                "numberOfRepeatsAllowed": values["repeats"].flatMap { Int($0) },
                "quantity": JSONObject(["value": draft.quantity, "unit": draft.unit]),
            ]),
        ])
        for (name, value) in draft.more.members { order[name] = value }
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
        let hidden: [(String, String)] = [
            ("seed", "\(draft.seed)"), ("at", "\(draft.atMs)"), ("stamp", ""),
            ("intent", "\(try await intent(draft))"),
        ]
        let checked = Field(
            "checked", localized("I have checked this medicine myself"), .checkbox, isRequired: true
        )
        return hidden.map { Field($0, "", .hidden, initial: $1) }
            + (report.recognised ? [] : [checked]) + OpenAlerts(report).fields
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
        let outcome = try await records.create(
            type: "MedicationRequest", body: try await content(draft), request)
        guard let row = outcome.row, let source = try await issuer.source(row.record) else {
            throw NodeError(.gone, "this prescription is no longer here")
        }
        let reason = open.reason(in: draft.values.override)
        if let reason { try await override(open, of: source, reason: reason) }
        if let former = draft.former { try await end(former, reason: draft.values["changeReason"]) }
        try await issuer.synchronize(
            row.record, issuing: !source.isEnded && (open.isEmpty || reason != nil))
        return row
    }
}
