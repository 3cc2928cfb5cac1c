import FHIR
package import LedgerCore
import SearchIndex

/// Internal index entries that tie a file to a patient: the records that reference it, and its
/// uploader.
enum FileMark {
    fileprivate static let naming = "cairn-file"
    private static let bringing = "cairn-author"
    fileprivate static let type = "Binary"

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
        sidecar.type == type ? [author(sidecar.author)] : []
    }

    fileprivate static func author(_ person: Identifier) -> SearchEntry {
        SearchEntry(bringing, .token(system: nil, code: "\(person)"))
    }
}

extension RecordIndex {
    /// The records that name a file, copies too.
    package func found(naming file: VersionRow) throws -> [FoundRecord] {
        try ask {
            try $0.resources(naming: file.fhirID, type: FileMark.type, parameter: FileMark.naming)
        }.map(found)
    }

    /// The ids of the files that a record's newest version names.
    package func files(namedBy record: Identifier) throws -> [String] {
        try ask { try $0.entries(record) }.compactMap { entry in
            guard entry.parameter == FileMark.naming, case .reference(_, let id) = entry.value
            else { return nil }
            return id
        }
    }

    /// Whether a person uploaded the newest version of a file.
    package func isAuthor(_ person: Identifier, of file: VersionRow) throws -> Bool {
        try ask { try $0.entries(file.record) }.contains(FileMark.author(person))
    }
}
