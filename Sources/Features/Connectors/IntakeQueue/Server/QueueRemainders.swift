import CairnKit
import Erasure

/// Names, after a patient's erasure, the queue items that match no single patient and may be about
/// the erased one. They are not erased, because they may be somebody else's only copy of a result.
struct QueueRemainders: ErasureParticipant, RemainderSource {
    static let declaration = StoreDeclaration("intake-candidates")

    private let worker: ImportWorker
    private let records: Records
    private let member: Identifier
    /// The record ids of such items, by erased patient. Matching needs the Patient, so it is done
    /// just before the erasure.
    private let candidates: FeatureStore<[String]>

    init(_ worker: ImportWorker, _ context: NodeContext) throws {
        self.worker = worker
        records = context.records
        member = context.identity.member
        candidates = try FeatureStore(Self.declaration, context)
    }

    func willErase(_ erasure: WireErasureState) async {
        for record in erasure.records.compactMap({ Identifier($0) }) {
            // A failure leaves no entry, and without one the outcome names every unfiled item.
            do { try await saveCandidates(of: record) } catch { continue }
        }
    }

    func remainders(after erased: ErasedSet) async throws -> [Remainder] {
        var items: Set<VersionRow> = []
        for subject in erased.subjects {
            let saved = try candidates.read(subject)
            // Another member, whose patient was only a copy here, must learn nothing of this
            // member's queue.
            guard saved != nil || isOwn(erased) else { continue }
            for found in try await worker.unfiled()
            where saved?.contains("\(found.row.record)") ?? true {
                items.insert(found.row)
            }
        }
        return items.map(\.fhirID).sorted().map { task in
            let id = task.dropFirst(Records.queuePrefix.count)
            return Remainder(
                "the queued import \(id)",
                because: "it matches no single patient, and may be about this one; have a doctor "
                    + "or nurse check it (cairn intake show \(id)), then erase it (cairn erase "
                    + "Task/\(task)) or replay it for its patient")
        }
    }

    private func isOwn(_ erased: ErasedSet) -> Bool {
        erased.erasures.values.contains {
            $0.reason != "source-erased" && Identifier($0.member) == member
        }
    }

    private func saveCandidates(of record: Identifier) async throws {
        guard let found = try records.index.found(record: record), found.row.type == "Patient",
            let subject = found.data.subject,
            let row = try records.index.history(record: record).first(where: { !$0.deleted })
        else { return }
        let patient = try await records.open(row, for: .rewrite).parsed()
        var ids: [String] = []
        for item in try await worker.unfiled()
        where try await worker.mayBe(item.row, about: patient) {
            ids.append("\(item.row.record)")
        }
        try candidates.write(ids, as: subject)
    }

}
