import FHIR
package import LedgerCore
import SearchIndex

/// What tells in the index whom a file is about: the records that name it, and who brought it.
/// Search rows that no search parameter reaches.
enum FileMark {
    private static let naming = "cairn-file"
    private static let bringing = "cairn-author"
    private static let type = "Binary"

    /// Of a record that names files of this server. A copy names those alone that its custodian
    /// keeps, as `CopySidecar` wrote them into it: whoever reads a record reads its files.
    static func names(in resource: JSONView, _ sidecar: Sidecar) -> [SearchEntry] {
        let isCopy = sidecar.origin != nil
        let ids = isCopy ? written(sidecar.edits).sorted() : Attachments.ids(in: resource)
        return ids.map {
            SearchEntry(naming, .reference(type: type, id: $0))
        }
    }

    /// Files that edits name: they come along however a record refers to them.
    private static func written(_ edits: [Edit]) -> Set<String> {
        let start = "\"\(type)/"
        let texts = edits.map { String(decoding: $0.inserted, as: UTF8.self) }
        return Set(
            texts.filter { $0.hasPrefix(start) }.map { text in
                String(text.dropFirst(start.count).dropLast())
            })
    }

    /// Of a file.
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

    /// Whether somebody brought the newest version of a file.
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

    /// Whether somebody brought the newest version of a file.
    package func isAuthor(_ person: Identifier, of file: VersionRow) throws -> Bool {
        try ask { try FileMark.isAuthor(person, of: file, $0) }
    }
}
