import FHIR
package import LedgerCore
package import SearchIndex

/// An internal index entry that marks copies of other members' records.
package enum CopyMark {
    private static let parameter = "cairn-copy"

    /// The entry for a copy.
    static func entry(_ origin: Sidecar.Origin) -> SearchEntry {
        SearchEntry(
            parameter, .token(system: nil, code: "\(origin.custodian)"))
    }

    /// Matches only this member's own records.
    package static var absent: IndexClause { .missing(parameter: parameter, true) }
}

/// A copy to be added to the index.
package struct IndexedCopy: Sendable {
    package let version: IndexedVersion
    /// The custodian's transaction that wrote it.
    package let transaction: Digest
    /// The height of that transaction's block.
    package let height: UInt64

    package init(version: IndexedVersion, transaction: Digest, height: UInt64) {
        self.version = version
        self.transaction = transaction
        self.height = height
    }

}

extension RecordIndex {
    /// Versions of a patient's records, or of given records, after a position, with their
    /// transactions and heights.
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
        try write(copies.map(\.version), as: versions) { try $0.add($1) }
    }
}
