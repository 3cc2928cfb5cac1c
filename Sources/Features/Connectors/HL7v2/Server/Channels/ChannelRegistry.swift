import Contracts
import FeatureKit
import LedgerCore
import Logging
import NodeSupport
import Synchronization

/// The channels that run at this node.
final class ChannelRegistry: BackgroundWorker, BlockObserver, ClosableService, HealthSource {
    private let stores: ChannelStores
    private let clock: @Sendable () -> UInt64
    private let channels = Mutex<[String: HL7Channel]>([:])

    /// A crash loses the counts of this long.
    private static let saveInterval = Duration.seconds(5)

    init(_ context: NodeContext) throws {
        (stores, clock) = (try ChannelStores(context), context.clock)
    }

    /// Sorted by name.
    var all: [HL7Channel] { channels.withLock { $0 }.sorted { $0.key < $1.key }.map(\.value) }

    /// A channel's listener and its sender share its state.
    func open(_ settings: MLLPSettings, _ logger: Logger) throws -> HL7Channel {
        try channels.withLock { channels in
            let channel = try HL7Channel(
                settings, stores, logger, clock: clock, sharing: channels[settings.name])
            channels[settings.name] = channel
            return channel
        }
    }

    func run(_ environment: WorkerEnvironment) async {
        while (try? await Task.sleep(for: Self.saveInterval)) != nil { close() }
    }

    var stage: BlockStage { .workers }

    func note(_ blocks: [ExecutedBlock]) {
        guard let height = blocks.last?.tip.height else { return }
        for channel in channels.withLock({ $0 }).values { channel.note(height: height) }
    }

    func close() { for channel in all { channel.saveActivity() } }

    var healthWarnings: [String] {
        all.compactMap { channel in
            let ids = FailureLog.attempt("listing parked messages") { try channel.parkedIDs() }
            guard let count = ids?.count, count > 0 else { return nil }
            return "hl7v2 channel \(channel.settings.name): \(count) parked; see /channels"
        }
    }
}

extension ChannelRegistry: PendingWriteObserver {
    func notePending(_ transactions: [UnverifiedTransaction]) {
        for channel in all { channel.notePending() }
    }
}
