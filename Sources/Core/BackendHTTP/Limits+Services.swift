package import Vault

/// The limits of requests to S3 services and kubo.
extension Limits {
    /// Total attempts, and the maximum pause before the second, which doubles for each retry.
    package static let attempts = 4
    package static let pauseMilliseconds = 100
    /// An attempt's base timeout, and the slowest transfer rate allowed for.
    package static let attemptSeconds = 20
    package static let leastBytesPerSecond = 64 * 1024
    /// Fragments beyond this go in parts of this size; S3 wants 5 MiB at least.
    package static let partBytes = 8 * 1024 * 1024
    /// Keys of one listing, the most that S3 gives, and its size: 2 KiB each.
    package static let listedKeys = 1_000
    package static let listingBytes = 2 * 1024 * 1024
}
