package import BreakGlass
package import CairnKit
import Erasure
import FoundationEssentials

/// Copies that do not come from their custodian's node, for that is away.
extension ShareReceiver {
    /// Takes copies out of an emergency set, under the share that the emergency opened. They are
    /// checked against the ledger as any others.
    ///
    /// - Throws: `NodeError.notFound` where they are not about who is wanted.
    package func take(_ set: WireEmergencySet, for glass: BrokenGlass, of custodian: Identifier)
        async throws
    {
        let turn = await turns.take(Eraser.copies)
        defer { turn.end() }
        guard let share = try state.share(glass.id), !share.isOver(atMs: clock()) else {
            throw NodeError(
                .unavailable, "the break-glass access has ended, or this node has not seen it yet",
                hint: "try again in a moment")
        }
        let handle = try Identifier(field: set.handle, of: "emergency set")
        let key = try Digest(field: set.key, of: "emergency set")
        let patient = set.batch.versions.first.flatMap { Identifier($0.record) }
        let arrivals = try await Arrivals(
            set.batch, glass.id, custodian, Ring(handle: handle, key: key.bytes), self,
            namedBy: nil, patient: patient)
        // The Patient may be here already, under another share.
        let entries =
            try arrivals.copies.first { $0.sidecar.type == "Patient" }.map {
                SearchIndexer.entries(of: try JSONDocument(parsing: $0.content).root)
            } ?? patient.map { record in try index.ask { try $0.entries(record) } }
        guard glass.terms.wanted.isMet(by: entries ?? []) else {
            throw NodeError(
                .notFound, "the custodian's patient with this identifier is a different person",
                hint: "check the identifier's system, the name and the date of birth")
        }
        var kept = try vault.keystore.kept(glass.id) ?? WireKeptShare()
        // The custodian's node has answered meanwhile, and gives all there is.
        guard kept.epoch == 0 else { return }
        // First: what says where copies come from must be there when they are.
        kept.note = set.note
        try vault.keystore.keep(kept, of: glass.id)
        try await discard(outgrownBy: arrivals, from: custodian)
        try await keep(arrivals.copies)
        emergencies.arrivals.step()
    }
}
