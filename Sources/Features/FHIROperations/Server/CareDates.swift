import FHIR
import FHIRAPI

/// When the care that a resource records took place, as opposed to when it was stored.
enum CareDates {
    /// Elements with that time, the more clinical before the more administrative.
    private static let elements = [
        "effectiveDateTime", "effectivePeriod", "effectiveInstant", "performedDateTime",
        "performedPeriod", "occurrenceDateTime", "occurrencePeriod", "onsetDateTime", "onsetPeriod",
        "timingDateTime", "timingPeriod", "servicedDate", "servicedPeriod", "period",
        "billablePeriod", "executionPeriod", "started", "start", "startDate", "whenHandedOver",
        "authoredOn", "authored", "date", "dateTime", "recordedDate", "recordedOn", "recorded",
        "dateAsserted", "issued", "sent", "receivedTime", "created", "createdDateTime",
    ]

    /// The date as written; of a period its start, or else its end.
    static func text(of resource: JSONView) -> String? {
        element(of: resource).flatMap { ($0["start"] ?? $0["end"] ?? $0).string }
    }

    /// The same in milliseconds since 1970.
    static func timeMs(of resource: JSONView) -> Int64? { range(text(of: resource))?.lowMs }

    /// Whether the care touches a span of time. What has no date belongs to every span, and a
    /// condition or an allergy lasts until it has abated.
    static func overlaps(_ resource: JSONView, fromMs: Int64, toMs: Int64) -> Bool {
        guard let element = element(of: resource) else { return true }
        let low = range((element["start"] ?? element).string)?.lowMs ?? .min
        var high = range((element["end"] ?? element).string)?.highMs ?? .max
        if let abatement = resource["abatementDateTime"] ?? resource["abatementPeriod"]?["end"] {
            high = range(abatement.string)?.highMs ?? high
        } else if resource.hasCode("clinicalStatus", in: ["active", "recurrence", "relapse"]) {
            high = .max
        }
        return low <= toMs && high >= fromMs
    }

    private static func element(of resource: JSONView) -> JSONView? {
        elements.lazy.compactMap { resource[$0] }.first
    }

    private static func range(_ text: String?) -> (lowMs: Int64, highMs: Int64)? {
        text.flatMap(FHIRTime.range)
    }
}

extension JSONView {
    /// Whether an element of type code or CodeableConcept has one of these codes.
    func hasCode(_ name: String, in codes: [String]) -> Bool {
        items(name).contains { element in
            ([element] + element.items("coding").compactMap { $0["code"] }).contains {
                $0.string.map { codes.contains($0) } ?? false
            }
        }
    }
}
