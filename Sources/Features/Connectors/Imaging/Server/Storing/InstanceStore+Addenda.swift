import CairnKit
import FoundationEssentials

extension InstanceStore {
    /// The study sizes for which addenda are used. A smaller study is rewritten about as fast. A
    /// larger one may be near the limits of a resource, and the sender must learn if it does not
    /// fit.
    static let instancesWithAddenda = 16...20_000

    /// Stores new instances of a study's known series as a `StudyAddendum`.
    ///
    /// - Returns: `false` if they change more than its list of instances, or if it was moved or
    ///   deleted meanwhile. They are then still to be stored.
    func append(_ batch: [IncomingInstance]) async throws -> Bool {
        let records = reader.records
        let merger = reader.access.services[StudyMerger.self]
        guard let first = batch.first,
            let found = try records.studies.find(uid: first.study, in: reader.scope).first,
            try takesAddenda(found)
        else { return false }
        // Take locks, because no version check orders an addendum against a correction or a
        // rejection note.
        let locks = DICOMImporter.locks(study: first.study, instances: batch.map(\.uid))
        let turns = [await importer.turns.take(locks), await intake.turn(on: locks)]
        defer { turns.forEach { $0.end() } }
        guard let now = try records.index.found(record: found.row.record), !now.row.deleted
        else { return false }
        let growing = try await merger.growing(now.row)
        let uids = batch.map(\.uid)
        let study = growing.study
        let rejected = growing.study.rejected
        func isPlain(_ instance: IncomingInstance) -> Bool {
            !growing.uids.contains(instance.uid) && !rejected.contains(instance)
                && study.series.contains { $0.uid == instance.series }
                && instance.classes.isSubset(of: now.data.sensitivity.codes)
        }
        guard Self.instancesWithAddenda.contains(growing.uids.count), study.hasPatient(of: first),
            Set(uids).count == uids.count, batch.allSatisfy(isPlain),
            try records.studies.find(withInstances: uids, in: .whole).isEmpty,
            try reader.authorize(.listing, now)
        else { return false }
        defer { merger.schedule(now.row.record) }
        try await commit(addendum: batch, to: study)
        let after = try records.index.found(record: now.row.record)
        return after?.row.deleted == false && after?.data.subject == now.data.subject
    }

    /// Whether the node can merge an addendum by itself, and no erasure may come before that merge.
    private func takesAddenda(_ study: FoundRecord) throws -> Bool {
        let state = reader.records.state
        return try study.data.share == nil && state.recordGuard(study.row.record).asked.isEmpty
            && state.erasure(of: study.row.record) == nil
            && state.accessPolicy(of: reader.access.member).writeTier <= Tier.bearer.rawValue
    }

    private func commit(addendum batch: [IncomingInstance], to study: Study) async throws {
        let metadata = RandomUUID.urn()
        let files = batch.map { InstanceFile($0, content: RandomUUID.urn(), metadata: metadata) }
        let provenance = provenance(
            of: study, zip(batch, files).map { StudyAddendum.entity($0, $1, source: source) })
        let entries =
            files.map { Self.binaryEntry($0.content) } + [
                MetadataFile.entry(batch, fullURL: metadata),
                StudyAddendum.entry(provenance, of: study.row.record, uids: batch.map(\.uid)),
            ]
        let contents = zip(files.map(\.content), batch.map(\.bytes))
        _ = try await reader.commit(entries, files: Dictionary(uniqueKeysWithValues: contents))
    }
}
