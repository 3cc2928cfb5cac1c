import AccessPolicy
import Erasure
import FHIR
import FHIRAPI
import FeatureKit
import LedgerCore
import NodeSupport
import PatientIdentity
import RecordStore

/// Names, after a patient's erasure, the queue items that match no single patient and may be about
/// the erased one. They are not erased, because they may be somebody else's only copy of a result.
struct QueueRemainders: ErasureParticipant, RemainderSource {
    static let declaration = StoreDeclaration("intake-candidates")

    private let worker: ImportWorker
    /// The record ids of such items, by erased patient. Matching needs the Patient, so it is done
    /// just before the erasure.
    private let candidates: FeatureStore<[String]>

    /// A shorter number or name occurs in any text.
    private static let markLengthMin = 3

    private var records: Records { worker.records }

    init(_ worker: ImportWorker, _ context: NodeContext) throws {
        self.worker = worker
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
            // This member's queue is no business of another's, whose patient was a copy here.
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
            $0.reason != "source-erased" && Identifier($0.member) == worker.access.member
        }
    }

    private func saveCandidates(of record: Identifier) async throws {
        guard let found = try records.index.found(record: record), found.row.type == "Patient",
            let subject = found.data.subject,
            let row = try records.index.history(record: record).first(where: { !$0.deleted })
        else { return }
        let patient = try JSONDocument(parsing: try await records.open(row).served()).root
        var ids: [String] = []
        for item in try await worker.unfiled() where try await mayBe(item.row, about: patient) {
            ids.append("\(item.row.record)")
        }
        try candidates.write(ids, as: subject)
    }

    private func mayBe(_ row: VersionRow, about patient: JSONView) async throws -> Bool {
        guard let item = try QueueItem(try await records.open(row)) else { return false }
        guard !item.isContested, let importer = worker.intake.importer(named: item.format) else {
            return true
        }
        for file in [item.original, item.corrected].compactMap({ $0 }) {
            guard let input = try await worker.input(file, of: item) else { continue }
            // A text may name several patients, or be too malformed to describe one.
            let isText = importer.format.isText && input.large == nil
            if isText, Self.names(patient, in: input.bytes) { return true }
            guard let read = try await importer.readable(input) else {
                if isText { continue }
                return true
            }
            if try JSONDocument(parsing: read.patient).root.mayDescribe(patient) { return true }
        }
        return false
    }

    /// Whether a text has a Patient's number or family name.
    private static func names(_ patient: JSONView, in bytes: [UInt8]) -> Bool {
        func lowered(_ bytes: some Sequence<UInt8>) -> [UInt8] {
            bytes.map { (0x41...0x5a).contains($0) ? $0 | 0x20 : $0 }
        }
        let text = lowered(bytes)
        let marks =
            patient.items("identifier").compactMap { $0["value"]?.string }
            + patient.items("name").compactMap { $0["family"]?.string }
        return marks.contains {
            $0.count >= markLengthMin && text.firstRange(of: lowered($0.utf8)) != nil
        }
    }
}
