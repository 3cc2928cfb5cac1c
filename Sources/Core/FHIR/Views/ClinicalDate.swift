/// When the care that a resource records took place, as opposed to when it was stored.
package struct ClinicalDate: Sendable, Equatable {
    /// The date as written; of a period its start, or else its end.
    package let text: String
    /// The start of a period, `nil` if that is open; otherwise `text`.
    package let start: String?
    /// The end of a period, `nil` if that is open; otherwise `text`.
    package let end: String?
    /// Whether the element is a Period.
    package let isPeriod: Bool

    /// The first millisecond since 1970 that `text` may mean.
    package var timeMs: Int64? { FHIRTime.range(text)?.lowMs }

    /// Elements with the date: when it happened, then when it was ordered, then when it was
    /// documented. A resource's first one that holds a date counts.
    fileprivate static let elements = [
        "effectiveDateTime", "effectivePeriod", "effectiveInstant", "effectiveTiming",
        "performedDateTime", "performedPeriod", "occurrenceDateTime", "occurrencePeriod",
        "occurredDateTime", "occurredPeriod", "onsetDateTime", "onsetPeriod", "timingDateTime",
        "timingPeriod", "identifiedDateTime", "identifiedPeriod", "servicedDate", "servicedPeriod",
        "createdDateTime", "createdPeriod", "collection", "period", "billablePeriod",
        "executionPeriod", "started", "start", "startDate", "whenHandedOver", "whenPrepared",
        "authoredOn", "authored", "dateWritten", "date", "dateTime", "recordedDate", "recordedOn",
        "recorded", "dateAsserted", "issued", "sent", "received", "receivedTime", "created",
    ]

    /// Reads a date, a Period, a Timing (its first event) or a Specimen's `collection`.
    fileprivate init?(_ element: JSONView?) {
        guard let element = element?.choice("collected")?.value ?? element else { return nil }
        let point =
            element.filled
            ?? element.strings("event").min {
                FHIRTime.range($0)?.lowMs ?? .max < FHIRTime.range($1)?.lowMs ?? .max
            }
        isPeriod = point == nil
        start = point ?? element["start"]?.filled
        end = point ?? element["end"]?.filled
        guard let text = start ?? end else { return nil }
        self.text = text
    }
}

extension JSONView {
    /// This resource's clinical date. Demographics and files have none.
    package var clinicalDate: ClinicalDate? {
        for name in ClinicalDate.elements {
            if let date = ClinicalDate(self[name]) { return date }
        }
        return nil
    }
}
