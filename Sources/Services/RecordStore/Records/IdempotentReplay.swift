import FHIR
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport

/// Answers a repeated request from the transaction that holds its idempotency key.
///
/// It keeps no state: the ledger's reservation is the only record of a key. A key that was used for
/// different content is refused.
struct IdempotentReplay {
    let records: Records
    private var index: RecordIndex { records.index }
    private var state: LedgerState { records.state }

    /// The outcomes of the transaction under an idempotency reservation, one per write; empty if
    /// the reservation is not held.
    ///
    /// Waits for the index, which lags slightly behind the ledger.
    ///
    /// - Throws: `busy` if the index stays behind.
    func outcomes(under claim: IdempotencyReservation) async throws -> [WriteOutcome] {
        for _ in 0..<Self.indexLooks {
            if let earlier = try indexed(claim) {
                if !earlier.isEmpty { try await records.committer.engine.guards.barrier?.flush() }
                return earlier
            }
            try await Task.sleep(for: .milliseconds(Self.indexLookMs))
        }
        throw NodeError(
            .busy, "the first request with this Idempotency-Key is still in progress",
            hint: "try again in a second")
    }

    private static let indexLooks = 500
    private static let indexLookMs = 10

    /// The outcomes under a reservation; `nil` until its block is indexed.
    private func indexed(_ claim: IdempotencyReservation) throws -> [WriteOutcome]? {
        guard let id = try transaction(under: claim), let found = try records.reader.written(id)
        else { return [] }
        state.pending.track(id)
        let writes = try RecordsCommand.writes(found.intent.command)
        var outcomes = [WriteOutcome]()
        for (write, attached) in zip(writes, found.attachment.writes) {
            if let existing = attached.satisfiedBy {
                let row = try index.current(record: existing)
                outcomes.append(WriteOutcome(effect: .unchanged, row: row, receipt: nil))
                continue
            }
            // An erased record's version will never appear in the index.
            if try state.erasure(of: write.record) != nil {
                outcomes.append(
                    WriteOutcome(effect: .unchanged, row: nil, receipt: nil, isReplay: true))
                continue
            }
            guard let row = try index.version(record: write.record, write.previous + 1) else {
                return nil
            }
            outcomes.append(
                WriteOutcome(
                    effect: records.effect(of: row), row: row, receipt: nil, isReplay: true))
        }
        return outcomes
    }

    private func transaction(under claim: IdempotencyReservation) throws -> Digest? {
        for id in claim.taken + claim.earlier {
            let held = try state.claim(id, of: records.committer.member, nowMs: records.clock())
            if let held { return Digest(held.transaction) }
        }
        return nil
    }

    /// The answer of an earlier single write under the same idempotency key; `nil` where there is
    /// none.
    func outcome(under claim: IdempotencyReservation, of write: RepeatedWrite) async throws
        -> WriteOutcome?
    {
        guard let earlier = try await outcomes(under: claim).first else { return nil }
        try await check(earlier, repeats: write)
        return earlier
    }

    /// Refuses a key that was used for something else: the caller would take another write's answer
    /// for this one's, and this one would be lost.
    func check(_ earlier: WriteOutcome, repeats write: RepeatedWrite) async throws {
        guard let row = earlier.row else { return }
        var isSame = row.type == write.type && (write.id.map { $0 == row.fhirID } ?? true)
        if earlier.effect != .unchanged {
            isSame = isSame && row.deleted == write.deletes
            if isSame, let content = write.content {
                isSame = try await records.open(row, for: .rule).content.elementsEqual(content)
            }
            if isSame, let patch = write.patch { isSame = try await isResult(row, of: patch) }
        }
        guard isSame else { throw RepeatedWrite.isAnother }
    }

    /// Whether patching the previous version yields this one.
    private func isResult(_ row: VersionRow, of patch: ResourcePatch) async throws -> Bool {
        let earlier = try index.history(record: row.record).first { $0.version < row.version }
        guard let earlier, !earlier.deleted else { return false }
        let before = try await records.open(earlier, for: .rule)
        guard let result = try? patch.apply(to: try before.patchable()) else { return false }
        return try await records.open(row, for: .rule).content.elementsEqual(result.rawBytes)
    }

    /// The reservation for the request's idempotency key.
    func reservation(_ request: WriteRequest, entry: Int) throws -> IdempotencyReservation? {
        guard let key = request.idempotencyKey else { return nil }
        guard (1...ReservationKeys.idempotencyKeyBytesMax).contains(key.utf8.count),
            key.utf8.allSatisfy({ (0x21...0x7e).contains($0) })
        else {
            throw NodeError(
                .badRequest, "Idempotency-Key must have 1 to 255 visible ASCII characters",
                hint: "use a random one, such as a UUID, for each new request")
        }
        return records.reservationKeys.idempotency(
            author: request.caller.person, key: key, entry: entry)
    }
}

/// The parts of a write that a retry must repeat exactly.
struct RepeatedWrite {
    var type: String
    /// `nil` where the server gives the id.
    var id: String?
    /// The resource's exact bytes; `nil` for deletions, and for files, which are not held whole.
    var content: ArraySlice<UInt8>?
    var patch: ResourcePatch?
    var deletes = false

    static var isAnother: NodeError {
        NodeError(
            .unprocessable, "the Idempotency-Key was used for another request",
            hint: "use a new key for a new request")
    }
}
