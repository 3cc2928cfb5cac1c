import CairnKit
import Formulary
import PrescriptionsContract
import Terminology

/// /prescribe/{id}: the form, then the safety check and the signature.
///
/// The second step posts the same values again, with the seed and time from which browser and node
/// derive one intent. A browser without a key leaves the signature to the node, as for other forms.
extension PrescriptionHandler {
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
        let waits = try await reader.waits(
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
                                + (waits[$0.record]?.caveat.map { " (\(translated($0)))" } ?? "")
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
        let draft = try draft(values, Dosage(values), patient, former)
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
        guard draft.isReviewed, report.recognised || values["checked"] != nil,
            open.isEmpty || open.reason(in: values.override) != nil
        else {
            return try await review(draft, order, report, form)
        }
        return .saved(next: "/prescriptions/\(try await save(draft, overriding: open).fhirID)")
    }

    private func review(
        _ draft: Draft, _ order: MedicationOrder, _ report: SafetyReport, _ first: Form
    ) async throws -> Response {
        func hidden(_ pairs: [(String, String)]) -> [Field] {
            pairs.map { Field($0.0, "", .hidden, initial: $0.1) }
        }
        let values = draft.values
        let open = OpenAlerts(report)
        let typed = first.fields.map { ($0.name, values[$0.name] ?? "") }
        let signing = try await signingFields(draft, report)
        let stamping = try Stamping(try handlers.ledgerPerson(call), node)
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
                    draft.eachDose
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
                fields: hidden(typed) + signing,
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
}
