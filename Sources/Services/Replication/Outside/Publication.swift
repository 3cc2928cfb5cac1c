import CivilTime
import Contracts
package import LedgerCore
package import LedgerRuntime
package import NodeSupport
import Synchronization

/// The checkpoint that this node publishes: the newest final one, with cosignatures from the
/// configured outside witnesses.
///
/// Witnesses are asked in parallel; one that does not answer in time is omitted and retried after a
/// backoff. Nothing is persisted, since a witness reports the size that it last cosigned.
package final class Publication: Sendable {
    private let witnesses: [OutsideWitness]
    package let finality: Finality
    private let reader: LedgerReader
    private let clock: @Sendable () -> UInt64
    private let shared: Mutex<Shared>

    private struct Shared {
        var published: Checkpoint?
        /// In the order of the configuration.
        var states: [State]
    }

    /// The status of one witness.
    package struct State: Sendable {
        package let url: String
        package let name: String
        /// The largest checkpoint that it is known to have cosigned.
        package var size: UInt64 = 0
        /// When it last cosigned one of this node's, by its own clock, in seconds since 1970.
        package var atSeconds: UInt64 = 0
        /// Why its last request failed; `nil` while all is well.
        package var problem: String?
        /// No retry before this time, in milliseconds since 1970.
        var retryMs: UInt64 = 0
        var pauseMs: UInt64 = Publication.pauseMsMin
    }

    /// Polling interval for a newer final checkpoint.
    private static let lookMs = 500
    /// How long a proof waits for witnesses, who are asked within half a second, and how often it
    /// looks.
    private static let waitMs = 2_000
    private static let pollMs = 20
    private static let pauseMsMin: UInt64 = 1_000
    private static let pauseMsMax = Duration.minutes(1).ms
    /// A few cosignature lines, or a size.
    private static let answerBytesMax = 64 * 1_024

    package init(
        witnesses: [OutsideWitness], finality: Finality, reader: LedgerReader,
        clock: @escaping @Sendable () -> UInt64
    ) {
        self.witnesses = witnesses
        self.finality = finality
        self.reader = reader
        self.clock = clock
        shared = Mutex(
            Shared(states: witnesses.map { State(url: $0.url, name: $0.key.name) }))
    }

    /// The status of each witness.
    package var states: [State] { shared.withLock { $0.states } }

    /// The witnesses' keys, with which the published checkpoint is checked besides.
    package var keys: [NoteKey] { witnesses.map(\.key) }

    /// The checkpoint to show. Where no witness is named, or none has been asked yet, it is the
    /// newest final one, or else the newest.
    package func newest() throws -> Checkpoint {
        if let published = shared.withLock({ $0.published }) { return published }
        return try finality.final() ?? finality.newest()
    }

    /// A final checkpoint over more than `leaf` leaves, with the witness signatures that arrive in
    /// time; `nil` if none became final in time.
    ///
    /// - Parameter ms: the timeout for finality; the wait for witnesses is separate.
    package func wait(covering leaf: UInt64, atMostMs ms: Int) async throws -> Checkpoint? {
        let final = try await finality.wait(covering: leaf, atMostMs: ms)
        guard final != nil, !witnesses.isEmpty else { return final }
        let end = ContinuousClock.now + .milliseconds(Publication.waitMs)
        while ContinuousClock.now < end {
            if let published = shared.withLock({ $0.published }), published.size > leaf {
                return published
            }
            try await Task.sleep(for: .milliseconds(Publication.pollMs))
        }
        return final
    }

    /// Shows final checkpoints to the witnesses, until it is cancelled.
    package func run(_ transport: OutsideTransport) async {
        guard !witnesses.isEmpty else { return }
        while !Task.isCancelled {
            if let published = shared.withLock({ $0.published }),
                witnesses.allSatisfy({ $0.key.verify(published) != nil })
            {
                await waitForLog(above: published.size)
            }
            try? await Task.sleep(for: .milliseconds(Publication.lookMs))
            let final = FailureLog.attempt("choosing a checkpoint to publish") {
                try finality.final()
            }
            guard let final else { continue }
            let missing = due(for: final)
            guard !missing.isEmpty else { continue }
            await show(final, to: missing, transport)
        }
    }

    /// Returns once the log has more leaves, or on cancellation.
    func waitForLog(above size: UInt64) async {
        try? await finality.engine.heads.until { finality.engine.head.tip.log.size > size }
    }

    /// The witnesses that have not cosigned it and may be asked now.
    private func due(for checkpoint: Checkpoint) -> [Int] {
        let now = clock()
        return shared.withLock { shared in
            let isNew = checkpoint.size > shared.published?.size ?? 0
            let missing = witnesses.indices.filter { index in
                let isThere =
                    !isNew
                    && shared.published.map { witnesses[index].key.verify($0) != nil } == true
                // A retry beyond the longest backoff means that the clock was set back.
                let retryMs = shared.states[index].retryMs
                let isRested = retryMs <= now || retryMs > now + Publication.pauseMsMax
                return !isThere && isRested
            }
            // No witness can be asked now, so publish it as it is.
            if missing.isEmpty, isNew { shared.published = checkpoint }
            return missing
        }
    }

    private func show(
        _ final: Checkpoint, to indices: [Int], _ transport: OutsideTransport
    ) async {
        // Reuse an already published checkpoint, to add its missing signatures.
        let checkpoint = shared.withLock { shared in
            shared.published.flatMap { $0.size >= final.size ? $0 : nil } ?? final
        }
        let signed = await indices.concurrentMap { [self] in
            await ask($0, about: checkpoint, transport)
        }
        shared.withLock { shared in
            var published = checkpoint
            for case let signature? in signed
            where !published.signatures.contains(where: { $0.name == signature.name }) {
                published.signatures.append(signature)
            }
            shared.published = published
        }
    }

    /// One witness's cosignature; `nil` where none came, which its state then says.
    private func ask(
        _ index: Int, about checkpoint: Checkpoint, _ transport: OutsideTransport
    ) async -> NoteSignature? {
        do {
            let (signature, seconds) = try await cosignature(index, checkpoint, transport)
            shared.withLock { shared in
                shared.states[index].size = checkpoint.size
                shared.states[index].atSeconds = seconds
                shared.states[index].problem = nil
                shared.states[index].pauseMs = Publication.pauseMsMin
            }
            return signature
        } catch {
            let problem = (error as? NodeError)?.message ?? "the witness does not respond"
            let now = clock()
            shared.withLock { shared in
                shared.states[index].problem = problem
                shared.states[index].retryMs = now + shared.states[index].pauseMs
                shared.states[index].pauseMs = min(
                    shared.states[index].pauseMs * 2, Publication.pauseMsMax)
            }
            return nil
        }
    }

    private func cosignature(
        _ index: Int, _ checkpoint: Checkpoint, _ transport: OutsideTransport
    ) async throws -> (NoteSignature, UInt64) {
        let witness = witnesses[index]
        var oldSize = shared.withLock { $0.states[index].size }
        // If the witness reports another old size, retry once from that.
        for _ in 0..<2 {
            guard oldSize <= checkpoint.size,
                let path = try reader.tiles(size: checkpoint.size).consistency(from: oldSize)
            else {
                throw NodeError(
                    .unavailable,
                    "the witness has cosigned \(oldSize) leaves, more than are final here")
            }
            let request = WitnessRequest(oldSize: oldSize, path: path, checkpoint: checkpoint)
            let answer = try await transport.post(
                witness.url + "/add-checkpoint", "text/plain; charset=utf-8",
                Array(request.text.utf8), Publication.answerBytesMax, nil)
            switch answer.status {
            case 200: return try Publication.read(answer.body, checkpoint, witness.key)
            case 409:
                let size = try Publication.size(answer.body)
                guard size != oldSize else {
                    throw NodeError(
                        .conflict, "the witness has cosigned a different history of this log")
                }
                oldSize = size
                shared.withLock { $0.states[index].size = size }
            case 404: throw NodeError(.notFound, "the witness does not know this log")
            case 403: throw NodeError(.forbidden, "the witness has a different key for this log")
            default:
                throw NodeError(.unavailable, "the witness responded with status \(answer.status)")
            }
        }
        throw NodeError(
            .unavailable,
            "other nodes are sending the witness checkpoints of this log at the same time")
    }

    private static func read(
        _ body: [UInt8], _ checkpoint: Checkpoint, _ key: NoteKey
    ) throws -> (NoteSignature, UInt64) {
        if let text = String(validating: body, as: UTF8.self),
            let lines = try? Checkpoint.signatures(lines: text)
        {
            for line in lines {
                if let seconds = key.verify(checkpoint.with(line)) { return (line, seconds) }
            }
        }
        throw NodeError(.conflict, "the witness's cosignature does not match the configured key")
    }

    private static func size(_ body: [UInt8]) throws -> UInt64 {
        guard let text = String(validating: body, as: UTF8.self), text.hasSuffix("\n"),
            let size = UInt64(text.dropLast()), "\(size)\n" == text
        else {
            throw NodeError(
                .unavailable, "the witness did not report the log size that it has cosigned")
        }
        return size
    }
}
