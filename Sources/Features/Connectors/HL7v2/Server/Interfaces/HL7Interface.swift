import CairnKit
import NIOPosix

/// The state of a running interface, which its listener, its sender and the console share.
struct HL7Interface: Sendable {
    private struct State {
        var activity: InterfaceActivity
        var isSaved = true
        var failure: InterfaceEvent?
        var skipsFailure = false
        var resends: [Identifier] = []
        var replays: [LogEntry] = []
        var connection: MLLPClient?
        var lateAnswers: [[UInt8]] = []
        let exchanges = KeyedMutex()
        /// The height of the newest block that was indexed since the start.
        var height: UInt64 = 0
        var hasPendingWrites = false
    }

    let settings: MLLPSettings
    let logger: Logger
    private let stores: InterfaceStores
    private let clock: @Sendable () -> UInt64
    private let key: Identifier
    private let state: Watched<State>

    private static let errorsMax = 10
    /// A receiver that floods its connection must not fill the memory.
    private static let lateAnswersMax = 10_000
    /// The ids of parked messages start like `key`, so that they are counted without being read.
    private static let prefixBytes = 6

    init(
        _ settings: MLLPSettings, _ stores: InterfaceStores, _ logger: Logger,
        clock: @escaping @Sendable () -> UInt64, sharing other: HL7Interface?
    ) throws {
        let hash = Digest.sha256(Array(settings.name.utf8)).bytes
        let key = try Identifier(field: hash.prefix(Identifier.size), of: "digest")
        self.settings = settings
        self.stores = stores
        self.logger = logger
        self.clock = clock
        self.key = key
        let saved = FailureLog.attempt("reading an interface's counts") {
            try stores.activity.read(key)
        }
        state = other?.state ?? Watched(State(activity: saved ?? InterfaceActivity()))
    }

    func log(_ message: Logger.Message, _ metadata: Logger.Metadata) {
        let names: Logger.Metadata = ["interface": "\(settings.name)"]
        logger.warning(message, metadata: metadata.merging(names) { $1 })
    }

    // MARK: Activity

    var activity: InterfaceActivity { state.withLock { $0.activity } }
    /// Since when and why the sender has been blocked.
    var failure: InterfaceEvent? { state.withLock { $0.failure } }

    @discardableResult
    func count(_ outcome: InterfaceEvent.Outcome, _ type: String?, problem: String? = nil)
        -> InterfaceEvent
    {
        let event = InterfaceEvent(
            time: Instant.format(Int64(clamping: clock())), outcome: outcome, type: type,
            reason: problem)
        state.withLock { state in
            state.isSaved = false
            state.activity.counts[outcome.rawValue, default: 0] += 1
            switch outcome {
            case .stored, .documentOnly, .queued, .refused, .skipped:
                state.activity.lastReceived = event
            case .delivered, .parked: state.activity.lastSent = event
            case .failed: break
            }
            guard problem != nil else { return }
            let others = state.activity.errors.filter { $0.reason != problem || $0.type != type }
            state.activity.errors = [event] + others.prefix(Self.errorsMax - 1)
        }
        return event
    }

    /// Takes back the count of a message that the receiver has refused after all.
    func retractDelivery() {
        let name = InterfaceEvent.Outcome.delivered.rawValue
        state.withLock {
            $0.activity.counts[name] = max(0, $0.activity.counts[name, default: 0] - 1)
        }
    }

    func refuse(_ peer: String, _ reason: String) {
        count(.failed, nil, problem: "a connection from \(peer) was refused: \(reason)")
        log("an MLLP connection was refused", ["from": "\(peer)", "why": "\(reason)"])
    }

    func setFailure(_ error: (any Error)?) {
        guard let error else {
            return state.withLock {
                $0.failure = nil
                $0.skipsFailure = false
            }
        }
        let reason =
            error is NIOConnectionError ? "the receiver cannot be reached" : error.loggedReason
        guard reason != failure?.reason else { return }
        let event = count(.failed, nil, problem: reason)
        state.withLock { $0.failure = event }
    }

    func saveActivity() {
        guard !state.withLock({ exchange(&$0.isSaved, with: true) }) else { return }
        do { try stores.activity.write(activity, as: key) } catch {
            FailureLog.note("saving an interface's counts", error)
        }
    }

    // MARK: Cursor

    /// The stored cursor. For a new interface, stores one that points past all existing writes.
    func cursor(at node: CairnNode) throws -> InterfaceCursor {
        let pending = try node.records.pendingShortIDs()
        let tip = node.engine.head.tip.height
        let stored = settings.isImplicit ? try implicitCursor() : try stores.cursors.read(key)
        if let stored, stored.height <= tip { return stored }
        var cursor = InterfaceCursor(height: tip, ahead: stored?.ahead)
        for id in pending where stored == nil { cursor.noteAhead(id, through: InterfaceCursor.end) }
        try save(cursor)
        return cursor
    }

