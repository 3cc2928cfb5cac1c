import FHIR

/// A DiagnosticReport as an ORU^R01 of version 2.5.1, in UTF-8.
package struct ResultMessage {
    private let tables: MappingTables
    private let encoding = Encoding()
    private var lines: [String] = []

    /// The message, with CR after each segment.
    package var bytes: [UInt8] { Array(lines.map { $0 + "\r" }.joined().utf8) }

    /// - Parameters:
    ///   - order: the ServiceRequest that it is based on, for the placer's order number.
    ///   - facility: MSH-4.
    ///   - tables: their code maps are read backwards.
    package init(
        report: FHIRValue, patient: FHIRValue, observations: [FHIRValue], order: FHIRValue?,
        facility: String, controlID: String, tables: MappingTables
    ) {
        self.tables = tables
        add(
            "MSH",
            [
                1: "^~\\&", 2: "CAIRN", 3: encoding.escaped(facility),
                6: time(report.at("meta.lastUpdated")), 8: "ORU^R01^ORU_R01", 9: controlID, 10: "P",
                11: "2.5.1", 17: "UNICODE UTF-8",
            ])
        addPatient(patient)
        let placer =
            number("PLAC", of: report) ?? order.flatMap { number("PLAC", of: $0) }
            ?? text(order?["id"])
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
            add(
                "OBX", [1: "\(count)", 2: "ED", 3: coded(report["code"]), 5: joined(data), 11: "F"])
        }
    }

    private mutating func addPatient(_ patient: FHIRValue) {
        var numbers = (patient["identifier"]?.items ?? []).filter {
            $0["value"] != nil && $0["system"]?.text != "urn:cairn:person"
                && $0["use"]?.text != "old"
        }.map {
            joined([
                text($0["value"]), "", "", joined(authority($0), "&"),
                text($0.at("type.coding.code")),
            ])
        }
        if numbers.isEmpty { numbers = [text(patient["id"]) + "^^^CAIRN^PI"] }
        let names = (patient["name"]?.items ?? []).map { name in
            let given = (name["given"]?.items ?? []).map(text)
            return joined([
                text(name["family"] ?? name["text"]), given.first ?? "",
                given.dropFirst().joined(separator: " "), "", "", "",
                tables.source(of: name["use"]?.text, in: "name-type") ?? "",
            ])
        }
        add(
            "PID",
            [
                1: "1", 3: joined(numbers, "~"), 5: joined(names, "~"),
                7: time(patient["birthDate"]),
                8: tables.source(of: patient["gender"]?.text, in: "sex") ?? "",
            ])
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

    private func unit(_ quantity: FHIRValue?) -> String {
        guard let code = quantity?["code"] else { return text(quantity?["unit"]) }
        return joined([text(code), text(quantity?["unit"]), system(quantity?["system"])])
    }

    private func range(_ range: FHIRValue?) -> String {
        let (low, high) = (text(range?.at("low.value")), text(range?.at("high.value")))
        if low.isEmpty, high.isEmpty { return text(range?["text"]) }
        return low.isEmpty ? "<=" + high : high.isEmpty ? ">=" + low : low + "-" + high
    }

    private func coded(_ concept: FHIRValue?) -> String {
        let parts = (concept?["coding"]?.items ?? []).prefix(2).flatMap {
            [text($0["code"]), text($0["display"] ?? concept?["text"]), system($0["system"])]
        }
        return joined(parts.isEmpty ? ["", text(concept?["text"])] : parts)
    }

    private func system(_ uri: FHIRValue?) -> String {
        if let name = tables.source(of: uri?.text, in: "system") { return encoding.escaped(name) }
        return name(in: uri, after: Conversions.tablePrefix).map { "HL7" + $0 }
            ?? name(in: uri, after: Conversions.codesPrefix) ?? text(uri)
    }

    /// An identifier's system as the parts of an HD.
    private func authority(_ identifier: FHIRValue) -> [String] {
        guard let uri = identifier["system"] else { return [] }
        let name =
            tables.source(of: uri.text, in: "authority").map(encoding.escaped)
            ?? name(in: uri, after: Conversions.authorityPrefix)
        if let name { return [name] }
        return self.name(in: uri, after: "urn:oid:").map { ["", $0, "ISO"] } ?? [
            "", text(uri), "URI",
        ]
    }

    private func name(in uri: FHIRValue?, after prefix: String) -> String? {
        guard let uri = uri?.text, uri.hasPrefix(prefix) else { return nil }
        let rest = uri.dropFirst(prefix.count)
        return encoding.escaped(
            (try? QueryString.pairs("name=" + rest))?.first?.value ?? String(rest))
    }

    private func number(_ type: String, of resource: FHIRValue) -> String? {
        resource["identifier"]?.items.first { $0.at("type.coding.code")?.text == type }
            .map { joined([text($0["value"])] + authority($0)) }
    }

    /// When it was observed. `clinicalDate` would fall back to `issued`, which is OBR-22.
    private func effective(_ resource: FHIRValue) -> String {
        time(
            resource["effectiveDateTime"] ?? resource["effectiveInstant"]
                ?? resource.at("effectivePeriod.start"))
    }

    private func time(_ value: FHIRValue?) -> String { HL7Time.text(fhir: value?.text ?? "") }

    private func text(_ value: FHIRValue?) -> String { encoding.escaped(value?.text ?? "") }

    private func joined(_ parts: [String], _ separator: String = "^") -> String {
        parts[..<((parts.lastIndex { !$0.isEmpty } ?? -1) + 1)].joined(separator: separator)
    }

    /// - Parameter fields: by position after the name, which in MSH is their number less one.
    private mutating func add(_ name: String, _ fields: [Int: String]) {
        let all = (1...(fields.keys.max() ?? 1)).map { fields[$0] ?? "" }
        lines.append(joined([name] + all, "|"))
    }
}
