package import CairnKit

/// A service that gives records to another network, whose members cannot report on this ledger.
package protocol ForeignCopySource: Sendable {
    /// Whether a copy of any of these records lacks its receipt. Their erasure waits until then.
    func awaitsReceipt(for records: Set<Identifier>) throws -> Bool

    /// The receipts that an erasure has led to.
    func receipts(for erasure: Digest) throws -> [ForeignReceipt]
}

/// A foreign member's verified word that it has erased a copy.
package typealias ForeignReceipt = (member: Identifier, name: String, what: String, digest: Digest)
