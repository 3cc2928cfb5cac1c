package import AccessPolicy
import FHIR
import FHIRXML
package import NodeSupport
import Synchronization

/// What became of one part of a file.
package typealias ImportedPart = (place: String?, result: Result<ImportOutcome, NodeError>)

extension IntakeService {
    /// Parts of an unordered file that are under way at once, so that they share blocks.
    private static let partsAtOnce = 32

    /// Imports every part of a file. A malformed part fails alone.
    ///
    /// - Throws: `NodeError` if the file as a whole is malformed, or the node cannot write now.
    package func take(
        file: ImportInput, _ importer: any Importer, as reader: RecordReader, isDryRun: Bool
    )
        async throws -> [ImportedPart]
    {
        let parts = try parts(of: file, importer)
        var results = [Result<ImportOutcome, NodeError>?](repeating: nil, count: parts.count)
        let resumed = Mutex<[String: ImportOutcome]>([:])
        let width = importer.format.isOrdered ? 1 : Self.partsAtOnce
        try await withThrowingTaskGroup(of: (Int, Result<ImportOutcome, NodeError>).self) { group in
            for (index, part) in parts.enumerated() {
                while part.waitsForEarlier, let (done, result) = try await group.next() {
                    results[done] = result
                }
                if index >= width, let (done, result) = try await group.next() {
                    results[done] = result
                }
                group.addTask { @Sendable in
                    var filing = Filing(part, importer, reader, self)
                    filing.isDryRun = isDryRun
                    do {
                        let outcome = try await filing.run()
                        let more = try await self.resume(after: filing, outcome)
                        resumed.withLock { $0.merge(more) { $1 } }
                        return (index, .success(outcome))
                    } catch let error as NodeError
                        where parts.count > 1 && error.isAboutContent
                    {
                        return (index, .failure(error))
                    }
                }
            }
            for try await (done, result) in group { results[done] = result }
        }
        // A part may have waited only for a later one.
        let later = resumed.withLock { $0 }
        return zip(parts, results).compactMap { part, result in
            result.map { (part.place, $0.map { later[$0.queued?.id ?? ""] ?? $0 }) }
        }
    }

    /// Whether a text is UTF-16 with half a character, or UTF-8 that ends in one. It would
    /// otherwise be taken for Windows-1252, and its names garbled.
    private static func isBrokenUnicode(_ bytes: [UInt8]) -> Bool {
        if ByteOrderMark.isUTF16(bytes), let charset = ByteOrderMark.charset(of: bytes) {
            return Iconv.utf8(bytes, from: charset) == nil
        }
        let end = bytes.lastIndex { $0 < 0x80 } ?? 0
        return String(validating: bytes[end...], as: UTF8.self) == nil
            && bytes[..<end].contains { $0 >= 0x80 }
            && String(validating: bytes[..<end], as: UTF8.self) != nil
    }

    private func parts(of file: ImportInput, _ importer: any Importer) throws -> [ImportInput] {
        guard !importer.format.isText || !Self.isBrokenUnicode(file.bytes) else {
            throw NodeError(
                .unprocessable, "the text breaks off in the middle of a character",
                hint: "the file is probably incomplete; copy or export it again")
        }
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
