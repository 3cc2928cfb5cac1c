import CairnKit
import ClaimRules

/// The forms that submit a Claim. Each starts from a draft, which a clerk completes.
extension InsuranceHandler {
    func visitForm() async throws -> Response {
        let visit = try await read("Encounter", id)
        let procedures = try await opened(
            performed("Procedure", [("encounter", id), ("status", "completed")]))
        let day = ServiceDay.first(of: visit["period"]?["start"]?.string) ?? today
        func line(_ service: JSONObject, from start: String?, to end: String?) -> JSONObject {
            var line = service
            line.add(
                contentsOf: .serviced(
                    from: ServiceDay.first(of: start) ?? day, to: ServiceDay.first(of: end)))
            line.add("encounter", [JSONObject.reference("Encounter/\(id)")])
            return line
        }
        let stay = JSONObject([
            "productOrService": visit["type"]?.first ?? JSONObject(["text": "Visit"])
        ])
        var items = [line(stay, from: day, to: visit["period"]?["end"]?.string)]
        for procedure in procedures {
            let service = JSONObject([
                "productOrService": procedure["code"], "bodySite": procedure["bodySite"]?.first,
            ])
            let start = Reading(resource: procedure).time.start
            let end = procedure["performedPeriod"]?["end"]?.string
            items.append(line(service, from: start, to: end))
        }
        let type =
            visit["class"]?["code"]?.isString("IMP") == true ? "institutional" : "professional"
        let draft = try draft(type, patient: visit["subject"], JSONObject(["item": items]))
        return try await claimForm("Submit a claim", "/bill-visit/\(id)", draft)
    }

    func dispenseForm() async throws -> Response {
        let dispense = try await read("MedicationDispense", id)
        let item = JSONObject([
            "productOrService": dispense["medicationCodeableConcept"]
                ?? JSONObject(["text": Reading(resource: dispense).title]),
            "servicedDate": ServiceDay.first(of: dispense["whenHandedOver"]?.string) ?? today,
            "quantity": dispense["quantity"],
        ])
        let evidence = JSONObject([
            "sequence": 1,
            "category": JSONObject.concept(
                ClaimResources.hl7 + "claiminformationcategory", "info"),
            "valueReference": JSONObject.reference("MedicationDispense/\(id)"),
        ])
        let draft = try draft(
            "pharmacy", patient: dispense["subject"],
            JSONObject(["supportingInfo": [evidence], "item": [item]]))
        return try await claimForm("Submit a claim", "/bill-dispense/\(id)", draft)
    }

    func authorisationForm() async throws -> Response {
        _ = try await read("Patient", id)
        let draft = try draft(
            "professional", use: .preauthorization, patient: JSONObject.reference("Patient/\(id)"),
            JSONObject())
        return try await claimForm("Request authorisation", "/billing/\(id)/authorisation", draft)
    }

    func correctionForm() async throws -> Response {
        let claim = try await claim(for: .correct, "corrected")
        let draft = try claim.resource.correcting(id).parsed()
        return try await claimForm(
            "Correct a claim", claim.path + "/correct", draft, corrected: claim)
    }

    func secondaryForm() async throws -> Response {
        let claim = try await service.viewer.claim(reader, id)
        guard claim.hasRest else {
            throw NodeError(
                .conflict, "this claim leaves no share for a second insurer",
                hint: ClaimStatus.queue.union([.submitted]).contains(claim.status)
                    ? "wait for the first insurer's decision" : nil)
        }
        let draft = try claim.resource.setting(["related": nil]).parsed()
        return try await claimForm(
            "Bill a second insurer", claim.path + "/secondary", draft, primary: claim)
    }

    private func draft(
        _ type: String, use: ClaimContent.Use = .claim, patient: (any JSONWritable)?,
        _ members: JSONObject
    ) throws -> JSONView {
        var claim = JSONObject([
            "resourceType": "Claim", "status": "active",
            "type": JSONObject.concept(ClaimResources.hl7 + "claim-type", type),
            "use": use.rawValue,
            "patient": patient, "created": today,
            "provider": Self.member("\(node.identity.member)"),
            "priority": JSONObject.concept(ClaimResources.hl7 + "processpriority", "normal"),
        ])
        claim.add(contentsOf: members)
        return try claim.parsed()
    }

