import AccessPolicy
import FHIR
import FHIRAPI
import NodeSupport

/// What became of the parts of one file.
struct ImportReport: Sendable {
    let format: ImportFormat
    let isDryRun: Bool
    var parts: [(place: String?, result: Result<ImportOutcome, NodeError>)] = []

    var json: JSONObject {
        let outcomes = parts.compactMap { try? $0.result.get() }
        func count(_ status: ImportOutcome.Status) -> Int { outcomes.count { $0.status == status } }
        let items = parts.map { place, result in
            var item = JSONObject(["place": place])
            switch result {
            case .success(let outcome): item.add(contentsOf: outcome.json)
            case .failure(let error):
                item.add("status", "failed")
                item.add("reason", error.sentence)
            }
            return item
        }
        return JSONObject([
            "format": format.name, "dry_run": isDryRun, "stored": count(.stored),
            "duplicates": count(.duplicate), "queued": count(.queued),
            "failed": parts.count - outcomes.count,
            "created": outcomes.reduce(0) { $0 + $1.created },
            "updated": outcomes.reduce(0) { $0 + $1.updated },
            "patients_created": outcomes.count(where: \.createdPatient), "items": items,
        ])
    }
}

extension ImportOutcome {
    var json: JSONObject {
        JSONObject([
            "status": status.rawValue, "patient": patient,
            "created_patient": createdPatient ? true : nil, "provenance": provenance,
            "queue_id": queued?.id, "reason": queued?.reason, "warnings": warnings,
        ])
    }
}

extension IntakeService {
    /// Parts of an unordered file that are under way at once, so that they share blocks.
    private static let partsAtOnce = 32

    /// Imports every part of a file. A malformed part fails alone.
    ///
    /// - Throws: `NodeError` if the file as a whole is malformed, or the node cannot write now.
    func take(file: ImportInput, _ importer: any Importer, as reader: RecordReader, isDryRun: Bool)
        async throws -> ImportReport
    {
        let parts = try parts(of: file, importer)
        var results = [Result<ImportOutcome, NodeError>?](repeating: nil, count: parts.count)
        let width = importer.format.isOrdered ? 1 : Self.partsAtOnce
        try await withThrowingTaskGroup(of: (Int, Result<ImportOutcome, NodeError>).self) { group in
            for (index, part) in parts.enumerated() {
                if index >= width, let (done, result) = try await group.next() {
                    results[done] = result
                }
                group.addTask { [turns] in
                    var filing = Filing(part, importer, reader, turns)
                    filing.isDryRun = isDryRun
                    do {
                        return (index, .success(try await filing.run()))
                    } catch let error as NodeError
                        where parts.count > 1 && Filing.contentErrors.contains(error.code)
                    {
                        return (index, .failure(error))
                    }
                }
            }
            for try await (done, result) in group { results[done] = result }
        }
        return ImportReport(
            format: importer.format, isDryRun: isDryRun,
            parts: zip(parts, results).compactMap { part, result in
                result.map { (part.place, $0) }
            })
    }

    private func parts(of file: ImportInput, _ importer: any Importer) throws -> [ImportInput] {
        let parts: [ImportInput]
        do { parts = try importer.parts(of: file) } catch let error as Unmappable {
            throw NodeError(.unprocessable, error.reason)
        }
        guard !parts.isEmpty else { throw NodeError(.unprocessable, "the file has no records") }
        guard parts.count <= Self.partsMax else {
            throw NodeError(
                .tooLarge, "the file has \(parts.count) records; the limit is \(Self.partsMax)",
                hint: "split the file")
        }
        return parts
    }
}
