import CairnKit
import Consent
import Erasure

/// A privacy officer's request about held writes.
struct OutboxHandler: RouteHandler {
    let context: RouteContext

    /// Few enough to open while somebody waits.
    static let listMax = 200

    func report() async throws -> OutboxReport {
        var writes: [ListedWrite] = []
        var names: [Identifier: [String]] = [:]
        for write in node.outbox.held.prefix(Self.listMax) {
            let versions = try await node.outbox.versions(of: write.id)
            let subjects = Set(versions.compactMap(\.sidecar.patient)).sorted()
            for subject in subjects where names[subject] == nil {
                names[subject] = try await auditedNames(of: subject)
            }
            writes.append(
                ListedWrite(
                    id: write.id, author: write.author,
                    authorName: await name(of: write.author, isOwn: false),
                    writtenMs: write.claimedMs, reason: write.reason,
                    isReleasable: write.isReleasable, records: versions.map(\.row.reference),
                    patients: subjects.flatMap { names[$0] ?? [] },
                    dependents: node.outbox.dependents(of: write.id).count))
        }
        let status = node.outbox.status
        return OutboxReport(
            offlineSinceMs: status.offlineSinceMs, waiting: status.waiting, held: status.held,
            writes: writes,
            withdrawals: services[OfflineWithdrawals.self].waiting.map {
                .init(consent: $0.consent, isObjection: $0.isObjection, refusal: $0.refusal)
            }, revocations: services[OfflineRevocations.self].waiting)
    }

    private func auditedNames(of subject: Identifier) async throws -> [String] {
        let rows = try records.index.records(ofSubject: subject, type: "Patient")
            .filter { !$0.deleted }
        if rows.isEmpty { try await audit([AccessNote(.listing, of: subject, nil)]) }
        return rows.isEmpty ? [] : try await handlers.tracedPatients(rows, call).map(\.name)
    }

    private func audit(_ notes: [AccessNote]) async throws {
        var request = try reader.request
        request.purpose = .hoperat
        if !notes.isEmpty { try await node.access.log.keep(request, notes) }
    }

    private func heldID() throws -> Digest {
        try reader.requireNotSuspended(caller.person)
        guard let id = Digest(hex: call.argument(0)),
            node.outbox.held.contains(where: { $0.id == id })
        else {
            throw NodeError(
                .notFound, "no held write has this id", hint: "`cairn outbox list` shows them")
        }
        return id
    }

    func release(_ body: WriteApproval) async throws -> NoBody {
        let id = try heldID()
        guard let bytes = Hex.decode(body.approval),
            let wire = try? Wire.decode(
                WireStamp.self, from: bytes, what: "approval", limitBytes: bytes.count),
            let approval = try? EStamp(wire)
        else { throw NodeError(.badRequest, "the approval is malformed") }
        try await node.outbox.release(id, approval: approval)
        return NoBody()
    }

    func discard(_ body: DiscardedDependents) async throws -> NoBody {
        let id = try heldID()
        guard try caller.tier == .ownKey else {
            throw NodeError(
                .forbidden, "discarding a write requires your own key",
                hint: "use the console or `cairn outbox discard`")
        }
        let dependents = node.outbox.dependents(of: id)
        guard dependents.count == body.dependents else {
            throw NodeError(
                .conflict,
                "later writes that would be discarded with this one: \(dependents.count)",
                hint: "review them, then confirm that number with --dependents or reload the page")
        }
        try await node.outbox.requireSent()
        try node.outbox.requireNoChart(beyond: [id] + dependents)
        var notes: [AccessNote] = []
        for one in [id] + dependents {
            let versions = try await node.outbox.versions(of: one)
            // On this ground, only a legal hold stands in the way.
            try await ErasureRules(records).requireErasable(
                versions.map(\.row), ground: ErasureGround.unlawful.rawValue)
            for version in versions {
                var note = AccessNote(.erasure, of: version.sidecar.patient, nil)
                note.records = [version.row.record]
                notes.append(note)
            }
        }
        // First, because afterwards their patients are unknown.
        try await audit(notes)
        try await node.outbox.discard([id] + dependents)
        return NoBody()
    }
}
