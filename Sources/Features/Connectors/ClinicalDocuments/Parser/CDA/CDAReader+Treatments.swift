import FHIR
import FHIRXML

/// Medications, immunisations and procedures.
extension CDAReader {
    private static let statuses = [
        "active": "active", "completed": "completed", "aborted": "stopped", "suspended": "on-hold",
        "held": "on-hold", "nullified": "entered-in-error",
    ]
    /// The values of a status observation: active, on hold, no longer active, and prior history.
    private static let statedStatuses = [
        "55561003": "active", "421139008": "on-hold", "73425007": "stopped",
        "392521001": "completed", "413322009": "completed",
    ]
    /// Pharmaceutical product, and drug or medicament: negated, they say that none is known.
    private static let anyMedicine: Set<String> = ["373873005", "410942007"]
    private static let medicationList = "10160-0"
    private static let minutes = ["min": 1.0, "h": 60]

    private func product(_ node: XMLTree) -> JSONValue? {
        let product = node.at("consumable/manufacturedProduct")
        let material = product?["manufacturedMaterial"] ?? product?["manufacturedLabeledDrug"]
        return concept(material?["code"], text: text(material?["name"]))
            ?? concept(
                nil,
                text: freeText(node["text"]) ?? freeText(node.related(.freeTextSig).first?["text"]))
    }

    private func reasons(_ node: XMLTree) -> [JSONValue] {
        node.related(.indication).compactMap { concept($0["value"]) }
    }

    /// What is taken becomes a MedicationStatement, and what is intended a MedicationRequest.
    func medication(_ node: XMLTree, _ context: Context) throws -> JSONValue {
        let isRequest = node.attribute("moodCode") == "INT"
        // An active request would be listed as current medication, even with `doNotPerform`.
        if isRequest, node.isNegated {
            throw DocumentError("it says not to give a medicine", needsReview: true)
        }
        let product = product(node)
        if node.isNegated, product?.codes.contains(where: Self.anyMedicine.contains) ?? true {
            // Such as "none given during the operation".
            guard context.sectionCode ?? Self.medicationList == Self.medicationList,
                node.status != "nullified"
            else { throw DocumentError("it does not say that the patient takes no medication") }
            return JSONValue.element([
                "resourceType": "MedicationStatement", "status": "unknown",
                "medicationCodeableConcept": JSONValue.concept(
                    CodeSystems.snomed, "787481004", "No known medications"),
            ])
        }
        guard let product else { throw DocumentError("it names no medicine") }
        let span = node.all("effectiveTime").first {
            !["PIVL_TS", "EIVL_TS"].contains($0.dataType)
        }
        let status = try medicationStatus(node, isRequest: isRequest, end: span?["high"])
        var resource = JSONValue.element([
            "resourceType": isRequest ? "MedicationRequest" : "MedicationStatement",
            "status": status, "medicationCodeableConcept": product, "reasonCode": reasons(node),
        ])
        resource.set(isRequest ? "authoredOn" : "dateAsserted", authorTime(node))
        if isRequest {
            resource.set("intent", "order")
            resource.set("reportedBoolean", true)
            resource.set(
                "requester",
                JSONValue.element(["display": name(ofAssigned: node.at("author/assignedAuthor"))]))
            resource.set("dosageInstruction", [dosage(node, during: span)])
        } else {
            try setTime("effective", span, in: &resource, isPoint: false)
            resource.set("dosage", [dosage(node, during: nil)])
        }
        return resource
    }

    private func medicationStatus(_ node: XMLTree, isRequest: Bool, end: XMLTree?) throws -> String
    {
        let status = node.status.flatMap { Self.statuses[$0] } ?? "unknown"
        if node.isNegated, status != "entered-in-error" { return "not-taken" }
        if node.status == "cancelled" { return isRequest ? "cancelled" : "not-taken" }
        if node.status == "new" { return isRequest ? "draft" : "intended" }
        // Some senders mean by "completed" that the prescription has been written. They give the
        // status in an observation, or only an end that lies ahead.
        guard ["active", "completed", "unknown"].contains(status) else { return status }
        let stated = statedStatus(node, Self.statedStatuses)
        if let stated, stated != "active" { return stated }
        guard status != "active" else { return status }
        guard let today = document.date?.prefix(10), today.count == 10,
            let last = try time(end)?.prefix(10)
        else { return end?.attribute("value") == nil ? stated ?? status : status }
        let isRunning = stated == nil ? status == "completed" && last > today : last >= today
        return isRunning ? "active" : status
    }

    /// Of a dosage that cannot be mapped whole only the text is kept: a part would mislead.
    private func dosage(_ node: XMLTree, during span: XMLTree?) -> JSONValue {
        detail("coded dosage", of: node) {
            let dosage = try codedDosage(node, during: span)
            let probe = JSONValue.element([
                "resourceType": "MedicationStatement", "status": "unknown", "dosage": [dosage],
                "medicationCodeableConcept": JSONValue.element(["text": "-"]),
                "subject": JSONValue.element(["display": "-"]),
            ])
            if let problem = probe.problem { throw DocumentError(problem) }
            return dosage
        } ?? JSONValue.element(["text": text(node.related(.freeTextSig).first?["text"])])
    }

