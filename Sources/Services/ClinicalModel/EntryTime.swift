import CivilTime
package import FHIR
import Localization
package import RecordStore

/// The clinical time of a new record, and the visit that it names. When it was typed is the time of
/// its version.
package struct EntryTime: Sendable {
    package let ms: Int64
    /// Whether it is the time of an earlier visit, and not the present.
    package let isPast: Bool
    /// The Encounter.
    package let visit: VersionRow?
    private let offsetMinutes: Int

    /// The present, outside any visit.
    package init(nowMs: Int64) { self.init(ms: nowMs, isPast: false, visit: nil, offsetMinutes: 0) }

    /// - Parameter offsetMinutes: applies if the clinic's zone is not known.
    init(ms: Int64, isPast: Bool, visit: VersionRow?, offsetMinutes: Int) {
        self.ms = ms
        self.isPast = isPast
        self.visit = visit
        self.offsetMinutes = Local.zone?.offsetMinutes(ms) ?? offsetMinutes
    }

    /// A FHIR dateTime with the clinic's offset, so that its date is the clinic's day.
    package var text: String { FHIRTime.dateTime(ms, offsetMinutes: offsetMinutes) }

    /// The clinic's day, as a FHIR date.
    package var day: String { String(text.prefix("2000-01-01".count)) }

    /// A Reference to the visit.
    package var encounter: JSONObject? { visit.map { .reference($0.reference) } }
}

extension FHIRTime {
    /// A moment as a dateTime with this offset from UTC. A whole second has no fraction.
    package static func dateTime(_ ms: Int64, offsetMinutes: Int) -> String {
        let instant = Instant.format(ms + Duration.minutes(offsetMinutes).signedMs)
        let clock = String(instant.dropLast(ms % 1_000 == 0 ? ".000Z".count : "Z".count))
        let parts = [abs(offsetMinutes) / 60, abs(offsetMinutes) % 60]
        let offset = parts.map { $0 < 10 ? "0\($0)" : "\($0)" }.joined(separator: ":")
        return clock + (offsetMinutes < 0 ? "-" : "+") + offset
    }
}
