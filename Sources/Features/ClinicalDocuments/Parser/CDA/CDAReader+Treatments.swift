/// Medications, immunisations and procedures.
extension CDAReader {
    private static let statuses = [
        "active": "active", "completed": "completed", "aborted": "stopped", "suspended": "on-hold",
        "held": "on-hold", "nullified": "entered-in-error",
    ]
    /// Pharmaceutical product, and drug or medicament: negated, they say that none is known.
    private static let anyMedicine: Set<String> = ["373873005", "410942007"]

    private func product(_ node: XMLNode) -> FHIRValue? {
        let product = node.at("consumable/manufacturedProduct")
        let material = product?["manufacturedMaterial"] ?? product?["manufacturedLabeledDrug"]
        return concept(material?["code"], text: material?["name"]?.words)
    }

    private func reasons(_ node: XMLNode) -> [FHIRValue] {
        node.related(.indication).compactMap { concept($0["value"]) }
    }

    /// What is taken becomes a MedicationStatement, and what is intended a MedicationRequest.
    func medication(_ node: XMLNode) throws -> FHIRValue {
        let isRequest = node.attribute("moodCode") == "INT"
        // An active request would be listed as current medication, even with `doNotPerform`.
        if isRequest, node.isNegated { throw DocumentError("it says not to give a medicine") }
        let product = product(node)
        if node.isNegated, product?.codes.contains(where: Self.anyMedicine.contains) ?? true {
            return FHIRValue([
                "resourceType": "MedicationStatement", "status": "unknown",
                "medicationCodeableConcept": FHIRValue.concept(
                    CodeSystems.snomed, "787481004", "No known medications"),
            ])
        }
        guard let product else { throw DocumentError("it names no medicine") }
        var status = node.status.flatMap { Self.statuses[$0] } ?? "unknown"
        if node.status == "cancelled" { status = isRequest ? "cancelled" : "not-taken" }
        if node.isNegated, status != "entered-in-error" { status = "not-taken" }
        let span = node.all("effectiveTime").first {
            !["PIVL_TS", "EIVL_TS"].contains($0.dataType)
        }
        var resource = FHIRValue([
            "resourceType": isRequest ? "MedicationRequest" : "MedicationStatement",
            "status": status, "medicationCodeableConcept": product, "reasonCode": reasons(node),
        ])
        resource.set(isRequest ? "authoredOn" : "dateAsserted", try time(node.at("author/time")))
        if isRequest {
            resource.set("intent", "order")
            resource.set("reportedBoolean", true)
            resource.set(
                "requester",
                FHIRValue(["display": name(ofAssigned: node.at("author/assignedAuthor"))]))
            resource.set("dosageInstruction", [try dosage(node, during: span)])
        } else {
            try setTime("effective", span, in: &resource, isPoint: false)
            resource.set("dosage", [try dosage(node, during: nil)])
        }
        return resource
    }

    private func dosage(_ node: XMLNode, during span: XMLNode?) throws -> FHIRValue {
        let times = node.all("effectiveTime")
        var repeats = FHIRValue(["boundsPeriod": try period(span)])
        if let every = times.first(where: { $0.dataType == "PIVL_TS" })?["period"],
            let length = try number(every) ?? number(every["low"])
        {
            repeats.set("frequency", FHIRValue.literal("1"))
            repeats.set("period", length)
            repeats.set("periodMax", try number(every["high"]))
            repeats.set("periodUnit", every.attribute("unit") ?? every["low"]?.attribute("unit"))
        }
        repeats.set("when", times.map { $0["event"]?.code })
        var dose = try quantity(node["doseQuantity"])
        if dose?["unit"] == nil {
            dose?.set("unit", concept(node["administrationUnitCode"])?.label)
        }
        let amounts = FHIRValue([
            "doseQuantity": dose, "doseRange": dose == nil ? try range(node["doseQuantity"]) : nil,
            "rateQuantity": try quantity(node["rateQuantity"]),
        ])
        let condition = node["precondition"]
        let reason = concept(condition?.at("criterion/value"))
        return FHIRValue([
            "text": text(node.related(.freeTextSig).first?["text"]),
            "patientInstruction": node.related(.instruction).compactMap { text($0["text"]) }
                .joined(separator: " "),
            "timing": FHIRValue(["event": [try time(span)], "repeat": repeats]),
            "asNeededCodeableConcept": reason,
            "asNeededBoolean": condition != nil && reason == nil ? true : nil,
            "site": concept(node["approachSiteCode"]), "route": concept(node["routeCode"]),
            "doseAndRate": [amounts],
            "maxDosePerPeriod": FHIRValue([
                "numerator": try quantity(node.at("maxDoseQuantity/numerator")),
                "denominator": try quantity(node.at("maxDoseQuantity/denominator")),
            ]),
        ])
    }

    func immunization(_ node: XMLNode) throws -> FHIRValue {
        guard let vaccine = product(node) else { throw DocumentError("it names no vaccine") }
        let status =
            switch node.status {
            case "nullified": "entered-in-error"
            case _ where node.isNegated: "not-done"
            case "aborted", "cancelled": "not-done"
            case "completed": "completed"
            default: throw DocumentError("its status does not say whether the vaccine was given")
            }
        let product = node.at("consumable/manufacturedProduct")
        let date = try start(node["effectiveTime"])
        return FHIRValue([
            "resourceType": "Immunization", "status": status, "vaccineCode": vaccine,
            "statusReason": concept(node.related(.refusalReason).first?["code"]),
            "occurrenceDateTime": date, "occurrenceString": date == nil ? "Unknown" : nil,
            "lotNumber": product?.at("manufacturedMaterial/lotNumberText")?.words,
            "manufacturer": FHIRValue([
                "display": product?.at("manufacturerOrganization/name")?.words
            ]),
            "site": concept(node["approachSiteCode"]), "route": concept(node["routeCode"]),
            "doseQuantity": try quantity(node["doseQuantity"]), "reasonCode": reasons(node),
            "performer": performers(node).map { FHIRValue(["actor": $0]) },
        ])
    }

    func procedure(_ node: XMLNode) throws -> FHIRValue {
        guard let code = concept(node["code"]) else { throw DocumentError("it names no procedure") }
        let status =
            switch node.status {
            case "nullified": "entered-in-error"
            case _ where node.isNegated: "not-done"
            case "cancelled": "not-done"
            case "active": "in-progress"
            default: node.status.flatMap { Self.statuses[$0] } ?? "unknown"
            }
        var resource = FHIRValue([
            "resourceType": "Procedure", "status": status, "code": code,
            "bodySite": node.all("targetSiteCode").map { concept($0) }, "reasonCode": reasons(node),
            "outcome": concept(node["value"]),
            "performer": performers(node).map { FHIRValue(["actor": $0]) },
        ])
        try setTime("performed", node["effectiveTime"], in: &resource)
        return resource
    }
}
