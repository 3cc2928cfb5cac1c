import FHIR
import FHIRXML

/// Results, vital signs and social history.
extension CDAReader {
    private static let resultStatuses = [
        "completed": "final", "active": "registered", "held": "registered", "new": "registered",
        "suspended": "registered", "aborted": "cancelled", "cancelled": "cancelled",
        "nullified": "entered-in-error",
    ]
    private static let absentReasons = [
        "NA": "not-applicable", "ASKU": "asked-unknown", "NAV": "temp-unknown", "NASK": "not-asked",
        "MSK": "masked", "OTH": "unsupported", "NINF": "negative-infinity",
        "PINF": "positive-infinity",
    ]
    private static let pressures = ["8480-6", "8462-4"]

    private func resultStatus(_ node: XMLTree) -> String {
        node.status.flatMap { Self.resultStatuses[$0] } ?? "unknown"
    }

    func addReport(_ node: XMLTree, _ context: Context) throws {
        var results: [JSONValue] = []
        let organizer = node.inherited
        for part in try contents(of: node, context) {
            reporting(part, context) {
                results.append(
                    try add(try observation(part, category: nil, in: organizer), part, context))
            }
        }
        guard let code = concept(node["code"]) else {
            throw DocumentError("it names no panel, so its results stand alone")
        }
        var report = JSONValue.element([
            "resourceType": "DiagnosticReport", "status": resultStatus(node), "code": code,
            "performer": performers(node), "result": results,
        ])
        try setTime("effective", node["effectiveTime"], in: &report)
        try add(report, node, context)
    }

    /// One systolic and one diastolic pressure of the same time become one blood pressure.
    func addVitalSigns(_ node: XMLTree, _ context: Context) throws {
        var signs: [(node: XMLTree, resource: JSONValue)] = []
        let organizer = node.inherited
        for part in try contents(of: node, context) {
            reporting(part, context) {
                signs.append((part, try observation(part, category: "vital-signs", in: organizer)))
            }
        }
        let pair = Self.pressures.map { code in signs.filter { $0.node["code"]?.code == code } }
        if pair.allSatisfy({ $0.count == 1 }),
            ["effectiveDateTime", "effectivePeriod", "status"].allSatisfy({
                pair[0][0].resource[$0] == pair[1][0].resource[$0]
            })
        {
            signs.removeAll { Self.pressures.contains($0.node["code"]?.code ?? "") }
            signs.append((pair[0][0].node, bloodPressure(pair.map { $0[0].resource })))
        }
        for (part, resource) in signs {
            reporting(part, context) { try add(resource, part, context) }
        }
    }

    private func bloodPressure(_ parts: [JSONValue]) -> JSONValue {
        func isOfPart(_ name: String) -> Bool {
            name.hasPrefix("value")
                || ["code", "dataAbsentReason", "interpretation", "referenceRange"].contains(name)
        }
        func members(_ value: JSONValue, ofPart: Bool) -> JSONValue {
            guard case .object(let object) = value else { return value }
            return .object(
                JSONObject(members: object.members.filter { isOfPart($0.name) == ofPart }))
        }
        var panel = members(parts[0], ofPart: false)
        panel.set("code", JSONValue.concept(CodeSystems.loinc, "85354-9", "Blood pressure"))
        panel.set("component", parts.map { members($0, ofPart: true) })
        return panel
    }

    /// - Parameter category: `nil` for a result.
    func observation(
        _ node: XMLTree, category: String?, in organizer: XMLTree? = nil, code: JSONValue? = nil
    ) throws
        -> JSONValue
    {
        guard node.name == "observation" else {
            throw DocumentError("entries of this kind are not imported")
        }
        guard !node.isNegated else {
            throw DocumentError("FHIR has no negated observation", needsReview: true)
        }
        guard node.all("value").count <= 1 else { throw DocumentError("it has several values") }
        guard let code = code ?? concept(node["code"]) else {
            throw DocumentError("it names no test")
        }
        var resource = JSONValue.element([
            "resourceType": "Observation", "code": code,
            "status": resultStatus(node),
            "interpretation": node.all("interpretationCode").map { concept($0) },
            "bodySite": concept(node["targetSiteCode"]), "method": concept(node["methodCode"]),
            "performer": performers(node),
            "referenceRange": node.all("referenceRange").map { range in
                detail("reference range", of: node) {
                    try referenceRange(range["observationRange"])
                }
            },
        ])
        let hasTime = try start(node["effectiveTime"]) != nil
        let time = hasTime ? node["effectiveTime"] : organizer?["effectiveTime"]
        try setTime("effective", time ?? node["effectiveTime"], in: &resource)
        // Where the document has no offset at all, this keeps the results of one day apart.
        if zone.isEmpty, let local = (time?["low"] ?? time)?.attribute("value"), local.count >= 12,
            resource["effectiveDateTime"]?.string?.count == 10, local.prefix(12).isDigits
        {
            let clock = "\(local.dropFirst(8).prefix(2)):\(local.dropFirst(10).prefix(2))"
            resource.set("note", [JSONValue.element(["text": "At \(clock) local time"])])
        }
        try setValue(node["value"], in: &resource)
        let stated = concept(node["category"] ?? organizer?["category"])
        let isImaging = [node, organizer].contains { $0?["code"].map(Self.isRadiology) == true }
        let known = category ?? (stated != nil ? nil : isImaging ? "imaging" : "laboratory")
        resource.set("category", [JSONValue.term("observation-category", known), stated])
        return resource
    }

