import CairnKit
import ChannelsContract

/// Anchors a channel some time after it has changed. An idle channel costs main nothing.
struct AnchorWorker: ChannelWorker {
    let proofs: ChannelProofs
    let retries: RetryQueue<String>

    /// Outsiders see how much the log grew between two anchors, so one should cover many trades.
    private static let intervalMs = Duration.minutes(1).ms

    func run(on channel: ChannelLedger) async {
        while !Task.isCancelled {
            await retries.retry(channel.name) {
                try await waitUntilDue(channel)
                try await proofs.anchorFinal(channel)
            }
        }
        retries.clear(channel.name)
    }

    private func waitUntilDue(_ channel: ChannelLedger) async throws {
        let heads = channel.engine.heads
        while true {
            try await heads.until {
                let header = try channel.sealedHeader(atMost: heads.height)
                let anchored = try proofs.lastAnchor(channel).height
                if header.height - header.stateLag > anchored { return true }
                retries.clear(channel.name)
                return false
            }
            let anchored = try proofs.lastAnchor(channel).height
            let terms = try channel.engine.state.overlay.channel(channel.name)
            let waitMs = min(Self.intervalMs, (terms?.challengeMs ?? .max) / 4)
            try await Task.sleep(for: .milliseconds(waitMs) + channel.turn())
            if try proofs.lastAnchor(channel).height == anchored { return }
        }
    }
}
