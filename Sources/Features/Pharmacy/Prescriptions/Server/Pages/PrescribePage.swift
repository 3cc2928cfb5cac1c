import CairnKit
import Formulary
import PrescriptionsContract
import Terminology

/// /prescribe/{id}: the form, then the safety check and the signature.
///
/// The second step posts the same values again, with the seed and time from which browser and node
/// derive one intent. A browser without a key leaves the signature to the node, as for other forms.
extension PrescriptionHandler {
    /// As for a private prescription in Germany.
    private static let validityMs = Duration.days(90).signedMs
    /// How far the ledger's clock may be behind this node's.
    private static let skewMs = Duration.minutes(1).ms

    /// The identifier system by which a repeated submission finds what the first one stored.
    private static let draftSystem = "urn:cairn:prescription-form"

    /// The unit that the form suggests. It is shown translated, and stored in English.
    private static let usualUnit = "tablets"

    private func fields(_ former: FormerPrescription?) async -> [Field] {
        let order = former?.order
        let unit = order.map { $0.unit ?? "" } ?? Self.usualUnit
        var fields =
            Field(
                "medication", localized("Medicine"), isRequired: true,
                hint: localized(
                    "Active substance, strength and form, such as Amoxicillin 500 mg capsules.")
            ).typeAhead(.medicine, initial: former?.medicine.map { Term(display: $0) })
            + Dosage.fields(from: order?.json)
        fields += [
            Field(
                "quantity", localized("Quantity of one supply"),
                hint: localized("Leave it empty to calculate it from dose, strength and duration."),
                initial: DecimalText.editable(order?.quantity?.digits ?? "")),
            Field(
                "unit", localized("Unit"),
                initial: unit == Self.usualUnit ? translatedTerm(unit) : unit),
            Field(
                "repeats", localized("Repeats"), .integer(0...Int(PrescriptionContract.repeatsMax)),
                hint: localized("Supplies after the first."),
                initial: order?.json["dispenseRequest"]?["numberOfRepeatsAllowed"]?.numberText
                    ?? "0"),
            Field(
                "until", localized("Valid until"), .date,
                hint: localized("At the latest, it ends with the course."),
                initial: FHIRTime.date(Int64(clamping: ledger.nowMs) + Self.validityMs)),
            Field(
                "reason", localized("Diagnosis"),
                hint: localized("The pharmacy does not see this."),
                initial: order?.json["reasonCode"]?.first?.concept ?? ""),
        ]
        if former?.isChange == true {
            fields.append(
                Field("changeReason", localized("Reason for the change"), isRequired: true))
        }
        if await name(of: caller.person, isOwn: false) == nil {
            let hint = localized(
                "Your account has no name, and a prescription must name its prescriber.")
            fields.append(Field("prescriber", localized("Your name"), isRequired: true, hint: hint))
        }
        return fields
    }

    func prescribePage() async throws -> Response {
        let patient = try await reader.read(type: "Patient", id: try call.resourceID(0))
        guard patient.sidecar.origin == nil else {
            throw NodeError(
                .conflict, "this patient record belongs to another member",
                hint: "open the patient's page and register them here first")
        }
        try ledger.requireActive()
        let former = try await former(for: patient)
        guard try !issuer.isDeceased(patient.row.record) else {
            let isPost = call.head.method == .post
            return await page(title: localized("Prescribe"), status: isPost ? .conflict : .ok) {
                html in
                html.styleSheet("prescriptions.css")
                html.alert(Issuer.deceased.sentences)
            }
        }
        let profile = try await SafetyHandler(context).prescribingProfile(of: patient)
        let held = try await reader.heldOrders(
            among: profile.medicines.compactMap { try records.index.current(record: $0.record) })
        let form = Form(
            former.map {
                $0.isChange ? localized("Change a prescription") : localized("Renew a prescription")
            }
                ?? localized("Prescribe"),
            action: "/prescribe/\(patient.row.fhirID)" + (former?.query ?? ""),
            fields: await fields(former), button: localized("Review"),
            cancel: "/patients/\(patient.row.fhirID)"
        ) { html in
            html.styleSheet("prescriptions.css")
            func list(_ entries: [MedicationProfile.Entry]) -> String {
                entries.isEmpty
                    ? localized("None in the records that you can read")
                    : Set(
                        entries.map {
                            $0.name
                                + (held.contains($0.record) ? " (\(translated("on hold")))" : "")
                        }
                    ).sorted().joined(separator: "; ")
            }
            html.prescriptionFacts([
                (localized("Allergies"), list(profile.allergies)),
                (localized("Current medicines"), list(profile.medicines)),
                (
                    localized("Problems and results"),
                    profile.relevant.isEmpty ? nil : profile.relevant.joined(separator: "; ")
                ),
                (
                    localized("Missing"),
                    profile.gaps.isEmpty ? nil : profile.gaps.map(translated).joined(separator: " ")
                ),
                (localized("Replaces"), former?.consequence),
            ])
        }
        return try await answer(form: form) { values in
            guard values["back"] == nil else { return await page(form: form, draft: values) }
            return try await submit(values, patient, former, form)
        }
    }

