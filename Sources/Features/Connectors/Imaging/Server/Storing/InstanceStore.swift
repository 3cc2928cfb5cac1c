import CairnKit
import ImagingParser

/// Stores the instances of a STOW-RS request.
///
/// A study's first instance goes through the intake, which finds the patient. Further instances
/// that describe the patient in the same way follow in batches: one transaction has their files,
/// their metadata, a Provenance and, unless that is a `StudyAddendum`, the ImagingStudy.
struct InstanceStore: Sendable {
    let importer: DICOMImporter
    let intake: IntakeService
    let reader: RecordReader
    var source = "STOW-RS"

    /// What became of one instance.
    enum Outcome: Sendable {
        case stored
        /// It is durable, but a rejection note hides it.
        case rejected
        case queued(reason: String)
        case failed(NodeError)
    }

    /// Files and metadata of one batch, unless one instance has more.
    static let batchBytesMax = 24 << 20
    /// How often a batch is planned anew after another write changed the study.
    private static let attemptsMax = 8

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

    /// If the study is filed under a patient, stores the instances before the next rejection note
    /// or streamed file. Otherwise stores only the first instance.
    private func storeSome(_ instances: [IncomingInstance]) async throws -> [Outcome] {
        let first = instances[0]
        let batch = Array(instances.prefix { $0.rejection == nil && $0.large == nil })
        if try await append(batch) { return batch.map { _ in .stored } }
        var rejected = RejectedInstances(nil)
        let turn = await importer.turns.take(DICOMImporter.locks(study: first.study))
        defer { turn.end() }
        for attempt in 1... {
            guard !batch.isEmpty, let study = try await reader.studies.ownStudy(uid: first.study),
                study.hasPatient(of: first),
                try await reader.studies.otherStudy(with: batch.map(\.uid), than: study.uid) == nil
            else { return [try await file(first)] }
            do {
                try await extend(study, with: batch)
                rejected = study.rejected
                break
            } catch let error as NodeError
                where [.conflict, .preconditionFailed].contains(error.code)
                && attempt < Self.attemptsMax
            {}
        }
        return batch.map { rejected.contains($0) ? .rejected : .stored }
    }

    private func file(_ instance: IncomingInstance) async throws -> Outcome {
        var instance = instance
        var input = ImportInput(instance.bytes, source: source)
        input.large = instance.large
        if try await isFirst(instance),
            let patient = try await ImagingOrderMatcher(reader).orderedPatient(of: instance)
        {
            input.patient = patient.found.row.fhirID
            // The scanner took this number from the worklist, whoever issues its other numbers.
            if patient.hasOtherIssuer(than: TextDataSet(json: instance.attributes.byTag)) {
                instance.origin.issuer = nil
            }
        }
        input.options = instance.origin.options
        var item = try await importer.item(instance)
        var outcome = try await intake.take(input, importer, item: item, as: reader)
        if outcome.status == .duplicate, outcome.provenance != nil,
            try await reader.studies.ownStudy(uid: instance.study)?.digests.contains(
                instance.digest)
                != true
        {
            // It was imported before, but has been removed from its study since.
            item.key = RandomUUID.urn()
            outcome = try await intake.take(input, importer, item: item, as: reader)
        }
        if let queued = outcome.queued { return .queued(reason: queued.reason) }
        guard instance.rejection == nil else { return .stored }
        let study = try await reader.studies.ownStudy(uid: instance.study)
        return study?.rejected.contains(instance) == true ? .rejected : .stored
    }

    private func isFirst(_ instance: IncomingInstance) async throws -> Bool {
        guard let found = try reader.records.studies.find(uid: instance.study, in: .whole).first
        else { return true }
        return try Study(await reader.records.open(found.row, for: .rule)).isEmptied
    }

    /// Writes new instances and the version of the study that names them, all or none.
    func extend(_ study: Study, with instances: [IncomingInstance]) async throws {
        let files = instances.map { ($0, content: RandomUUID.urn()) }
        guard let update = StudyUpdate(study, adding: files) else { return }
        let provenance = provenance(of: study, update.contents.map { .source($0, display: source) })
        // Put the files first. The next request reads the study, which causes its whole pack to be
        // checked.
        let entries =
            try update.contents.map(Self.binaryEntry)
            + update.entries(patient: study.patient ?? "", reader)
            + [.creating("Provenance", provenance)]
        let contents = Dictionary(uniqueKeysWithValues: files.map { ($1, $0.bytes) })
        _ = try await reader.commit(entries, files: contents)
    }

    static func binaryEntry(_ fullURL: String) -> JSONObject {
        .creating("Binary", JSONObject(["contentType": InstanceFile.mediaType]), fullURL: fullURL)
    }

    func provenance(of study: Study, _ entities: [JSONObject]) -> JSONObject {
        reader.records.provenance(
            of: [study.patient, study.row.reference].compactMap { $0 }, importer.format.activity,
            by: reader.request.caller.person, entities: entities)
    }
}
