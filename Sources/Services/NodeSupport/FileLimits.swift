import CivilTime

/// Bounds of files under `/fhir/Binary`.
package struct FileLimits: Sendable {
    /// Largest single file: what 32-bit piece counts and the catalogue are tested for.
    package var bytesMax: UInt64 = 64 * 1024 * 1024 * 1024
    /// How long an upload may be unfinished: a study of 10 GiB over 1 Mbit/s takes a day.
    package var uploadSeconds = UInt64(Duration.days(7).wholeSeconds)
    /// Largest content that goes along with a proof, which is made in memory: half of what a proof
    /// may have when it is read.
    package var provenBytesMax = 128 * 1024 * 1024
    /// Unfinished uploads at once, at some 1 KB each; further ones are refused.
    package static let uploadsMax = 512
    /// Unfinished uploads per person, since nobody else can cancel them.
    package static let onesUploadsMax = 128

    package init() {}
}
