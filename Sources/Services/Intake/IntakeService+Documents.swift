import FHIR
import Identity
import LedgerCore
import NodeSupport
import RecordStore
import SearchIndex
import Vault

/// The files of a DocumentReference that was moved to another patient.
extension IntakeService {
    /// Gives the document a copy of each file that does not name the former patient, or can be
    /// rewritten. Any other file stays withheld.
    func refile(document refiling: inout Refiling) async throws {
        let records = refiling.records
        for id in refiling.files.sorted() {
            let file = try await records.file(id: id)
            guard let (input, isRewritten) = try await refiled(file, refiling) else { continue }
            let document = try refiling.stored.parsed()
            let attachments = document.items("content").compactMap { $0["attachment"] }
                .filter { $0["url"]?.string.flatMap(Attachments.file(at:))?.id == id }
            guard let first = attachments.first else { continue }
            let name = Filing.name(file.row.record.bytes + refiling.stored.row.locator.bytes)
            let copy = Original(
                name: name, mediaType: first["contentType"]?.string ?? file.sidecar.mediaType,
                sizeBytes: input.sizeBytes)
            if input.large != nil {
                try await copy.upload(
                    input, records, WriteRequest(caller: refiling.caller, reader: nil))
            }
            let next = try document.replacing(
                attachments.map { old in
                    // A recording's title is the name of its file.
                    let dropped: Set = isRewritten ? ["url", "hash", "title"] : ["url"]
                    return (
                        old,
                        JSONObject(copying: old, without: dropped).adding(["url": copy.reference])
                    )
                })
            let related = document["context"]?.references("related") ?? []
            let targets =
                [refiling.patientReference, refiling.stored.row.reference]
                + related.compactMap(\.literal)
                .filter { $0.contains("/" + Records.entryPrefix) }
            let provenance = refiling.provenance(of: [copy.reference], targets)
            try await refiling.commit(
                next, dropping: [file.row.reference],
                adding: (input.large == nil ? [copy.entry] : []) + [provenance],
                contents: [copy.fullURL: input.bytes])
        }
    }

    /// `nil` if the file names the former patient, or nobody can tell.
    private func refiled(_ file: StoredFile, _ refiling: Refiling) async throws -> (
        input: ImportInput, isRewritten: Bool
    )? {
        let records = refiling.records
        let input = try await ImportInput(file, key: file.row.fhirID, records)
        guard let importer = importer(recognising: try await input.head()) else { return nil }
        if let rewritten = try await importer.rewriting(input, for: refiling.patient) {
            return (rewritten, true)
        }
        guard let item = try await importer.readable(input) else { return nil }
        let named = Self.marks(of: try JSONDocument(parsing: item.patient).root)
        let own = Self.marks(of: refiling.patient)
        guard let former = refiling.former else {
            return named.isDisjoint(with: own) ? nil : (input, false)
        }
        let other = try await records.open(former, for: .rewrite).parsed()
        return named.isDisjoint(with: Self.marks(of: other).subtracting(own)) ? (input, false) : nil
    }

    /// A Patient's numbers and names.
    private static func marks(of patient: JSONView) -> Set<String> {
        let names = patient.names.map {
            [$0.given.first, $0.family].compactMap { $0 }.joined(separator: " ")
        }
        let numbers = patient.identifiers.compactMap(\.value)
        return Set((names + numbers).filter { !$0.isEmpty }.map(IndexText.fold))
    }
}

extension ImportInput {
    /// A stored file, for the node's own use: the read is not decided or audited.
    init(_ file: StoredFile, key: String, _ records: Records) async throws {
        self.init([], source: "")
        guard file.sidecar.form.isFile, file.sizeBytes > IntakeService.fileBytesMax else {
            let stored = try await records.head(of: file, bytes: file.sizeBytes)
            bytes = file.sidecar.form.isFile ? stored : try BinaryJSON.content(stored).bytes
            return
        }
        large = LargeFile(sizeBytes: file.sizeBytes, key: key) { range in
            var bytes: [UInt8] = []
            guard !range.isEmpty else { return bytes }
            for try await piece in try records.stream(file, range: range) { bytes += piece }
            return bytes
        }
    }

    /// What `Importer.recognises` needs.
    func head() async throws -> [UInt8] {
        try await large?.read(0..<ImportFormat.headBytes) ?? bytes
    }
}

extension Importer {
    /// What an input says; `nil` if it is malformed or cannot be mapped.
    package func readable(_ input: ImportInput) async throws -> ImportItem? {
        var input = input
        if let large = input.large, !format.readsRanges {
            guard large.sizeBytes <= format.bytesMax else { return nil }
            input.bytes = try await large.read(0..<large.sizeBytes)
            input.large = nil
        }
        do { return try await read(input) } catch is Unmappable { return nil } catch let error
            as NodeError where error.isAboutContent
        { return nil }
    }
}
