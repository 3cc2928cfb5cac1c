import CivilTime
import Contracts
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
import Vault

/// Completes an upload by committing its content as a version of a Binary.
///
/// The transaction carries an idempotency reservation derived from the upload id, so a client can
/// repeat the last request, and after a crash the ledger has the outcome. The intent is saved
/// before submission, and no other is built while a block may still accept it.
extension UploadService {
    /// After an intent's window has ended, clocks of nodes may still differ by this much.
    private static let driftMs = Duration.minutes(1).ms

    /// Commits the file.
    func finish(_ draft: inout UploadDraft, _ request: WriteRequest) async throws -> WriteOutcome {
        let claim = uploadReservation(draft.upload.locator, request)
        if let earlier = try await records.replays.outcomes(under: claim).first {
            return try await release(&draft, earlier)
        }
        try committer.requireOpen()
        try await takeStamp(&draft, request)
        do {
            let (write, intent) = try await named(&draft, request)
            let stamps = draft.stamp?.stamps(intents: [intent.id]) ?? []
            let committed = try await committer.commit(
                [write], intentBytes: intent.bytes, stamps: stamps, caller: request.caller,
                idempotency: claim)
            return try await release(&draft, records.outcome(write, committed))
        } catch let refusal as LedgerRefusal {
            if let earlier = try await records.replays.outcomes(under: claim).first {
                return try await release(&draft, earlier)
            }
            guard refusal.reason != RefusalReason.outsideWindow.rawValue else {
                throw NodeError(
                    .unavailable, "the current time is outside the transaction's validity window",
                    hint: "send the last part again in a minute or two")
            }
            // A refusal in a block is final.
            if refusal.receipt != nil { try await end(&draft) }
            throw LedgerProblem.error(refusal.reason)
        }
    }

    /// The outcome of a finished upload.
    ///
    /// - Throws: `notFound` if the caller finished no upload with this id.
    func finished(_ id: Identifier, _ request: WriteRequest) async throws -> WriteOutcome {
        guard
            let earlier = try await records.replays.outcomes(under: uploadReservation(id, request))
                .first
        else {
            throw Self.noUpload
        }
        return earlier
    }

    private func uploadReservation(_ id: Identifier, _ request: WriteRequest)
        -> IdempotencyReservation
    {
        records.reservationKeys.idempotency(
            author: request.caller.person, key: "upload-\(id)", entry: 0)
    }

    private func release(
        _ draft: inout UploadDraft, _ outcome: WriteOutcome
    ) async throws -> WriteOutcome {
        draft.hasEnded = true
        // After a crash here, its directory is removed on the next request or by age.
        await FailureLog.attempt("removing a finished upload") { try await draft.upload.release() }
        return outcome
    }

    /// Accepts a fresh `Cairn-Stamp` on the last request, since the first may expire during the
    /// upload. The seed must be the same: the record id and commitment secret derive from it.
    private func takeStamp(_ draft: inout UploadDraft, _ request: WriteRequest) async throws {
        if let stamp = request.stamp {
            guard let first = draft.stamp, stamp.seed == first.seed, stamp.follows == first.follows
            else {
                throw NodeError(
                    .badRequest,
                    "the Cairn-Stamp has a different seed from the one that began the upload",
                    hint: "HEAD returns the first Cairn-Stamp; sign it again with a later "
                        + "validity window"
                )
            }
            if !draft.upload.isWhole { try await draft.setStamp(stamp) }
        }
        guard let stamp = draft.upload.isWhole ? request.stamp : draft.stamp else { return }
        guard stamp.notAfterMs > records.clock() else { throw Self.staleStamp }
    }

    private static var staleStamp: NodeError {
        NodeError(
            .conflict, "the Cairn-Stamp expired during the upload",
            hint: "send the last part again with a new Cairn-Stamp that has the same seed")
    }

    /// The write and its intent, reusing the earlier submission while it may still be accepted.
    private func named(
        _ draft: inout UploadDraft, _ request: WriteRequest
    ) async throws -> (PlannedWrite, ReceivedIntent) {
        let earlier = try await draft.intent()
        guard draft.upload.isWhole, let earlier,
            let commitment = try RecordsCommand.writes(earlier.intent.command).first?.commitment
        else { return try await seal(&draft, request) }
        let sidecar = try Sidecar(bytes: try await records.vault.openSidecar(draft.upload.locator))
        let write = try write(draft, sidecar, draft.upload.sealed(commitment))
        guard try isOver(earlier) else {
            // A crash may have come before the version was tied to this intent.
            try await draft.upload.finish(naming: try committer.naming(earlier))
            return (write, earlier)
        }
        if let stamp = request.stamp {
            try await draft.setStamp(stamp)
        } else if draft.stamp != nil {
            throw Self.staleStamp
        }
        return (write, try await finish(&draft, as: write, request))
    }

    /// Whether no block has accepted an intent, and none will. Only then may another replace it,
    /// since the orphan collector ties a version to one transaction.
    private func isOver(_ earlier: ReceivedIntent) throws -> Bool {
        let endMs = earlier.intent.notAfterMs
        let engine = committer.engine
        // Where another node orders, the block that accepted it may still be on its way here.
        let isPast =
            engine.ordering.decidesElsewhere
            ? endMs < engine.head.tip.timeMs : endMs + Self.driftMs < records.clock()
        return try isPast && records.reader.leaf(of: earlier.id) == nil
    }

    private func seal(
        _ draft: inout UploadDraft, _ request: WriteRequest
    ) async throws -> (PlannedWrite, ReceivedIntent) {
        var sidecar = draft.sidecar
        sidecar.contentBytes = draft.sizeBytes
        sidecar.lastUpdatedMs = max(sidecar.lastUpdatedMs, Int64(clamping: records.writeTimeMs))
        let sealed = try await draft.upload.seal(sidecar: sidecar.bytes)
        do {
            let write = try write(draft, sidecar, sealed)
            return (write, try await finish(&draft, as: write, request))
        } catch {
            await draft.upload.revert()
            throw error
        }
    }

    /// Saves the intent of `write` in the draft, and ties the uploaded version to it.
    private func finish(
        _ draft: inout UploadDraft, as write: PlannedWrite, _ request: WriteRequest
    ) async throws -> ReceivedIntent {
        let stamped = WriteRequest(
            caller: request.caller, stamp: draft.stamp, base: request.base, reader: nil)
        let intent = try ReceivedIntent(bytes: committer.intentBytes([write], stamped))
        let naming = try committer.naming(intent)
        try await draft.setIntent(intent)
        try await draft.upload.finish(naming: naming)
        return intent
    }

    private func write(
        _ draft: UploadDraft, _ sidecar: Sidecar, _ sealed: SealedVersion
    ) throws -> PlannedWrite {
        var write = PlannedWrite(
            record: sidecar.record, previous: sidecar.version - 1, content: [],
            secret: draft.upload.secret, commitment: sealed.commitment, sidecar: sidecar,
            locator: sealed.locator)
        if write.previous == 0, sidecar.fhirID != sidecar.record.description {
            let names = try records.committer.indexer.reservations(for: sidecar.fhirID) {
                records.reservationKeys.name(type: sidecar.type, id: $0)
            }
            write.claims = names.map { ($0, .name) }
        }
        write.uploaded = sealed
        return write
    }
}
