import AccessAudit
import AccessPolicy
package import FHIR
package import LedgerCore
import LedgerRuntime
import NodeSupport
package import RecordStore
import SearchIndex
import Synchronization

/// Queue items and files that belong to no patient yet.
extension ImportWorker {
    /// A shorter number or name occurs in any text.
    private static let markLengthMin = 3

    /// Files each waiting or discarded item under the patient whom it plainly describes.
    func matchQueue() async throws {
        let items = try await unfiled()
        var problem: (any Error)?
        for found in items {
            do { try await match(found.row) } catch { problem = problem ?? error }
        }
        let versions = Set(items.map(\.row.locator))
        described.withLock { $0 = $0.filter { versions.contains($0.key) } }
        if let problem { throw problem }
    }

    /// The waiting and discarded items that are no patient's.
    package func unfiled() async throws -> [FoundRecord] {
        let open = [QueueItem.State.waiting, .discarded].map {
            TokenMatch.anySystem(code: $0.rawValue)
        }
        return try await all("Task", [QueueItem.isItem, .token(parameter: "status", anyOf: open)]) {
            $0.data.subject == nil
        }
    }

    private func match(_ row: VersionRow) async throws {
        let known = described.withLock { $0[row.locator] }
        let description = if let known { known } else { try await describe(row) }
        described.withLock { $0[row.locator] = .some(description) }
        guard let (importer, read) = description else { return }
        let reader = try access.reader(try author(of: row.record), access.trail(), records)
        guard let patient = try await intake.patient(in: read, importer, reader) else { return }
        let id = String(row.fhirID.dropFirst(Records.queuePrefix.count))
        // Take the locks in the same order as a replay does.
        let itemTurn = await intake.turns.take(["item \(id)"])
        defer { itemTurn.end() }
        let inputTurn = await intake.turns.take(["input \(id)"])
        defer { inputTurn.end() }
        guard var item = try await QueueItem.find(id, reader), item.version == row.etag else {
            return
        }
        item.file(under: patient.row.fhirID)
        try await write(item, as: reader.request)
    }

    private func describe(_ row: VersionRow) async throws -> Description? {
        guard let item = try QueueItem(try await records.open(row, for: .rewrite)),
            !item.isContested,
            let importer = intake.importer(named: item.format),
            let input = try await input(item.content, of: item)
        else { return nil }
        // Drop the item's `entries` closure, which would keep the whole input in memory.
        return try await importer.readable(input).map {
            (importer, ImportItem(patient: $0.patient, title: $0.title) { _ in [] })
        }
    }

    /// One of an item's files, for the node's own use; `nil` if it is gone.
    func input(_ original: Original, of item: QueueItem) async throws -> ImportInput? {
        guard try records.index.current(type: "Binary", fhirID: original.id)?.deleted == false
        else { return nil }
        let file = try await records.file(id: original.id)
        var input = try await ImportInput(file, key: item.id, records)
        input.source = item.source
        input.options = item.options
        return input
    }

    /// Creates a discarded queue item for each file of an interrupted import, so that the file can
    /// be matched to its patient.
    ///
    /// - Parameter files: files that no record references.
    func adopt(_ files: [FoundRecord]) async throws {
        guard !files.isEmpty else { return }
        // A correction that was corrected again is referenced only by an earlier version of its
        // queue item.
        let items = try await all("Task", [QueueItem.isItem]) { $0.row.version > 1 }
        let superseded = Set(try await records.erasure.files(of: items.map(\.row), all: true))
        for row in files.map(\.row) where !superseded.contains(row) {
            let file = try await records.file(id: row.fhirID)
            let head = try await records.head(of: file, bytes: ImportFormat.headBytes)
            let name = String(row.fhirID.dropFirst(Records.importPrefix.count))
            let importer =
                intake.importer(recognising: head)
                ?? intake.importers.first { $0.format.mediaType == file.sidecar.mediaType }
            var item = QueueItem(
                id: name, ImportInput([], source: ""), format: importer?.format.name ?? "unknown",
                original: Original(
                    name: name, mediaType: file.sidecar.mediaType, sizeBytes: file.sizeBytes),
                receivedMs: row.lastUpdatedMs)
            item.title = importer?.format.title ?? "File"
            item.discard(because: "The import was interrupted.", patient: nil)
            try await write(item, as: try author(of: row.record))
        }
    }

    private func write(_ item: QueueItem, as author: AccessRequest) async throws {
        try await BundleProcessor(records, WriteRequest(caller: author.caller, reader: nil)).write([
            item.entry
        ])
    }

    /// Whether a queue item without a patient could be about this Patient.
    package func mayBe(_ row: VersionRow, about patient: JSONView) async throws -> Bool {
        guard let item = try QueueItem(try await records.open(row, for: .rewrite)) else {
            return false
        }
        guard !item.isContested, let importer = intake.importer(named: item.format) else {
            return true
        }
        for file in [item.original, item.corrected].compactMap({ $0 }) {
            guard let input = try await self.input(file, of: item) else { continue }
            // A text may name several patients, or be too malformed to describe one.
            let isText = importer.format.isText && input.large == nil
            if isText, Self.has(Self.details(of: patient).prefix(2).joined(), input.bytes) {
                return true
            }
            guard let read = try await importer.readable(input) else {
                if isText { continue }
                return true
            }
            let described = try JSONDocument(parsing: read.patient).root
            if intake.matcher.mayDescribe(described, patient) { return true }
        }
        return false
    }

    package func unmatched(naming patient: Identifier) async throws -> [VersionRow] {
        let items = try await unfiled().map(\.row).filter {
            try records.state.erasure(of: $0.record) == nil
        }
        guard !items.isEmpty,
            let row = try records.index.history(record: patient).first(where: { !$0.deleted })
        else { return [] }
        let details = Self.details(of: try await records.open(row, for: .rewrite).parsed())
        var named: [VersionRow] = []
        for row in items {
            guard let item = try QueueItem(try await records.open(row, for: .rewrite)),
                let input = try await input(item.original, of: item)
            else { continue }
            let text = try await describe(row)?.1.patient ?? input.bytes
            let words = Self.words(String(decoding: text, as: UTF8.self))
            if details.count(where: {
                $0.map(Self.words).contains { !$0.isEmpty && words.contains($0) }
            }) > 1 {
                named.append(row)
            }
        }
        return named
    }

    private static func words(_ text: String) -> [Substring] {
        text.lowercased().split { !$0.isLetter && !$0.isNumber }
    }

    /// Numbers, family names, given names and the birth date.
    private static func details(of patient: JSONView) -> [[String]] {
        let born = patient["birthDate"]?.string ?? ""
        return [
            patient.identifiers.compactMap(\.value), patient.names.compactMap(\.family),
            patient.names.flatMap(\.given), [born, born.filter(\.isNumber)],
        ]
    }

    private static func has(_ marks: some Sequence<String>, _ bytes: [UInt8]) -> Bool {
        func lowered(_ bytes: some Sequence<UInt8>) -> [UInt8] {
            bytes.map { (0x41...0x5a).contains($0) ? $0 | 0x20 : $0 }
        }
        let text = lowered(bytes)
        return marks.contains {
            $0.count >= markLengthMin && text.firstRange(of: lowered($0.utf8)) != nil
        }
    }
}
