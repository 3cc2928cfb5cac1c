import AccessAudit
import AccessPolicy
import FHIR
import FHIRAPI
import Identity
import ImagingParser
import Intake
import LedgerCore
import NodeSupport
import RecordStore

/// Stores the instances of a STOW-RS request.
///
/// A study's first instance goes through the intake, which finds the patient. Further instances
/// that describe the patient in the same way follow in batches: their files side by side, then one
/// transaction with the ImagingStudy, the metadata and a Provenance.
struct InstanceStore: Sendable {
    let importer: DICOMImporter
    let intake: IntakeService
    let reader: RecordReader

    /// What became of one instance.
    enum Outcome: Sendable {
        case stored
        case queued(reason: String)
        case failed(NodeError)
    }

    static let source = "STOW-RS"
    /// Files and metadata of one batch, unless one instance has more.
    static let batchBytesMax = 24 << 20
    /// Files that one request writes at once. Their commits share a block.
    private static let uploadsMax = 8
    /// How often a batch is planned anew after another write changed the study.
    private static let attemptsMax = 8

    private var request: WriteRequest {
        WriteRequest(caller: reader.request.caller, reader: reader)
    }

    /// The outcomes, in order.
    func store(_ instances: [IncomingInstance]) async throws -> [Outcome] {
        var outcomes = [Outcome](repeating: .stored, count: instances.count)
        let groups = Dictionary(grouping: instances.indices) { place in
            [instances[place].study] + Attributes.ofPatient.map { instances[place].attributes[$0] }
        }
        for places in groups.values.sorted(by: { $0[0] < $1[0] }) {
            var rest = places[...]
            while !rest.isEmpty {
                var bytes = 0
                let fitting = rest.prefix(MetadataFile.instancesMax).prefix { place in
                    bytes += instances[place].sizeBytes
                    return bytes <= Self.batchBytesMax
                }
                let batch = rest.prefix(max(fitting.count, 1))
                let done: [Outcome]
                do { done = try await storeSome(batch.map { instances[$0] }) } catch let error
                    as NodeError
                {
                    done = batch.map { _ in .failed(error) }
                }
                for outcome in done { outcomes[rest.removeFirst()] = outcome }
            }
        }
        return outcomes
    }

    /// Stores all if their study is filed with a patient, and otherwise the first.
    private func storeSome(_ batch: [IncomingInstance]) async throws -> [Outcome] {
        let first = batch[0]
        var study = try await reader.ownStudy(uid: first.study)
        if study?.hasPatient(of: first) != true {
            let turn = await importer.turns.take([first.study])
            defer { turn.end() }
            study = try await reader.ownStudy(uid: first.study)
            if study?.hasPatient(of: first) != true { return [try await file(first)] }
        }
        var known = study?.digests ?? []
        let new = batch.filter { known.insert($0.digest).inserted }
        if !new.isEmpty { try await add(try await upload(new)) }
        return batch.map { _ in .stored }
    }

    private func file(_ instance: IncomingInstance) async throws -> Outcome {
        let input = ImportInput(instance.bytes, source: Self.source)
        var item = try await importer.item(instance)
        var outcome = try await intake.take(input, importer, item: item, as: reader)
        if outcome.status == .duplicate, outcome.provenance != nil,
            try await reader.ownStudy(uid: instance.study)?.digests.contains(instance.digest)
                != true
        {
            // It was imported before, but has been removed from its study since.
            item.key = RandomUUID.urn()
            outcome = try await intake.take(input, importer, item: item, as: reader)
        }
        return outcome.queued.map { .queued(reason: $0.reason) } ?? .stored
    }

    private func upload(_ instances: [IncomingInstance]) async throws
        -> [(IncomingInstance, content: String)]
    {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for (place, instance) in instances.enumerated() {
                if place >= Self.uploadsMax { try await group.next() }
                group.addTask { try await upload(instance) }
            }
            try await group.waitForAll()
        }
        return instances.map { ($0, "Binary/\(fileID($0))") }
    }

    /// It follows from the content and the sender, so a request that is repeated finds its files.
    private func fileID(_ instance: IncomingInstance) -> String {
        let name = Digest.sha256(Array(instance.digest.utf8) + request.caller.person.bytes)
        return "dicom-" + "\(name)".prefix(32)
    }

    private func upload(_ instance: IncomingInstance) async throws {
        let (id, records) = (fileID(instance), reader.records)
        let turn = await importer.turns.take([id])
        defer { turn.end() }
        guard try records.index.current(type: "Binary", fhirID: id)?.deleted != false else {
            return
        }
        let upload = try await records.beginFile(id: id, mediaType: InstanceFile.mediaType, request)
        do {
            try await upload.append(instance.bytes)
        } catch {
            await upload.abandon()
            throw error
        }
        _ = try await upload.finish()
    }

    private func add(_ files: [(IncomingInstance, content: String)]) async throws {
        let first = files[0].0
        let turn = await importer.turns.take([first.study])
        defer { turn.end() }
        for attempt in 1...Self.attemptsMax {
            guard let study = try await reader.ownStudy(uid: first.study),
                study.hasPatient(of: first)
            else { throw NodeError(.conflict, "the study was removed", hint: "send it again") }
            guard let update = StudyUpdate(study, adding: files) else { return }
            let entries =
                try update.entries(patient: study.patient ?? "")
                + [provenance(of: study, files.map(\.content))]
            let bundle = JSONObject([
                "resourceType": "Bundle", "type": "transaction", "entry": entries,
            ])
            do {
                _ = try await reader.records.bundle(bundle.bytes, request)
                return
            } catch let error as NodeError
                where [.conflict, .preconditionFailed].contains(error.code)
                && attempt < Self.attemptsMax
            { continue }
        }
    }

    private func provenance(of study: Study, _ files: [String]) -> JSONObject {
        let person = JSONObject([
            "system": Records.personSystem, "value": "\(request.caller.person)",
        ])
        let format = importer.format
        return .creating(
            "Provenance",
            JSONObject([
                "target": [study.patient, study.row.reference].compactMap { $0 }
                    .map { JSONObject.reference($0) },
                "recorded": Instant.format(Int64(clamping: reader.records.clock())),
                "activity": JSONObject.concept("urn:cairn:import", format.name, format.title),
                "agent": [JSONObject(["who": JSONObject(["identifier": person])])],
                "entity": files.map {
                    JSONObject([
                        "role": "source", "what": JSONObject.reference($0, display: Self.source),
                    ])
                },
            ]))
    }
}
