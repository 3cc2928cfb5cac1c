import CivilTime
import FHIR
import Localization
package import RecordStore

/// The times that a patient's visit offers to a new record.
///
/// A stay, and a visit that is under way, give the present. A visit of an earlier day gives its
/// start. That goes without saying if it was just entered from paper, but not if it was left open.
package struct VisitTime: Sendable {
    /// The present, in the visit.
    package let present: EntryTime
    /// The visit's start, if it is one of an earlier day.
    package private(set) var past: EntryTime?
    /// Whether the user must say if an entry belongs to it.
    package private(set) var isLeftOpen = false
    /// Whether it may still be under way although it seems left open, as in an emergency room.
    package private(set) var mayGoOn = false

    /// The Encounter classes of a stay, from HL7's ActCode.
    private static let stays = ["ACUTE", "IMP", "NONAC", "OBSENC", "SS"]
    /// How long after a patient's arrival the desk may open a visit that is under way.
    private static let deskDelayMs = Duration.hours(1).signedMs
    /// A visit may run past midnight, but not until the next morning's clinic.
    private static let visitMaxMs = Duration.hours(12).signedMs
    /// An emergency patient often waits overnight for a bed.
    private static let emergencyMaxMs = Duration.days(1).signedMs

    /// - Parameter visit: an Encounter; `nil` if the patient has no open one.
    package init(_ visit: StoredVersion?, _ index: RecordIndex, nowMs: Int64) throws {
        let json = try visit?.parsed()
        let kind = json?["class"]?["code"]?.string ?? ""
        let start = json?["period"]?["start"]?.string.flatMap { FHIRTime.span(Array($0.utf8)[...]) }
        let offset = Int(start?.offsetMinutes ?? 0)
        func time(_ ms: Int64, isPast: Bool) -> EntryTime {
            EntryTime(ms: ms, isPast: isPast, visit: visit?.row, offsetMinutes: offset)
        }
        present = time(nowMs, isPast: false)
        guard let row = visit?.row, !Self.stays.contains(kind) else { return }

        let writtenMs = try index.history(record: row.record).last?.lastUpdatedMs ?? nowMs
        let startMs = start.map { $0.hasTime ? $0.lowMs : Self.midday(of: $0.lowMs) } ?? writtenMs
        let began = time(startMs, isPast: true)
        let opened = time(max(startMs, writtenMs), isPast: true)
        let isEmergency = kind == "EMER"
        let longestMs = isEmergency ? Self.emergencyMaxMs : Self.visitMaxMs
        let isFromPaper = began.day < opened.day && opened.ms - began.ms > Self.deskDelayMs
        let isLeftOpen = opened.day < present.day && nowMs - opened.ms > longestMs
        guard isFromPaper || isLeftOpen else { return }
        past = began
        self.isLeftOpen = isLeftOpen
        mayGoOn = isEmergency && !isFromPaper
    }

    /// When the visit ends unless the user says otherwise; `nil` for the present.
    package var end: String? { mayGoOn ? nil : past?.text }

    /// A moment that lies on a calendar date both in the clinic's zone and in UTC.
    private static func midday(of dateMs: Int64) -> Int64 {
        let offset = Duration.minutes(Local.zone?.offsetMinutes(dateMs) ?? 0)
        return dateMs + Duration.hours(12).signedMs - offset.signedMs / 2
    }
}
