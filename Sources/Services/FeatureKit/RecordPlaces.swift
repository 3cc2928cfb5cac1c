package import LedgerCore

/// Where a set of encrypted records is stored.
package struct RecordPlaces: Sendable {
    /// A provider that has fragments of them.
    package struct Backend: Sendable {
        package let name: String
        package let jurisdiction: String?
        /// `folder` of this machine, `bucket`, `ipfs`, or `node` of another member.
        package let kind: String
        package let fragments: Int
        package let bytes: Int
    }

    /// Another member that holds copies of the records, their keys or the token index.
    package struct Holder: Sendable {
        /// `copies`, `keys` in escrow, or the `token index`.
        package let has: String
        package let member: Identifier
        package let jurisdiction: String?
    }

    package let records: Int
    package let versions: Int
    package let packs: Int
    package let providers: [Backend]
    /// The member whose node has the keys, search entries and copies, and its jurisdiction.
    package let member: Identifier
    package let jurisdiction: String?
    package let holders: [Holder]
}
