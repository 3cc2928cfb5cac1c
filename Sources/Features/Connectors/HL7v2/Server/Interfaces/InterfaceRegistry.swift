import CairnKit

/// The interfaces that run at this node.
final class InterfaceRegistry: BackgroundWorker, BlockObserver, ClosableService, HealthSource {
    let log: MessageLog
    private let stores: InterfaceStores
    private let clock: @Sendable () -> UInt64
    private let interfaces = Mutex<[String: HL7Interface]>([:])

    /// How often the counts and the log are saved. A crash loses those since the last save.
    private static let saveInterval = Duration.seconds(5)

    init(_ context: NodeContext) throws {
        log = try MessageLog(context)
        stores = try InterfaceStores(context)
        clock = context.clock
    }

    /// Sorted by name.
    var all: [HL7Interface] { interfaces.withLock { $0 }.sorted { $0.key < $1.key }.map(\.value) }

    /// An interface's listener and its sender share its state.
    func open(_ settings: MLLPSettings, _ logger: Logger) throws -> HL7Interface {
        try interfaces.withLock { interfaces in
            let interface = try HL7Interface(
                settings, stores, logger, clock: clock, sharing: interfaces[settings.name])
            interfaces[settings.name] = interface
            return interface
        }
    }

    func run(_ environment: WorkerEnvironment) async {
        while (try? await Task.sleep(for: Self.saveInterval)) != nil { close() }
    }

    var stage: BlockStage { .workers }

    func note(_ blocks: [ExecutedBlock]) {
        guard let height = blocks.last?.tip.height else { return }
        for interface in interfaces.withLock({ $0 }).values { interface.note(height: height) }
    }

    func close() {
        log.save()
        for interface in all { interface.saveActivity() }
    }

    var healthWarnings: [String] {
        all.compactMap { interface in
            let ids = FailureLog.attempt("listing parked messages") { try interface.parkedIDs() }
            guard let count = ids?.count, count > 0 else { return nil }
            return "hl7v2 interface \(interface.settings.name): \(count) parked; see /interfaces"
        }
    }
}

extension InterfaceRegistry: PendingWriteObserver {
    func notePending(_ transactions: [UnverifiedTransaction]) {
        for interface in all { interface.notePending() }
    }
}
