import FHIR

extension CairnHTTPClient {
    /// The clock by which people stamp: this machine's, but never before the newest block.
    ///
    /// No block is older than the one before. Where the ordering node's clock was hours ahead, and
    /// is right again, the ledger's time stands nearly still, and stamps for now come too late.
    package func stampClock(_ channel: String) async -> @Sendable () -> UInt64 {
        let newestMs = try? await ledger(channel, "head")["timeMs"]?.numberText.flatMap {
            UInt64($0)
        }
        return { max(WallClock.nowMs(), newestMs ?? 0) }
    }
}
