import FoundationEssentials

/// The `Date` header of an HTTP answer: the only place where etcd says what its clock shows.
enum DateHeader {
    private static let months = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(
        separator: " ")

    /// Seconds since 1970 of `Sun, 06 Nov 1994 08:49:37 GMT`; `nil` for another form.
    static func seconds(_ text: String) -> UInt64? {
        let parts = text.split { $0 == " " || $0 == ":" }
        guard parts.count == 8, let month = months.firstIndex(of: parts[2]) else { return nil }
        let components = DateComponents(
            timeZone: .gmt, year: Int(parts[3]), month: month + 1, day: Int(parts[1]),
            hour: Int(parts[4]), minute: Int(parts[5]), second: Int(parts[6]))
        return Calendar(identifier: .gregorian).date(from: components)
            .flatMap { UInt64(exactly: $0.timeIntervalSince1970.rounded()) }
    }
}
