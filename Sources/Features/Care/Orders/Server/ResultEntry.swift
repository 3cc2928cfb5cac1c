import CairnKit

/// The form in which a department enters the result of an order, and the resources that it gives.
struct ResultEntry {
    let result: OrderResult
    let department: Department
    /// The Patient, whose age and sex determine the ranges.
    let patient: JSONView?
    let catalogue: Catalogue
    /// The day for which the form's hints hold.
    let today: String

    /// The narrative findings of a radiology study, in LOINC.
    static let findingsCode = "18782-3"
    /// How far a workstation's clock may be ahead.
    private static let clockSkewMs = Duration.minutes(10).signedMs

    private var plausibility: Plausibility { Plausibility(catalogue, patient: patient) }
    private var order: Order { result.order }
    private var analytes: [Analyte] { order.entry?.analytes ?? [] }

    /// The preliminary report or value that is updated.
    private func earlier(_ parts: [ResultPart], code: String? = nil) -> ResultPart? {
        parts.first { part in
            !part.isWithdrawn && part.stored.sidecar.origin == nil
                && code.map { part.resource["code"]?.hasCode([$0]) == true } ?? true
        }
    }

    var fields: [Field] {
        let report = earlier(result.reports)
        var fields = analytes.map { analyte in
            let range = analyte.rule(.reference, RangeSubject(patient, at: today))?.range.text
            let hints = [
                range.map { "Reference \($0)" } ?? "No reference range for this patient",
                plausibility.gap(analyte.code, unit: analyte.ucum, at: today),
            ]
            return Field(
                "value-\(analyte.code)",
                analyte.unit.isEmpty ? analyte.name : "\(analyte.name) (\(analyte.unit))",
                hint: hints.compactMap { $0 }.joined(separator: ". "),
                initial: earlier(result.values, code: analyte.code)?.number ?? "")
        }
        let isImaging = department == .radiology
        if isImaging {
            let findings = earlier(result.values, code: ResultEntry.findingsCode)
            fields.append(Field("findings", "Findings", .lines, initial: findings?.finding ?? ""))
        }
        let isMarked = report?.isCritical == true && !result.values.contains(where: \.isCritical)
        return fields + [
            Field(
                "conclusion", isImaging ? "Conclusion" : analytes.isEmpty ? "Result" : "Comment",
                .lines, isRequired: analytes.isEmpty,
                hint: analytes.isEmpty && !isImaging ? "Not checked against any range." : "",
                initial: report?.resource["conclusion"]?.string ?? ""),
            Field(
                "taken", isImaging ? "Examined" : "Specimen collected", .dateTime, isRequired: true,
                initial: report?.resource["effectiveDateTime"]?.string ?? "now"),
            Field(
                "status", "Status", .radio([("final", "Final"), ("preliminary", "Preliminary")]),
                isRequired: true, initial: "final"),
            Field(
                "critical", "Mark as critical", .checkbox,
                hint: analytes.isEmpty ? "" : "A value beyond a critical limit is marked anyway.",
                initial: isMarked ? "yes" : ""),
            Field("seen", "", .hidden, initial: result.fingerprint),
        ]
    }

    /// The errors that the generic form validation cannot detect.
    func errors(in values: FormValues, nowMs: Int64) -> [FormError] {
        var errors = [FormError]()
        for analyte in analytes {
            let name = "value-\(analyte.code)"
            if let typed = values[name], MeasuredValue(typed) == nil {
                errors.append(FormError(name, "Enter a number such as 4.2, <0.1 or >500."))
            } else if values[name] == nil, earlier(result.values, code: analyte.code) != nil {
                errors.append(FormError(name, "This value was reported. Keep it or change it."))
            }
        }
        if let first = analytes.first, analytes.allSatisfy({ values["value-\($0.code)"] == nil }),
            errors.isEmpty
        {
            errors.append(FormError("value-\(first.code)", "Enter at least one value."))
        }
        if values["status"] == "final", values["conclusion"] == nil, errors.isEmpty,
            analytes.contains(where: { values["value-\($0.code)"] == nil })
        {
            errors.append(
                FormError("conclusion", "Say why values are missing, or save as preliminary."))
        }
        if values["findings"] == nil, department == .radiology,
            earlier(result.values, code: ResultEntry.findingsCode) != nil
        {
            errors.append(FormError("findings", "These were reported. Keep them or change them."))
        }
        let takenMs = values["taken"].flatMap { FHIRTime.range($0)?.lowMs } ?? 0
        if takenMs > nowMs + ResultEntry.clockSkewMs {
            errors.append(FormError("taken", "Enter a time that is not in the future."))
        }
        return errors
    }

    /// What needs confirmation.
    ///
    /// - Throws: `FormError` for an impossible value.
    func warnings(_ values: FormValues) throws -> [String] {
        let dated = try observations(values).map {
            try $0.members.adding(["effectiveDateTime": values["taken"]]).parsed()
        }
        return try plausibility.warnings(dated) { "value-\($0)" }
    }

