import FHIR
package import LedgerCore
import SearchIndex

/// Internal index entries that tie a file to a patient: the records that reference it, and its
/// uploader.
enum FileMark {
    private static let naming = "cairn-file"
    private static let bringing = "cairn-author"
    private static let type = "Binary"

    /// Entries for the local files that a record references. Reading a record grants its files, so
    /// a copy gets entries only for its custodian's files, as `CopySidecar` wrote them.
    static func names(in resource: JSONView, _ sidecar: Sidecar) -> [SearchEntry] {
        let isCopy = sidecar.origin != nil
        let ids = isCopy ? written(sidecar.edits).sorted() : Attachments.ids(in: resource)
        return ids.map {
            SearchEntry(naming, .reference(type: type, id: $0))
        }
    }

    /// The ids of the files that edits insert, whichever element refers to them.
    private static func written(_ edits: [Edit]) -> Set<String> {
        let start = "\"\(type)/"
        let texts = edits.map { String(decoding: $0.inserted, as: UTF8.self) }
        return Set(
            texts.filter { $0.hasPrefix(start) }.map { text in
                String(text.dropFirst(start.count).dropLast())
            })
    }

    /// The uploader's entry for a file; none for other resources.
    static func author(of sidecar: Sidecar) -> [SearchEntry] {
        guard sidecar.type == type else { return [] }
        return [
            SearchEntry(
                bringing, .token(system: nil, code: "\(sidecar.author)"))
        ]
    }

    /// The records that name a file, copies too.
    fileprivate static func records(naming file: VersionRow, _ index: SearchIndex.Index) throws
        -> [IndexRow]
    {
        try index.resources(naming: file.fhirID, type: type, parameter: naming)
    }

    fileprivate static func files(namedBy record: Identifier, _ index: SearchIndex.Index) throws
        -> [String]
    {
        try index.entries(record).compactMap { entry in
            guard entry.parameter == naming, case .reference(_, let id) = entry.value else {
                return nil
            }
            return id
        }
    }

    /// Whether a person uploaded the newest version of a file.
    fileprivate static func isAuthor(
        _ person: Identifier, of file: VersionRow, _ index: SearchIndex.Index
    ) throws -> Bool {
        let mark = SearchEntry(bringing, .token(system: nil, code: "\(person)"))
        return try index.entries(file.record).contains(mark)
    }
}

extension RecordIndex {
    /// The records that name a file, copies too.
    package func found(naming file: VersionRow) throws -> [FoundRecord] {
        try ask { try FileMark.records(naming: file, $0) }.map(found)
    }

    /// The ids of the files that a record's newest version names.
    package func files(namedBy record: Identifier) throws -> [String] {
        try ask { try FileMark.files(namedBy: record, $0) }
    }

    /// Whether a person uploaded the newest version of a file.
    package func isAuthor(_ person: Identifier, of file: VersionRow) throws -> Bool {
        try ask { try FileMark.isAuthor(person, of: file, $0) }
    }
}