    /// The Patient that a draft names; `nil` at a pharmacy that has no record of them.
    private func patient(of draft: JSONView) async throws -> (id: String, name: String)? {
        guard let id = draft.reference("patient")?.id(ofType: "Patient") else { return nil }
        do {
            return (id, try await read("Patient", id).personName)
        } catch let error as NodeError where error.code == .notFound {
            return nil
        }
    }

    private func claimForm(
        _ title: String, _ path: String, _ draft: JSONView, corrected: ClaimView? = nil,
        primary: ClaimView? = nil
    ) async throws -> Response {
        let patient = try await patient(of: draft)
        let lines = ClaimLineFields(draft, today: today)
        let policies =
            patient == nil
            ? [] : try await service.policyRegister.policies(reader, patient: patient?.id)
        var fields = corrected == nil ? [try insurerField(policies, except: primary?.insurer)] : []
        if patient == nil, corrected == nil {
            fields += [
                Field(
                    "name", "Patient's full name", isRequired: true,
                    initial: draft["patient"]?["display"]?.string ?? ""),
                Field(
                    "policy", "Policy number", isRequired: true,
                    hint: "On the patient's policy page."),
            ]
        }
        let currency =
            (corrected ?? primary)?.content?.currency
            ?? policies.lazy.compactMap(\.plan.currency).first
        fields.append(Field("currency", "Currency", isRequired: true, initial: currency ?? "USD"))
        let back = (corrected ?? primary)?.path ?? patient.map { "/billing/\($0.id)" } ?? "/claims"
        let form = Form(
            title, action: path, fields: fields + lines.fields, button: "Send to insurer",
            cancel: back
        ) { html in
            html.styleSheet("insurance.css")
            html.element("p", [("class", "lead claim-entry")]) { html in
                if let patient { html.element("strong", patient.name + ". ") }
                html.text(
                    lines.isClaim
                        ? "A line without an amount is left out." : "Amounts are optional.")
                html.text(" A line's quantity and total are those of all its days.")
            }
            if let corrected, corrected.paid > 0 {
                html.paragraph(
                    "The \(corrected.money(corrected.paid)) already paid count towards the "
                        + "correction. Any excess is to be refunded.", style: "alert")
            }
            if patient != nil, corrected == nil, !policies.contains(where: { $0.status == .active })
            {
                html.paragraph(
                    "No active policy is known here. Check eligibility first, or write a "
                        + "cash invoice under Cash desk.",
                    style: "alert")
            }
        }
        return try await answer(form) { values in
            var members = try lines.members(values)
            if corrected == nil {
                members.add(contentsOf: try parties(values, isSecondary: primary != nil))
            }
            var claim = JSONObject(
                copying: draft, without: ["id", "meta", "text", "identifier", "total"])
            for (name, value) in members.members { claim[name] = value }
            return try await service.submitter.submit(
                reader, body: claim.bytes, idempotencyKey: values.idempotencyKey
            )
            .first?.path ?? back
        }
    }

    /// `insurer` and `insurance`, and `patient` where a policy number stands for them.
    private func parties(_ values: FormValues, isSecondary: Bool) throws -> JSONObject {
        let policy = try values["policy"].map { typed -> JSONObject in
            let number = typed.lowercased().filter { !$0.isWhitespace }
            guard try service.ledger.find(number, isPolicy: true) != nil else {
                throw FormError("policy", "No policy has this number.")
            }
            return JSONObject(["identifier": JSONObject.identifier(PolicyView.system, number)])
        }
        let first = JSONObject([
            "sequence": 1, "focal": false, "coverage": JSONObject(["display": "Primary policy"]),
        ])
        let focal = JSONObject([
            "sequence": isSecondary ? 2 : 1, "focal": true,
            "coverage": policy ?? JSONObject(["display": "The patient's policy"]),
        ])
        var patient = policy
        patient?.add("display", values["name"])
        return JSONObject([
            "patient": patient, "insurer": Self.member(values["insurer"]),
            "insurance": isSecondary ? [first, focal] : [focal],
        ])
    }
}

extension JSONView {
    /// This Claim as a new one, which replaces a submitted claim.
    func correcting(_ id: String) -> JSONObject {
        let prior = JSONObject([
            "claim": JSONObject.reference("Claim/\(id)"),
            "relationship": JSONObject.concept(
                ClaimResources.hl7 + "ex-relatedclaimrelationship", "prior"),
        ])
        var claim = JSONObject(copying: self, without: ["id", "text", "related"])
        claim.add("related", [prior])
        return claim
    }
}
