import AccessPolicy
import CivilTime
import ConsoleKit
import FHIR
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import PrescriptionsContract
import RecordStore

/// /prescribe/{id}: the form, then its warnings and the signature.
///
/// The second step posts the same values again, with the seed and time from which browser and node
/// derive one intent. A browser without a key leaves the signature to the node, as for other forms.
extension PrescriptionHandler {
    /// As for a private prescription in Germany.
    private static let validityMs = Duration.days(90).signedMs
    /// How far the ledger's clock may be behind this node's.
    private static let skewMs = Duration.minutes(1).ms

    private var fields: [Field] {
        [
            Field(
                "medication", "Medicine", isRequired: true,
                hint: "Active substance, strength and form, such as Amoxicillin 500 mg capsules."),
            Field(
                "dosage", "Directions", isRequired: true, hint: "Such as one capsule every 8 hours."
            ),
            Field("quantity", "Quantity of one supply", isRequired: true),
            Field("unit", "Unit", initial: "tablets"),
            Field(
                "repeats", "Repeats", .integer(0...Int(PrescriptionContract.repeatsMax)),
                hint: "Supplies after the first.", initial: "0"),
            Field(
                "until", "Valid until", .date,
                initial: FHIRTime.date(Int64(clamping: ledger.nowMs) + Self.validityMs)),
            Field("reason", "Diagnosis", hint: "The pharmacy does not see this."),
        ]
    }

    func prescribePage() async throws -> Response {
        try requireNoQuery()
        let patient = try await reader.read(type: "Patient", id: try call.resourceID(0))
        guard patient.sidecar.origin == nil else {
            throw NodeError(
                .conflict, "this patient record belongs to another member",
                hint: "open the patient's page and register them here first")
        }
        try ledger.requireActive()
        let person = try patient.parsed()
        let findings = try await findings(of: patient)
        let form = Form(
            "Prescribe", action: "/prescribe/\(patient.row.fhirID)", fields: fields,
            button: "Review", cancel: "/patients/\(patient.row.fhirID)"
        ) { html in
            html.styleSheet("prescriptions.css")
            html.patientLine(person)
            func list(_ kind: PrescriptionWarning.Kind) -> String {
                let names = Set(findings.filter { $0.kind == kind }.map(\.name)).sorted()
                return names.isEmpty
                    ? "None in the records that you can read" : names.joined(separator: "; ")
            }
            html.prescriptionFacts([
                ("Allergies", list(.allergy)), ("Current medicines", list(.duplicateTherapy)),
            ])
        }
        return try await answer(form: form) { values in
            try await submit(values, patient, person, form)
        }
    }

    private func submit(
        _ values: FormValues, _ patient: StoredVersion, _ person: JSONView, _ form: Form
    ) async throws -> Response {
        let text = String((values["quantity"] ?? "").map { $0 == "," ? "." : $0 })
        // In "1,000" the comma may separate thousands.
        let isAmbiguous = values["quantity"]?.split(separator: ",").dropFirst().first?.count == 3
        guard !isAmbiguous, let quantity = Amount(text: text) else {
            throw FormError("quantity", "Enter a number above 0, such as 30 or 2.5.")
        }
        if let until = values["until"], until < FHIRTime.date(Int64(clamping: ledger.nowMs)) {
            throw FormError("until", "Enter today or a later day.")
        }
        let windowMs = records.committer.windowMaxMs
        var draft = Draft(values: values, quantity: quantity, patient: patient)
        if let seed = values["seed"].flatMap({ Digest(hex: $0) }),
            let atMs = values["at"].flatMap({ UInt64($0) }), atMs <= ledger.nowMs,
            ledger.nowMs - atMs + Self.skewMs < windowMs
        {
            (draft.seed, draft.atMs) = (seed, atMs)
            if values["warned"] == nil || values["acknowledged"] != nil {
                return try await save(draft)
            }
            return try await review(draft, person, form, isUnacknowledged: true)
        }
        var random = SystemRandomNumberGenerator()
        draft.seed = .sha256(Identifier(using: &random).bytes + Identifier(using: &random).bytes)
        draft.atMs = ledger.nowMs
        return try await review(draft, person, form, isUnacknowledged: false)
    }

    private struct Draft {
        let values: FormValues
        let quantity: Amount
        let patient: StoredVersion
        var seed = Digest.zero
        var atMs: UInt64 = 0
    }

    private func content(_ draft: Draft) async throws -> [UInt8] {
        let (values, atMs) = (draft.values, Int64(clamping: draft.atMs))
        return JSONObject([
            "resourceType": "MedicationRequest", "status": "active", "intent": "order",
            "medicationCodeableConcept": JSONObject(["text": values["medication"]]),
            "subject": JSONObject.reference(draft.patient.row.reference),
            "authoredOn": Instant.format(atMs), "requester": try await author(),
            "reasonCode": values["reason"].map { [JSONObject(["text": $0])] },
            "dosageInstruction": [JSONObject(["text": values["dosage"]])],
            "dispenseRequest": JSONObject([
                "validityPeriod": JSONObject(["start": FHIRTime.date(atMs), "end": values["until"]]
                ),
                "numberOfRepeatsAllowed": values["repeats"].flatMap { Int($0) },
                "quantity": JSONObject(["value": draft.quantity, "unit": values["unit"]]),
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

    private func review(_ draft: Draft, _ person: JSONView, _ first: Form, isUnacknowledged: Bool)
        async throws -> Response
    {
        let values = draft.values
        let warnings = try await warnings(
            about: Substances(concepts: [], names: values.list("medication")), for: draft.patient,
            except: nil)
        var hidden = first.fields.map { ($0.name, values[$0.name] ?? "") }
        hidden += [("seed", "\(draft.seed)"), ("at", "\(draft.atMs)"), ("stamp", "")]
        hidden.append(("intent", "\(try await intent(draft))"))
        var fields = hidden.map { Field($0.0, "", .hidden, initial: $0.1) }
        if warnings.contains(where: { $0.kind != .incomplete }) {
            fields.append(Field("warned", "", .hidden, initial: "yes"))
            fields.append(Field("acknowledged", "Prescribe despite these warnings", .checkbox))
        }
        let stamping = try Stamping(try handlers.ledgerPerson(call), node)
        let form = Form(
            "Review and sign", action: first.action, fields: fields, button: "Sign and save",
            cancel: first.action
        ) { html in
            html.styleSheet("prescriptions.css")
            html.patientLine(person)
            html.warnings(warnings)
            html.prescriptionFacts([
                ("Medicine", values["medication"]), ("Directions", values["dosage"]),
                ("Quantity", draft.quantity.words(values["unit"])), ("Repeats", values["repeats"]),
                ("Valid until", values["until"].map(FHIRTime.words) ?? "No end date"),
                ("Diagnosis", values["reason"]),
            ])
            stamping.write(&html)
            html.script("prescribe.js")
        }
        let errors = [FormError("acknowledged", "Tick this box to continue.")]
        return await page(form: form, errors: isUnacknowledged ? errors : [])
    }

    private func save(_ draft: Draft) async throws -> Response {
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
            idempotencyKey: "prescribe-\(Digest.sha256(draft.seed.bytes))",
            base: call.serverBase, reader: reader)
        let outcome = try await records.create(
            type: "MedicationRequest", body: try await content(draft), request)
        return .saved(next: "/prescriptions/\(outcome.row?.fhirID ?? "")")
    }
}
