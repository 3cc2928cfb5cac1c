/// What the reader takes. EDF has no nesting.
package enum EDFLimits {
    /// More than high-density EEG and intracranial grids have.
    package static let signalsMax = 1_024
    /// One data record is held in memory. EDF+ recommends 61,440 bytes at most.
    package static let recordBytesMax = 16 << 20
    /// The fixed part of the header, and the part of each signal.
    package static let blockBytes = 256
    /// The longest header.
    package static let headerBytesMax = blockBytes * (1 + signalsMax)
    /// Three years. Below it, a time keeps its microseconds in a `Double`.
    package static let secondsMax = 1e8
    /// Larger physical values are mistakes, and sums of their squares stay finite.
    static let magnitudeMax = 1e30
}

/// Why bytes are not a valid recording.
package struct EDFError: Error, Equatable, Sendable {
    /// What is wrong, and where.
    package let reason: String

    init(_ reason: String) { self.reason = reason }
}
