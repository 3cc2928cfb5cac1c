import FHIR
package import LedgerCore
package import SearchIndex

/// What tells copies of other members' records from own ones in the index: a search row that no
/// search parameter reaches.
package enum CopyMark {
    private static let parameter = "cairn-copy"

    /// Of a copy.
    static func entry(_ origin: Sidecar.Origin) -> SearchEntry {
        SearchEntry(
            parameter, .token(system: nil, code: "\(origin.custodian)"))
    }

    /// Holds for own records alone.
    package static var absent: IndexClause { .missing(parameter: parameter, true) }
}

/// A copy as the index takes it over.
package struct IndexedCopy: Sendable {
    package let version: IndexedVersion
    /// Wrote it, at the custodian.
    package let transaction: Digest
    /// Of that transaction's block.
    package let height: UInt64

    package init(version: IndexedVersion, transaction: Digest, height: UInt64) {
        self.version = version
        self.transaction = transaction
        self.height = height
    }

}

extension RecordIndex {
    /// Versions of a patient's records, or of some records, after a place, with their places on the
    /// ledger.
    package func versions(
        ofSubject subject: Identifier, records: [Identifier], after place: VersionPlace, limit: Int
    ) throws -> [(row: VersionRow, place: Records.Place)] {
        try ask {
            try $0.versions(ofSubject: subject, records: records, after: place, limit: limit)
        }.map { (row($0), Records.Place(transaction: $0.transaction, height: $0.height)) }
    }

    /// Adds copies of other members' records.
    package func add(_ copies: [IndexedCopy]) throws {
        let versions = copies.map {
            row(
                PublishedVersion(version: $0.version, transaction: $0.transaction),
                height: $0.height)
        }
        try ask { try $0.add(versions) }
    }
}
