/// Longer units, and conversion to the integers that are stored and sent.
///
/// Times are Unix times, so every day has 24 hours. Conversions round toward zero.
///
/// ```swift
/// let expiresMs = nowMs + Duration.days(7).ms
/// let waited = Duration.milliseconds(nowMs - askedMs).wholeMinutes
/// ```
extension Duration {
    /// A number of minutes.
    @inlinable package static func minutes(_ count: some BinaryInteger) -> Duration {
        .seconds(Int64(count) * 60)
    }

    /// A number of hours.
    @inlinable package static func hours(_ count: some BinaryInteger) -> Duration {
        .seconds(Int64(count) * 3_600)
    }

    /// A number of days.
    @inlinable package static func days(_ count: some BinaryInteger) -> Duration {
        .seconds(Int64(count) * 86_400)
    }

    /// Milliseconds, for the ledger's unsigned times. A negative duration gives 0.
    package var ms: UInt64 { UInt64(clamping: attoseconds / 1_000_000_000_000_000) }

    /// Milliseconds, for FHIR's times, which may lie before 1970.
    package var signedMs: Int64 { Int64(clamping: attoseconds / 1_000_000_000_000_000) }

    /// Completed milliseconds, for timeouts and pauses.
    package var wholeMilliseconds: Int { Int(signedMs) }

    /// Completed seconds.
    package var wholeSeconds: Int { Int(components.seconds) }

    /// Completed minutes.
    package var wholeMinutes: Int { wholeSeconds / 60 }

    /// Completed hours.
    package var wholeHours: Int { wholeSeconds / 3_600 }

    /// Completed days.
    package var wholeDays: Int { wholeSeconds / 86_400 }

    /// Seconds with their fraction, for metrics and `Date`.
    package var totalSeconds: Double {
        Double(components.seconds) + Double(components.attoseconds) / 1e18
    }
}
