import CairnKit

/// The `start` and `end` of `$everything`.
struct CarePeriod {
    let fromMs, toMs: Int64

    /// Orders, plans and acts that go on while they have one of `openStatuses`. For other types,
    /// such as Claim, `active` only means valid.
    private static let lastingTypes: Set<String> = [
        "CarePlan", "CommunicationRequest", "Consent", "DeviceRequest", "DeviceUseStatement",
        "Goal", "MedicationAdministration",
        "NutritionOrder", "Procedure", "RequestGroup", "ServiceRequest", "SupplyRequest", "Task",
        "VisionPrescription",
    ]
    private static let openStatuses: Set<String> = [
        "accepted", "active", "in-progress", "intended", "on-hold", "planned", "ready", "received",
        "requested", "unknown",
    ]
    /// Elements beside the clinical date that say for how long a resource applies.
    private static let spanPaths = [
        "dispenseRequest.validityPeriod", "dosageInstruction.timing", "dosage.timing",
        "occurrenceTiming", "effectiveTiming", "timingTiming", "oralDiet.schedule",
        "provision.period", "restriction.period", "context.period", "event.period", "applies",
        "target.dueDate", "abatementDateTime", "abatementPeriod", "lastOccurrence", "end",
    ].map { $0.split(separator: ".").map(String.init) }

    var isUnbounded: Bool { fromMs == .min && toMs == .max }

    /// Whether any of the time that a resource covers is in the period. What has no date belongs to
    /// every period.
    func overlaps(_ resource: JSONView) -> Bool {
        guard !isUnbounded, let date = resource.clinicalDate else { return true }
        let elements: [JSONView] = Self.spanPaths.flatMap { path in
            path.reduce([resource]) { views, name in views.flatMap { $0.items(name) } }
        }
        let spans = elements.flatMap { element -> [JSONView] in
            let bounds: [JSONView] = element["repeat"]?.items("boundsPeriod") ?? []
            return [element] + element.items("event") + bounds
        }
        let times = spans.flatMap { [$0.string, $0["start"]?.string, $0["end"]?.string] }
            .compactMap { $0.flatMap(FHIRTime.range) }
        let lowMs = times.map(\.lowMs).reduce(
            date.start.flatMap(FHIRTime.range)?.lowMs ?? .min, min)
        let highMs = times.map(\.highMs)
            .reduce(date.end.flatMap(FHIRTime.range)?.highMs ?? .max, max)
        return lowMs <= toMs && (highMs >= fromMs || isRunning(resource, date))
    }

    private func isRunning(_ resource: JSONView, _ date: ClinicalDate) -> Bool {
        let type = resource.resourceType ?? ""
        if (["AllergyIntolerance", "Condition"] + MedicationList.types).contains(type) {
            return ClinicalState(resource, nowMs: fromMs).isCurrent
        }
        // A stated end outweighs a status that nobody has updated.
        let hasEnd = date.isPeriod || resource["provision"]?["period"]?["end"] != nil
        return Self.lastingTypes.contains(type) && !hasEnd
            && resource.has(type == "Goal" ? "lifecycleStatus" : "status", in: Self.openStatuses)
    }
}

extension CarePeriod {
    /// From the parameters `start` and `end`.
    init(_ input: OperationInput) throws {
        self.init(
            fromMs: try input.time("start")?.lowMs ?? .min,
            toMs: try input.time("end")?.highMs ?? .max)
        guard fromMs <= toMs else {
            throw OperationInput.malformed("start", expected: "no later than end")
        }
    }
}

extension OperationInput {
    func time(_ name: String) throws -> (lowMs: Int64, highMs: Int64)? {
        guard let text = try text(name) else { return nil }
        // The plus of a time zone arrives as a blank where a client did not encode it.
        guard let range = FHIRTime.range(String(text.map { $0 == " " ? "+" : $0 })) else {
            throw OperationInput.malformed(name, expected: "a FHIR date or instant")
        }
        return range
    }
}