    func save(_ cursor: InterfaceCursor) throws {
        guard settings.isImplicit else { return try stores.cursors.write(cursor, as: key) }
        try FileSystem.write(Array("\(cursor.height)".utf8), to: stores.implicitCursor, mode: 0o600)
        if cursor.ahead != nil {
            try stores.cursors.write(cursor, as: key)
        } else if try stores.cursors.read(key) != nil {
            try stores.cursors.remove(key)
        }
    }

    private func implicitCursor() throws -> InterfaceCursor? {
        let path = stores.implicitCursor
        guard let bytes = try FileSystem.readIfPresent(path, limitBytes: 32) else { return nil }
        guard let height = UInt64(String(decoding: bytes.filter { $0 > 0x20 }, as: UTF8.self))
        else {
            throw NodeError(
                .damaged, "\(path) does not hold a block height",
                hint: "write the height after which results are to be sent, or remove the file")
        }
        return InterfaceCursor(height: height, ahead: try stores.cursors.read(key)?.ahead)
    }

    // MARK: Parked messages

    private var prefix: [UInt8] { Array(key.bytes.prefix(Self.prefixBytes)) }

    /// A record is parked at most once per interface, so no older state of it is left to resend.
    func id(of record: Identifier) -> Identifier {
        Identifier((prefix + Digest.sha256(record.bytes).bytes).prefix(Identifier.size)) ?? key
    }

    func parkedIDs() throws -> [Identifier] {
        try stores.parked.names().filter { $0.bytes.starts(with: prefix) }
    }

    func parked(_ id: Identifier) throws -> ParkedMessage? {
        id.bytes.starts(with: prefix) ? try stores.parked.read(id) : nil
    }

    /// Oldest first.
    func allParked() throws -> [ParkedMessage] {
        try parkedIDs().compactMap(parked).sorted { $0.event?.time ?? "" < $1.event?.time ?? "" }
    }

    func park(_ item: ParkedMessage) throws {
        try stores.parked.write(item, as: id(of: item.record))
    }

    func unpark(_ id: Identifier) throws { try stores.parked.remove(id) }

    // MARK: Late answers

    /// The open connection on which the receiver owes answers.
    var keptConnection: MLLPClient? {
        state.withLock { $0.connection }.flatMap { $0.isOpen ? $0 : nil }
    }

    func keep(_ connection: MLLPClient?) { state.withLock { $0.connection = connection } }

    func note(lateAnswer: [UInt8]) {
        let isTaken = state.change { state in
            guard state.lateAnswers.count < Self.lateAnswersMax else { return false }
            state.lateAnswers.append(lateAnswer)
            return true
        }
        if !isTaken { count(.failed, nil, problem: "too many late answers; some were not read") }
    }

    var nextLateAnswer: [UInt8]? { state.withLock { $0.lateAnswers.first } }

    func endLateAnswer() { state.withLock { _ = $0.lateAnswers.removeFirst() } }

    // MARK: Requests to the sender

    var resends: [Identifier] { state.withLock { $0.resends } }
    var nextResend: Identifier? { resends.first }
    /// Whether the message that keeps failing is to be parked.
    var skipsFailure: Bool { state.withLock { $0.skipsFailure } }

    func resend(_ ids: [Identifier]) {
        state.change { state in
            let waiting = Set(state.resends)
            state.resends += ids.filter { !waiting.contains($0) }
        }
    }

    /// Parks a record, with what the receiver lacks of it already.
    func park(_ row: VersionRow, known: UInt32, _ event: InterfaceEvent) throws {
        var item = ParkedMessage(
            row, known: min(known, try parked(id(of: row.record))?.known ?? known))
        item.event = event
        try park(item)
    }

    /// Has a record sent as it is now.
    func resend(_ row: VersionRow, since known: UInt32) throws {
        let event = InterfaceEvent(
            time: Instant.format(Int64(clamping: clock())), outcome: .parked, type: nil,
            reason: "it waits to be replayed")
        try park(row, known: known, event)
        resend([id(of: row.record)])
    }

    /// Has the bytes of a logged message sent again.
    func replay(_ entry: LogEntry) { state.change { $0.replays.append(entry) } }

    func takeReplay() -> LogEntry? {
        state.withLock { $0.replays.isEmpty ? nil : $0.replays.removeFirst() }
    }

    /// Held from sending a message until its log entry is added.
    func exchangeTurn() async -> KeyedMutex.Turn {
        await state.withLock { $0.exchanges }.take([""])
    }

    func note(height: UInt64) { state.change { $0.height = height } }

    func notePending() { state.change { $0.hasPendingWrites = true } }

    /// Waits for a resend, a late answer, a pending write, or a block above a height.
    func awaitWork(above height: UInt64) async {
        await state.wait {
            $0.resends.isEmpty && $0.replays.isEmpty && $0.lateAnswers.isEmpty
                && $0.height <= height && !$0.hasPendingWrites
        }
        state.withLock { $0.hasPendingWrites = false }
    }

    func endResend(_ id: Identifier) { state.withLock { $0.resends.removeAll { $0 == id } } }

    func skipFailure() { state.withLock { $0.skipsFailure = $0.failure != nil } }
}
