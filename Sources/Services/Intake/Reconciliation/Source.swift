import FHIR

/// Who states something, and as of when.
package struct Source: Sendable {
    /// The sending system, as the input itself names it.
    package let sender: String
    package let time: SourceTime

    /// - Parameter time: without one, the order of arrival counts.
    package init(sender: String, time: SourceTime?) {
        self.sender = sender
        self.time = time ?? .unknown
    }
}

/// When an input was written, by its sender's clock. It is a range, as wide as the time is
/// imprecise. If neither of two inputs is certainly older, the later arrival wins.
package struct SourceTime: Hashable, Sendable {
    private var lowMs, highMs: Int64
    /// When the content was last changed, which a resend leaves as it is.
    package var revisedMs: Int64?

    /// An unknown time, which is neither older nor newer than any other.
    static let unknown = SourceTime(0...Int64.max)

    package init(_ rangeMs: ClosedRange<Int64>, revisedMs: Int64? = nil) {
        lowMs = rangeMs.lowerBound
        highMs = rangeMs.upperBound
        self.revisedMs = revisedMs
    }

    /// From a FHIR date, dateTime or instant.
    package init?(_ dateTime: String?) {
        guard let range = dateTime.flatMap(FHIRTime.range) else { return nil }
        self.init(range.lowMs...range.highMs)
    }

    /// Whether it is certainly the earlier one.
    package func isOlder(than other: SourceTime?) -> Bool {
        guard let other else { return false }
        if let revisedMs, let others = other.revisedMs, revisedMs != others {
            return revisedMs < others
        }
        return highMs < other.lowMs
    }

    /// Whether neither is certainly the earlier one.
    package func ties(with other: SourceTime) -> Bool {
        !isOlder(than: other) && !other.isOlder(than: self)
    }

    /// The later of two times. If they tie, the result is such that an input older than either of
    /// them is also older than the result.
    package func latest(_ other: SourceTime?) -> SourceTime {
        guard let other, !other.isOlder(than: self) else { return self }
        if isOlder(than: other) { return other }
        let start = max(lowMs, other.lowMs)
        return SourceTime(start...max(start, highMs), revisedMs: revisedMs ?? other.revisedMs)
    }

    /// The stored form: the start of the range, and the revision after a slash.
    ///
    /// - Parameter limiting: replaces a time that cannot be right.
    func text(_ limiting: (Int64) -> Int64) -> String {
        [lowMs, revisedMs].compactMap { $0.map(limiting).map(Instant.format) }
            .joined(separator: "/")
    }

    init?(stored text: Substring) {
        let times = text.split(separator: "/").compactMap { Instant.parse(String($0)) }
        guard let start = times.first else { return nil }
        self.init(start...start, revisedMs: times.dropFirst().first)
    }
}