    private func submit(
        _ values: FormValues, _ patient: StoredVersion, _ former: FormerPrescription?, _ form: Form
    ) async throws -> Response {
        let dosage = try Dosage(values)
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
        var isReviewed = false
        if let seed = values["seed"].flatMap({ Digest(hex: $0) }),
            let atMs = values["at"].flatMap({ UInt64($0) }), atMs <= ledger.nowMs,
            ledger.nowMs - atMs + Self.skewMs < windowMs
        {
            (draft.seed, draft.atMs, isReviewed) = (seed, atMs, true)
        }
        let key = TokenMatch.exact(system: Self.draftSystem, code: draft.key)
        let query = IndexQuery(
            type: "MedicationRequest", clauses: [.token(parameter: "identifier", anyOf: [key])],
            limit: 1)
        let saved = try records.index.rows(query, in: .whole).first?.row
        if let former, former.isChange, former.order.isEnded, saved == nil {
            throw FormError(
                nil, localized("The prescription that you are changing has ended meanwhile."))
        }
        let order = try MedicationOrder(await content(draft))
        let report = try await SafetyHandler(context).safetyCheck(
            ProposedMedicine(resource: order.json), for: patient,
            except: Set([saved?.record].compactMap(\.self)), replacing: former?.row.record)
        let open = OpenAlerts(report)
        guard isReviewed, report.recognised || values["checked"] != nil,
            open.isEmpty || open.reason(in: values.override) != nil
        else {
            return try await review(draft, order, report, form)
        }
        return try await save(draft, overriding: open)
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

    private struct Draft {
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

        var key: String { "\(Digest.sha256(seed.bytes))" }

        var unit: String? {
            if values["quantity"] == nil { return usage?.unit }
            let usual = PrescriptionHandler.usualUnit
            let names = Language.offered.map {
                Language.$current.withValue($0) { translatedTerm(usual) }
            }
            return values["unit"].map { names.contains($0) ? usual : $0 }
        }

        /// A finished course is in no check, so it must not be dispensed either.
        var until: String? {
            let end = dosage.endMs(startMs: Int64(clamping: atMs)).map { FHIRTime.date($0) }
            return [values["until"], end].compactMap(\.self).min()
        }
    }

    private func content(_ draft: Draft) async throws -> [UInt8] {
        let (values, atMs, former) = (draft.values, Int64(clamping: draft.atMs), draft.former)
        let same = former?.medicine == values["medication"] ? former : nil
        let medicine =
            try same?.concept.map { JSONObject(copying: $0) }
            ?? node.terms.term("medication", .medicine, in: values)?.concept
        let author = try await author().parsed()
        return JSONObject([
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
        ]).bytes
    }

    private func stamp(_ draft: Draft) throws -> StampedRequest {
        let fromMs = draft.atMs - Self.skewMs
        var stamp = StampedRequest(
            seed: draft.seed, author: caller.person, notBeforeMs: fromMs,
            notAfterMs: fromMs + records.committer.windowMaxMs)
        stamp.byElements = try ledger.state.takesElements()
        return stamp
    }

    /// The id of the intent that `save` will submit.
    private func intent(_ draft: Draft) async throws -> Digest {
        let (content, stamp) = (try await content(draft), try stamp(draft))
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

    private func review(
        _ draft: Draft, _ order: MedicationOrder, _ report: SafetyReport, _ first: Form
    ) async throws -> Response {
        func hidden(_ pairs: [(String, String)]) -> [Field] {
            pairs.map { Field($0.0, "", .hidden, initial: $0.1) }
        }
        let (values, open) = (draft.values, OpenAlerts(report))
        let typed = first.fields.map { ($0.name, values[$0.name] ?? "") }
        let signing = [
            ("seed", "\(draft.seed)"), ("at", "\(draft.atMs)"), ("stamp", ""),
            ("intent", "\(try await intent(draft))"),
        ]
        let stamping = try Stamping(try handlers.ledgerPerson(call), node)
        let confirmation =
            report.recognised
            ? []
            : [
                Field(
                    "checked", localized("I have checked this medicine myself"), .checkbox,
                    isRequired: true)
            ]
        let errors = open.errors(in: values)
        return await page(
            title: localized("Review and sign"), kind: "form",
            status: errors.isEmpty ? .ok : .unprocessableContent
        ) { html in
            html.styleSheet("prescriptions.css")
            html.safetyReport(report)
            let mark = order.concept?["coding"] == nil ? " (" + localized("uncoded") + ")" : ""
            html.prescriptionFacts([
                (localized("Medicine"), order.medicine.map { $0 + mark }),
                (localized("Directions"), DosageText.shown(order.json)),
                (
                    localized("Each dose"),
                    draft.usage.flatMap { Amount(text: $0.dose)?.shown($0.unit) }
                ),
                (localized("Quantity"), draft.quantity.shown(draft.unit)),
                (localized("The course needs"), draft.needed?.shown(draft.usage?.unit)),
                (localized("Repeats"), values["repeats"]),
                (localized("Valid until"), draft.until.map(Local.date) ?? localized("No end date")),
                (localized("Diagnosis"), values["reason"]),
                (localized("Prescriber"), order.requester?.display),
                (localized("Replaces"), draft.former?.consequence),
            ])
            stamping.write(&html)
            html.script("prescribe.js")
            Form(
                "", action: first.action,
                fields: hidden(typed + signing) + confirmation + open.fields,
                button: localized("Sign and save"), cancel: first.cancel
            ).write(&html, errors: errors)
            html.element("div", [("class", "rx-back")]) { html in
                Form(
                    "", action: first.action, fields: hidden(typed + [("back", "yes")]),
                    button: localized("Edit the prescription")
                ).write(&html)
            }
        }
    }

    /// Each step can be repeated, and the token comes last.
    private func save(_ draft: Draft, overriding open: OpenAlerts) async throws -> Response {
        var signed: StampedRequest?
        if let text = draft.values["stamp"] {
            guard let bytes = Hex.decode(text),
                let wire = try? Wire.decode(
                    WireStamp.self, from: bytes, what: "stamp", limitBytes: bytes.count),
                let given = try? EStamp(wire)
            else { throw NodeError(.badRequest, "the signature is malformed") }
            var stamp = try stamp(draft)
            (stamp.scheme, stamp.key, stamp.signature) = (given.scheme, given.key, given.signature)
            signed = stamp
        }
        let request = WriteRequest(
            caller: caller, stamp: signed,
            idempotencyKey: "prescribe-\(draft.key)",
            base: call.serverBase, reader: reader)
        let outcome = try await records.create(
            type: "MedicationRequest", body: try await content(draft), request)
        guard let row = outcome.row, let source = try await issuer.source(row.record) else {
            throw NodeError(.gone, "this prescription is no longer here")
        }
        if let reason = open.reason(in: draft.values.override) {
            try await override(open, of: source, reason: reason)
        }
        if let former = draft.former { try await end(former, reason: draft.values["changeReason"]) }
        try await issuer.synchronize(row.record, issuing: !source.isEnded)
        return .saved(next: "/prescriptions/\(row.fhirID)")
    }
}
