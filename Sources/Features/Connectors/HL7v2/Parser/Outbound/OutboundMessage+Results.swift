extension OutboundMessage {
    /// A DiagnosticReport as an ORU^R01.
    ///
    /// - Parameter order: the ServiceRequest that it is based on, for the placer's order number.
    package init(
        report: FHIRValue, patient: FHIRValue, observations: [FHIRValue], order: FHIRValue?,
        tables: MappingTables
    ) {
        self.init("ORU^R01^ORU_R01", of: [report] + observations, tables)
        add("PID", identity(of: patient))
        let placer = number("PLAC", of: report) ?? order.map(placerNumber) ?? ""
        let filler = number("FILL", of: report) ?? text(report["id"]) + "^CAIRN"
        let status = report["status"]?.text ?? ""
        // HL7 has one code for every change after the final report, and one for a withdrawal.
        let nearest = [
            "amended": "corrected", "appended": "corrected", "entered-in-error": "cancelled",
        ]
        let section = report["category"]?.items.flatMap { $0["coding"]?.items ?? [] }
            .first { $0["system"]?.text == Conversions.tablePrefix + "0074" }
        add("ORC", [1: "RE", 2: placer, 3: filler])
        add(
            "OBR",
            [
                1: "1", 2: placer, 3: filler, 4: coded(report["code"]), 7: effective(report),
                22: time(report["issued"]), 24: text(section?["code"]),
                25: tables.source(of: nearest[status] ?? status, in: "report-status") ?? "R",
            ])
        if let conclusion = report["conclusion"] { add("NTE", [1: "1", 3: text(conclusion)]) }
        var count = 0
        for observation in observations {
            addObservation(observation, isWithdrawn: status == "entered-in-error", &count)
        }
        for form in report["presentedForm"]?.items ?? [] where form["data"] != nil {
            let type = (form["contentType"]?.text ?? "").prefix { $0 != ";" }
            let parts: [String] = type.split(separator: "/").map { String($0) } + ["", ""]
            let data =
                [""] + parts.prefix(2).map(encoding.escaped) + ["Base64", text(form["data"])]
            count += 1
            let state = status == "entered-in-error" ? "W" : "F"
            add(
                "OBX",
                [1: "\(count)", 2: "ED", 3: coded(report["code"]), 5: joined(data), 11: state])
        }
    }

    /// One OBX for its value, and one for each component.
    private mutating func addObservation(
        _ observation: FHIRValue, isWithdrawn: Bool, _ count: inout Int
    ) {
        let status = isWithdrawn ? "entered-in-error" : observation["status"]?.text
        let components = observation["component"]?.items ?? []
        let hasValue = components.isEmpty || !value(observation).type.isEmpty
        for part in (hasValue ? [observation] : []) + components {
            let (type, content, quantity) = value(part)
            let flags = (part["interpretation"]?.items ?? []).map { text($0.at("coding.code")) }
            count += 1
            add(
                "OBX",
                [
                    1: "\(count)", 2: type, 3: coded(part["code"]), 5: content, 6: unit(quantity),
                    7: range(part["referenceRange"]?.items.first), 8: joined(flags, "~"),
                    11: tables.source(of: status, in: "observation-status") ?? "R",
                    14: effective(observation),
                ])
        }
        for (index, note) in (observation["note"]?.items ?? []).enumerated() {
            add("NTE", [1: "\(index + 1)", 3: text(note["text"])])
        }
    }

    private func value(_ part: FHIRValue) -> (type: String, content: String, quantity: FHIRValue?) {
        if let quantity = part["valueQuantity"] {
            let number = text(quantity["value"])
            guard let comparator = quantity["comparator"] else { return ("NM", number, quantity) }
            return ("SN", joined([text(comparator), number]), quantity)
        }
        let pairs = [
            ("valueRange", "low", "-", "high"), ("valueRatio", "numerator", ":", "denominator"),
        ]
        for (name, first, separator, second) in pairs {
            guard let pair = part[name] else { continue }
            let numbers = [first, second].map { text(pair[$0]?["value"]) }
            return (
                "SN", joined(["", numbers[0], separator, numbers[1]]), pair[first] ?? pair[second]
            )
        }
        if let concept = part["valueCodeableConcept"] { return ("CWE", coded(concept), nil) }
        if let moment = part["valueDateTime"] { return ("TS", time(moment), nil) }
        if let number = part["valueInteger"] { return ("NM", text(number), nil) }
        guard let other = part["valueString"] ?? part["valueBoolean"] ?? part["valueTime"] else {
            return ("", "", nil)
        }
        return (other.text?.contains(where: \.isNewline) == true ? "FT" : "ST", text(other), nil)
    }

    private func range(_ range: FHIRValue?) -> String {
        let (low, high) = (text(range?.at("low.value")), text(range?.at("high.value")))
        if low.isEmpty, high.isEmpty { return text(range?["text"]) }
        return low.isEmpty ? "<=" + high : high.isEmpty ? ">=" + low : low + "-" + high
    }

    /// When it was observed. `clinicalDate` would fall back to `issued`, which is OBR-22.
    private func effective(_ resource: FHIRValue) -> String {
        time(
            resource["effectiveDateTime"] ?? resource["effectiveInstant"]
                ?? resource.at("effectivePeriod.start"))
    }
}
