import FHIR

extension CairnHTTPClient {
    /// The clock for signing: local time, but never earlier than the newest block.
    ///
    /// Block times never decrease. After the ordering node's clock has run ahead and been
    /// corrected, ledger time stays ahead, and intents signed for local time would already have
    /// expired.
    package func stampClock(_ channel: String) async -> @Sendable () -> UInt64 {
        let newestMs = try? await ledger(channel, "head")["timeMs"]?.numberText.flatMap {
            UInt64($0)
        }
        return { max(WallClock.nowMs(), newestMs ?? 0) }
    }
}
