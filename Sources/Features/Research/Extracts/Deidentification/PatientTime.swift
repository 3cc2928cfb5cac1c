import CairnKit

/// One patient's age, and their dates as an extract shows them.
struct PatientTime {
    /// From this age on, people are too few to be told apart safely (45 CFR 164.514(b)(2)).
    static let oldAge = 90
    private static let yearMs: Int64 = 31_556_952_000

    /// The age at death, or else the one reached in this year, so that it hides the birthday.
    private let age: Int?
    private let shiftMs: Int64
    /// Earlier dates would show an age above `oldAge`.
    private let earliestMs: Int64

    init(_ patient: JSONView, shiftDays: Int64, nowMs: Int64) {
        let end = patient["deceasedDateTime"]?.string ?? FHIRTime.date(nowMs).prefix(4) + "-12-31"
        age = patient["birthDate"]?.string.flatMap { FHIRTime.years(from: $0, to: end) }
        shiftMs = Duration.days(shiftDays).signedMs
        earliestMs = (FHIRTime.range(end)?.lowMs ?? nowMs) - Int64(Self.oldAge) * Self.yearMs
    }

    var isOld: Bool { age ?? 0 >= Self.oldAge }

    /// As in cohort counts: `40-49`, or `90+`.
    var ageBand: String? {
        guard let age, age >= 0 else { return nil }
        return isOld ? "\(Self.oldAge)+" : "\(age / 10 * 10)-\(age / 10 * 10 + 9)"
    }

    /// A date, dateTime or instant, as precise as it was. A time is given to the minute and in UTC,
    /// because its offset would tell the place and the season.
    func shifted(_ text: String) -> String? {
        guard let span = FHIRTime.span(ArraySlice(text.utf8)), span.highMs > earliestMs else {
            return nil
        }
        // A year or a month moves as its middle does.
        let instant = Instant.format((span.lowMs + span.highMs) / 2 - shiftMs)
        return span.hasTime ? instant.prefix(16) + ":00Z" : String(instant.prefix(text.count))
    }
}
