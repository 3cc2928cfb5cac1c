import CivilTime

/// The `Date` header of an HTTP answer: the only place where etcd says what its clock shows.
enum DateHeader {
    private static let months = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(
        separator: " ")

    /// Seconds since 1970 of `Sun, 06 Nov 1994 08:49:37 GMT`; `nil` for another form.
    static func seconds(_ text: String) -> UInt64? {
        let parts = text.split { $0 == " " || $0 == ":" }
        let numbers = parts.compactMap { UInt16($0).map { Int($0) } }
        guard parts.count == 8, numbers.count == 5, let month = months.firstIndex(of: parts[2])
        else { return nil }
        let date = CivilDate(year: numbers[1], month: month + 1, day: numbers[0])
        let time = CivilDateTime(date, hour: numbers[2], minute: numbers[3], second: numbers[4])
        return UInt64(exactly: time.ms / 1_000)
    }
}
