import CivilTime
import Identity
import LedgerCore
package import LedgerRuntime
package import NodeSupport
import Synchronization

/// Timestamps from an outside authority over this node's published checkpoints. For each
/// timestamped size, `DIR/timestamps` holds the signed note and the authority's response over its
/// SHA-256.
///
/// A block left without a timestamp for longer than the window raises a warning or, if so
/// configured, stops writes until there is one.
package final class Timestamps: Sendable {
    private let plan: TimestampPlan?
    private let folder: String
    private let publication: Publication
    private let reader: LedgerReader
    private let clock: @Sendable () -> UInt64
    private let toleranceMs: UInt64
    private let shared: Mutex<Shared>

    private struct Shared {
        /// The timestamped sizes, ascending.
        var sizes: [UInt64]
        /// The time of the oldest uncovered block, cached for a timestamped size.
        var pending: (size: UInt64, sinceMs: UInt64)?
        var timeMs: UInt64?
        var problem: String?
        var failures = 0
        var retryMs: UInt64 = 0
        var stampedMs: UInt64 = 0
        var pauseMs: UInt64 = Timestamps.pauseMsMin
    }

    /// The status of timestamping.
    package struct Status: Sendable {
        /// Leaves that the newest timestamp covers.
        package let size: UInt64
        /// The time in the newest timestamp since this start, in milliseconds since 1970.
        package let timeMs: UInt64?
        /// How long the oldest block that none covers has been there; 0: all are covered.
        package let pendingMs: UInt64
        /// Whether that is longer than the window.
        package let isLate: Bool
        /// Whether writes are refused for it.
        package let isClosed: Bool
        /// Why the last request failed; `nil` while all is well.
        package let problem: String?
        /// Failed requests since the start.
        package let failures: Int
    }

    private static let lookMs = 250
    private static let pauseMsMin: UInt64 = 1_000
    private static let pauseMsMax = Duration.minutes(1).ms

    package init(
        plan: TimestampPlan?, folder: String, publication: Publication, reader: LedgerReader,
        toleranceMs: UInt64, clock: @escaping @Sendable () -> UInt64
    ) throws {
        self.plan = plan
        self.folder = folder
        self.publication = publication
        self.reader = reader
        self.toleranceMs = toleranceMs
        self.clock = clock
        let names = Set(FileSystem.exists(folder) ? try FileSystem.names(in: folder) : [])
        // A backup may have come between the two files of a size.
        let sizes = names.compactMap { name in
            name.hasSuffix(".tsr") ? UInt64(name.dropLast(4)) : nil
        }.filter { names.contains("\($0).note") }
        shared = Mutex(Shared(sizes: sizes.sorted()))
    }

    /// The current status; `nil` if no authority is configured.
    package func status() throws -> Status? {
        guard let plan else { return nil }
        let pendingMs = try pendingMs()
        let isLate = pendingMs > plan.windowMs
        return shared.withLock { shared in
            Status(
                size: shared.sizes.last ?? 0, timeMs: shared.timeMs, pendingMs: pendingMs,
                isLate: isLate, isClosed: isLate && plan.isRequired, problem: shared.problem,
                failures: shared.failures)
        }
    }

    /// - Throws: `NodeError.unavailable` where a timestamp is required and has not come in time.
    package func requireInTime() throws {
        guard let plan, plan.isRequired, try pendingMs() > plan.windowMs else { return }
        throw NodeError(
            .unavailable,
            "no timestamp was received for \(plan.windowMs / 1_000) s, and this node requires one "
                + "to accept writes; reads still work",
            hint: "the node's log and /readyz show the reason")
    }

    /// How long the oldest block that no timestamp covers has been there.
    private func pendingMs() throws -> UInt64 {
        let now = clock()
        let (size, known) = shared.withLock { ($0.sizes.last ?? 0, $0.pending) }
        if let known, known.size == size { return now - min(known.sinceMs, now) }
        let covered = try reader.height(sealedBySize: size)
        guard let header = try reader.header(covered.map { $0 + 1 } ?? 0) else { return 0 }
        shared.withLock { $0.pending = (size, header.timeMs) }
        return now - min(header.timeMs, now)
    }

    // MARK: Reading

    /// A timestamped checkpoint with the authority's response.
    package struct Kept: Sendable {
        package let note: [UInt8]
        /// DER, `application/timestamp-reply`.
        package let response: [UInt8]
    }

    /// Timestamped sizes below `size`, newest first.
    package func sizes(below size: UInt64, atMost count: Int) -> [UInt64] {
        shared.withLock { shared in
            Array(shared.sizes.lazy.reversed().drop { $0 >= size }.prefix(count))
        }
    }

    /// The stored timestamp for a size; `nil` if there is none.
    package func kept(_ size: UInt64) throws -> Kept? {
        guard shared.withLock({ $0.sizes.contains(size) }) else { return nil }
        return Kept(
            note: try FileSystem.read(
                "\(folder)/\(size).note", limitBytes: Checkpoint.noteBytesMax),
            response: try FileSystem.read(
                "\(folder)/\(size).tsr", limitBytes: TimestampAuthority.responseBytesMax))
    }

    // MARK: Asking

    /// Asks for timestamps as the plan says, until it is cancelled.
    package func run(_ transport: OutsideTransport) async {
        guard let plan else { return }
        while !Task.isCancelled {
            await publication.waitForLog(above: shared.withLock { $0.sizes.last ?? 0 })
            try? await Task.sleep(for: .milliseconds(Timestamps.lookMs))
            let checkpoint = FailureLog.attempt("choosing a checkpoint to timestamp") {
                try publication.newest()
            }
            guard let checkpoint, isDue(checkpoint.size, plan) else { continue }
            await stamp(checkpoint, plan, transport)
        }
    }

    private func isDue(_ size: UInt64, _ plan: TimestampPlan) -> Bool {
        let now = clock()
        return shared.withLock { shared in
            // Skip both waits if the clock was set back.
            let isRested =
                now >= shared.retryMs || shared.retryMs > now + Timestamps.pauseMsMax
            let isTime =
                now >= shared.stampedMs + plan.intervalMs || shared.stampedMs > now
            return size > shared.sizes.last ?? 0 && isRested && isTime
        }
    }

    private func stamp(
        _ checkpoint: Checkpoint, _ plan: TimestampPlan, _ transport: OutsideTransport
    ) async {
        do {
            let note = Array(checkpoint.note.utf8)
            let (response, timestamp) = try await ask(Digest.sha256(note), plan, transport)
            // The response is written last, since it marks the pair as complete.
            let path = "\(folder)/\(checkpoint.size)"
            try FileSystem.writePrivate(note, to: path + ".note")
            try FileSystem.write(response, to: path + ".tsr", mode: 0o600)
            let now = clock()
            shared.withLock { shared in
                shared.sizes.append(checkpoint.size)
                shared.timeMs = timestamp.timeMs
                shared.problem = nil
                shared.stampedMs = now
                shared.pauseMs = Timestamps.pauseMsMin
            }
        } catch {
            note(Timestamps.words(error))
        }
    }

    private func ask(
        _ digest: Digest, _ plan: TimestampPlan, _ transport: OutsideTransport
    ) async throws -> (response: [UInt8], Timestamp) {
        var random = SystemRandomNumberGenerator()
        let request = TimestampRequest(digest: digest, using: &random)
        let answer = try await transport.post(
            plan.url, "application/timestamp-query", try request.der,
            TimestampAuthority.responseBytesMax, nil)
        guard answer.status == 200 else {
            throw NodeError(
                .unavailable, "the timestamp authority responded with status \(answer.status)")
        }
        let timestamp = try await (plan.reloaded() ?? plan).authority.check(
            answer.body, of: request)
        let now = clock()
        let apart = max(timestamp.timeMs, now) - min(timestamp.timeMs, now)
        guard apart <= toleranceMs else { throw TimestampError.wrongTime }
        return (answer.body, timestamp)
    }

    private func note(_ problem: String) {
        let now = clock()
        shared.withLock { shared in
            shared.problem = problem
            shared.failures += 1
            shared.retryMs = now + shared.pauseMs
            shared.pauseMs = min(shared.pauseMs * 2, Timestamps.pauseMsMax)
        }
    }

    private static func words(_ error: any Error) -> String {
        switch error {
        case let error as TimestampError: "\(error.rawValue): \(error.description)"
        case let error as NodeError: error.message
        default: "the timestamp authority does not respond"
        }
    }
}