    /// The entries of a transaction: the values, then their report.
    func entries(_ values: FormValues, by author: JSONObject, nowMs: Int64) -> [JSONObject] {
        let common = JSONObject([
            "basedOn": [JSONObject.reference(order.stored.row.reference)],
            "status": values["status"], "subject": order.resource["subject"],
            "encounter": order.custodian == nil ? order.resource["encounter"] : nil,
            "effectiveDateTime": values["taken"], "issued": Instant.format(nowMs),
            "performer": [author],
        ])
        var entries = [JSONObject]()
        var references = [String]()
        func add(_ type: String, _ members: JSONObject, replacing part: ResultPart?) {
            var all = common
            all.add(contentsOf: members)
            guard let row = part?.stored.row else {
                let url = RandomUUID.urn()
                references.append(url)
                return entries.append(.creating(type, all, fullURL: url))
            }
            references.append(row.reference)
            entries.append(.putting(type, id: row.fhirID, all, etag: row.etag))
        }
        let observations = observations(values)
        for (code, members, _) in observations {
            add("Observation", members, replacing: earlier(result.values, code: code))
        }
        let report = earlier(result.reports)
        // Other software may have reported more values than the form has.
        let others = (report?.valueIDs ?? []).map { "Observation/\($0)" }
            .filter { !references.contains($0) }
        let isCritical = values["critical"] != nil || observations.contains(where: \.isCritical)
        let members = JSONObject([
            "category": [
                JSONObject.concept(
                    "http://terminology.hl7.org/CodeSystem/v2-0074", department.section,
                    department.title)
            ],
            "code": order.resource["code"].map { $0 as any JSONWritable }
                ?? JSONObject(["text": order.title]),
            "result": (references + others).map { JSONObject.reference($0) },
            "conclusion": values["conclusion"],
            "conclusionCode": isCritical ? [Flag.critical.concept] : nil,
        ])
        add("DiagnosticReport", members, replacing: report)
        return entries
    }

    private func observations(
        _ values: FormValues
    ) -> [(code: String, members: JSONObject, isCritical: Bool)] {
        func observation(_ code: String, _ name: String) -> JSONObject {
            let system = "http://terminology.hl7.org/CodeSystem/observation-category"
            return JSONObject([
                "category": [JSONObject.concept(system, department.observationCategory)],
                "code": Catalogue.concept(code, name),
            ])
        }
        let source = JSONObject(["url": Catalogue.sourceURL, "valueString": catalogue.source])
        var all = [(code: String, members: JSONObject, isCritical: Bool)]()
        for analyte in analytes {
            guard let value = values["value-\(analyte.code)"].flatMap(MeasuredValue.init) else {
                continue
            }
            let subject = RangeSubject(patient, at: values["taken"])
            let range = analyte.rule(.reference, subject)?.range
            let flag =
                analyte.rule(.critical, subject)?.range.criticalFlag(value) ?? range?.flag(value)
            var members = observation(analyte.code, analyte.name)
            members.add("valueQuantity", analyte.quantity(value.digits, value.comparator))
            members.add("interpretation", flag.map { [$0.concept] })
            if let range {
                let low = analyte.quantity(range.low)
                let high = analyte.quantity(range.high)
                members.add(
                    "referenceRange",
                    [JSONObject(["extension": [source], "low": low, "high": high])])
            }
            all.append((analyte.code, members, flag?.isCritical == true))
        }
        // The checks that depend on pregnancy read Observations, not a report's conclusion.
        if let test = order.entry, analytes.isEmpty, Pregnancy.observationCodes.contains(test.code)
        {
            let members = observation(test.code, test.name).adding([
                "valueString": values["conclusion"]
            ])
            all.append((test.code, members, false))
        }
        if department == .radiology, let findings = values["findings"] {
            let members = observation(Self.findingsCode, "Findings").adding([
                "valueString": findings
            ])
            all.append((ResultEntry.findingsCode, members, false))
        }
        return all
    }
}

extension Analyte {
    fileprivate func quantity(_ digits: String, _ comparator: String? = nil) -> JSONObject {
        JSONObject([
            "value": ExactDecimal(typed: digits), "comparator": comparator, "unit": unit,
            "system": "http://unitsofmeasure.org", "code": ucum,
        ])
    }

    fileprivate func quantity(_ limit: Double?) -> JSONObject? {
        limit.map { quantity(ValueRange.digits($0)) }
    }
}

extension Flag {
    fileprivate var concept: JSONObject { .concept(Flag.system, rawValue, display) }
}

extension Catalogue {
    /// A CodeableConcept in LOINC. The catalogue's names are not LOINC's, so they are its text.
    static func concept(_ code: String, _ name: String) -> JSONObject {
        JSONObject(["coding": [JSONObject.coding(loinc, code)], "text": name])
    }
}