    /// Of an Observation or one of its components.
    func setValue(_ node: XMLTree?, in element: inout JSONValue) throws {
        if let (name, value) = try value(node) { return element.set("value" + name, value) }
        let reason = node?.nullFlavor.flatMap { Self.absentReasons[$0] } ?? "unknown"
        element.set("dataAbsentReason", JSONValue.term("data-absent-reason", reason))
    }

    /// CPT's radiology codes are 70000 to 79999.
    private static func isRadiology(_ code: XMLTree) -> Bool {
        ([code] + code.all("translation")).contains {
            $0.attribute("codeSystem") == "2.16.840.1.113883.6.12"
                && (70_000..<80_000).contains($0.code.flatMap { Int($0) } ?? 0)
        }
    }

    /// The name of its FHIR type, and the value; `nil` if it has none.
    private func value(_ node: XMLTree?) throws -> (String, JSONValue)? {
        guard let node else { return nil }
        let found: (name: String, value: JSONValue?)
        switch node.dataType {
        case "PQ", "REAL": found = ("Quantity", try quantity(node))
        case "INT": found = ("Integer", try number(node))
        case "CO" where node.code == nil && node.attribute("value") != nil:
            found = ("Quantity", try quantity(node))
        case "BL" where node.nullFlavor != nil: return nil
        case "CD", "CE", "CV", "CO", "CS": found = ("CodeableConcept", concept(node))
        case "ST", "ED": found = ("String", text(node)?.fhir)
        case "TS": found = ("DateTime", try time(node)?.fhir)
        case "BL":
            found = ("Boolean", node.attribute("value").map { Bool($0)?.fhir ?? .string($0) })
        case "IVL_PQ": found = try interval(node)
        case "RTO", "RTO_PQ_PQ", "RTO_INT_INT", "RTO_QTY_QTY":
            let ratio = JSONValue.element([
                "numerator": try quantity(node["numerator"]),
                "denominator": try quantity(node["denominator"]),
            ])
            found = ("Ratio", ratio.fhir)
        case _ where node.nullFlavor != nil: return nil
        default: throw DocumentError("the xsi:type of its value is missing or not supported")
        }
        return found.value.map { (found.name, $0) }
    }

    /// An interval with one bound, or from zero, is a quantity with a comparator.
    private func interval(_ node: XMLTree) throws -> (String, JSONValue?) {
        guard let range = try range(node) else { return ("Quantity", try quantity(node)) }
        let isFromZero = node["low"]?.attribute("value").flatMap { Double($0) } == 0
        let isBelow = range["high"] != nil && (range["low"] == nil || isFromZero)
        guard isBelow || range["high"] == nil else { return ("Range", range) }
        let (bound, sign) = isBelow ? ("high", "<") : ("low", ">")
        var quantity = range[bound]
        quantity?.set(
            "comparator", node[bound]?.attribute("inclusive") == "false" ? sign : sign + "=")
        return ("Quantity", quantity)
    }

    /// Ranges of abnormal values are left out: FHIR's are normal unless they say otherwise.
    private func referenceRange(_ node: XMLTree?) throws -> JSONValue? {
        guard let node, node["interpretationCode"]?.code ?? "N" == "N" else { return nil }
        var result = try range(node["value"]) ?? JSONValue.element([:])
        let words = node["value"]?.dataType == "ST" ? text(node["value"]) : nil
        result.set("text", text(node["text"]) ?? words ?? concept(node["value"])?.label)
        return result
    }
}
