/// Bounds of what devices and brokers send.
package enum DeviceLimits {
    /// A SenML pack: 130 bytes for each record of the largest.
    package static let packBytesMax = 256 * 1024
    /// A signed pack: base64url adds a third, and header and signature a little.
    package static let messageBytesMax = 352 * 1024
    /// Each may become two Observations, and a transaction has at most 4,096 writes.
    package static let recordsMax = 2_000
    /// A pack is an array of flat objects. Extensions may nest a little.
    package static let depthMax = 4
    /// A URN with a path.
    package static let nameBytesMax = 200
    /// A status text, or a short binary value.
    package static let textBytesMax = 4_096
    /// Whole numbers are exact in a Double up to here.
    package static let magnitudeMax = 1e15
    /// How far a device's clock may be ahead.
    package static let aheadMsMax: Int64 = 300_000
    /// More series than a bedside monitor has.
    package static let rulesMax = 64
    /// Holds that many rules.
    package static let policyBytesMax = 16 * 1024
    /// Their times must fit in one FHIR string.
    package static let summaryReadingsMax = 100_000
}

/// Why a pack, a policy or a broker's packet cannot be read. It never quotes a value.
package struct DeviceInputError: Error, Sendable, Equatable {
    package let message: String

    init(_ message: String) { self.message = message }
}
