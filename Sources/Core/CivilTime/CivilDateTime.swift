/// A date and a time of day in UTC.
package struct CivilDateTime: Hashable, Sendable {
    package let date: CivilDate
    package let hour: Int
    package let minute: Int
    package let second: Int
    package let millisecond: Int

    /// Takes the components unchecked.
    package init(_ date: CivilDate, hour: Int, minute: Int, second: Int, millisecond: Int = 0) {
        self.date = date
        self.hour = hour
        self.minute = minute
        self.second = second
        self.millisecond = millisecond
    }

    /// The components of a time in milliseconds since 1970.
    package init(ms: Int64) {
        let rest = Int((ms % CivilDate.dayMs + CivilDate.dayMs) % CivilDate.dayMs)
        self.init(
            CivilDate(ms: ms), hour: rest / 3_600_000, minute: rest / 60_000 % 60,
            second: rest / 1000 % 60, millisecond: rest % 1000)
    }

    /// Milliseconds since 1970.
    package var ms: Int64 {
        date.startMs + Int64(((hour * 60 + minute) * 60 + second) * 1000 + millisecond)
    }

    /// The time of day as `hh:mm:ss`.
    package var clock: String { "\(padded(hour)):\(padded(minute)):\(padded(second))" }
}