    private func schedule(_ node: XMLTree, during span: XMLTree?) throws -> JSONValue {
        let times = node.all("effectiveTime")
        var repeats = JSONValue.element(["boundsPeriod": try period(span)])
        let periodic = times.filter { $0.dataType == "PIVL_TS" && $0["period"] != nil }
        guard periodic.count <= 1 else { throw DocumentError("it has several frequencies") }
        if let every = periodic.first?["period"],
            let length = try number(every) ?? number(every["low"])
        {
            let unit = every.attribute("unit") ?? every["low"]?.attribute("unit")
            guard every["high"]?.attribute("unit") ?? unit == unit else {
                throw DocumentError("the bounds of its period have different units")
            }
            repeats.set("frequency", JSONValue.number("1"))
            repeats.set("period", length)
            repeats.set("periodMax", try number(every["high"]))
            repeats.set("periodUnit", unit)
            // "Three times a day" is written as 8 hours, at times that the institution chooses.
            if periodic[0].attribute("institutionSpecified") == "true", unit == "h",
                let hours = every.attribute("value").flatMap({ Int($0) }), hours > 0,
                24 % hours == 0
            {
                repeats.set("frequency", JSONValue.number(String(24 / hours)))
                repeats.set("period", JSONValue.number("1"))
                repeats.set("periodUnit", "d")
            }
        }
        repeats.set("when", times.map { $0["event"]?.code })
        if let offset = times.compactMap({ $0["offset"] }).first.map({ $0["low"] ?? $0 }),
            let value = offset.attribute("value")
        {
            guard let factor = offset.attribute("unit").flatMap({ Self.minutes[$0] }),
                let count = Double(value).flatMap({ UInt16(exactly: $0 * factor) })
            else { throw DocumentError("its offset is not a positive number of minutes") }
            repeats.set("offset", JSONValue.number(String(count)))
        }
        return repeats
    }

    private func codedDosage(_ node: XMLTree, during span: XMLTree?) throws -> JSONValue {
        let isInSteps = node.statements(in: "entryRelationship").contains {
            $0["doseQuantity"].map { $0.nullFlavor == nil } == true && !$0.has(.freeTextSig)
        }
        guard !isInSteps else { throw DocumentError("it has doses in nested entries") }
        let repeats = try schedule(node, during: span)
        var dose = try quantity(node["doseQuantity"]) ?? quantity(node.at("doseQuantity/center"))
        if dose?["unit"] == nil {
            dose?.set("unit", concept(node["administrationUnitCode"])?.label)
        }
        let amounts = JSONValue.element([
            "doseQuantity": dose, "doseRange": dose == nil ? try range(node["doseQuantity"]) : nil,
            "rateQuantity": try quantity(node["rateQuantity"]),
        ])
        let condition = node["precondition"]
        let reason = concept(condition?.at("criterion/value"))
        return JSONValue.element([
            "text": text(node.related(.freeTextSig).first?["text"]),
            "patientInstruction": node.related(.instruction).compactMap { text($0["text"]) }
                .joined(separator: " "),
            "timing": JSONValue.element(["event": [try time(span)], "repeat": repeats]),
            "asNeededCodeableConcept": reason,
            "asNeededBoolean": condition != nil && reason == nil ? true : nil,
            "site": concept(node["approachSiteCode"]), "route": concept(node["routeCode"]),
            "doseAndRate": [amounts],
            "maxDosePerPeriod": JSONValue.element([
                "numerator": try quantity(node.at("maxDoseQuantity/numerator")),
                "denominator": try quantity(node.at("maxDoseQuantity/denominator")),
            ]),
        ])
    }

    func immunization(_ node: XMLTree) throws -> JSONValue {
        guard let vaccine = product(node) else { throw DocumentError("it names no vaccine") }
        let status =
            switch node.status {
            case "nullified": "entered-in-error"
            case _ where node.isNegated: "not-done"
            case "aborted", "cancelled": "not-done"
            case "completed": "completed"
            default:
                throw DocumentError(
                    "its status does not say whether the vaccine was given",
                    needsReview: node.status != nil)
            }
        let product = node.at("consumable/manufacturedProduct")
        let date = try start(node["effectiveTime"])
        return JSONValue.element([
            "resourceType": "Immunization", "status": status, "vaccineCode": vaccine,
            "statusReason": concept(node.related(.refusalReason).first?["code"]),
            "occurrenceDateTime": date, "occurrenceString": date == nil ? "Unknown" : nil,
            "lotNumber": product?.at("manufacturedMaterial/lotNumberText")?.words,
            "manufacturer": JSONValue.element([
                "display": product?.at("manufacturerOrganization/name")?.words
            ]),
            "site": concept(node["approachSiteCode"]), "route": concept(node["routeCode"]),
            "doseQuantity": try quantity(node["doseQuantity"]), "reasonCode": reasons(node),
            "performer": performers(node).map { JSONValue.element(["actor": $0]) },
        ])
    }

    func procedure(_ node: XMLTree) throws -> JSONValue {
        guard let code = concept(node["code"]) else { throw DocumentError("it names no procedure") }
        let status =
            switch node.status {
            case "nullified": "entered-in-error"
            case _ where node.isNegated: "not-done"
            case "cancelled": "not-done"
            case "new": "preparation"
            case "active": "in-progress"
            default: node.status.flatMap { Self.statuses[$0] } ?? "unknown"
            }
        var resource = JSONValue.element([
            "resourceType": "Procedure", "status": status, "code": code,
            "bodySite": node.all("targetSiteCode").map { concept($0) }, "reasonCode": reasons(node),
            "outcome": concept(node["value"]),
            "performer": performers(node).map { JSONValue.element(["actor": $0]) },
        ])
        try setTime("performed", node["effectiveTime"], in: &resource)
        return resource
    }
}
