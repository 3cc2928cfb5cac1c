package import LedgerCore

/// Where sealed records lie.
package struct RecordPlaces: Sendable {
    /// A provider that has fragments of them.
    package struct Backend: Sendable {
        package let name: String
        package let jurisdiction: String?
        /// `folder` of this machine, `bucket`, or `node` of another member.
        package let kind: String
        package let fragments: Int
        package let bytes: Int
    }

    /// Another member that has something of them, or of what opens or finds them.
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
    /// The member whose node has keys, search entries and copies, and whose law it is under.
    package let member: Identifier
    package let jurisdiction: String?
    package let holders: [Holder]
}
