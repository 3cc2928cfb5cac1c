import Contracts
package import LedgerCore

/// An intent built and signed by its author, with the contents it commits to. A class, to avoid
/// copying.
package final class SubmittedItem: Sendable {
    /// The decoded intent, or the decoding error.
    package let intent: Result<ReceivedIntent, MalformedBytes>
    package let stamps: [EStamp]
    package let contents: [SubmittedContent]
    package let idempotencyKey: String?

    package init(
        intentBytes: [UInt8], stamps: [EStamp], contents: [SubmittedContent],
        idempotencyKey: String?
    ) {
        intent = Result { () throws(MalformedBytes) in try ReceivedIntent(bytes: intentBytes) }
        self.stamps = stamps
        self.contents = contents
        self.idempotencyKey = idempotencyKey
    }

    /// Whether it writes records, and so brings content.
    var writesRecords: Bool {
        (try? intent.get())?.intent.contract == Contracts.Name.records.rawValue
    }
}

/// What one write commits to.
package struct SubmittedContent: Sendable {
    package let content: [UInt8]
    package let secret: Digest
    /// Whether the author's device encrypted it; it is then stored unread.
    package let isSealed: Bool
    package let mediaType: String

    package init(content: [UInt8], secret: Digest, isSealed: Bool, mediaType: String) {
        self.content = content
        self.secret = secret
        self.isSealed = isSealed
        self.mediaType = mediaType
    }
}

/// The result of a submitted item, accepted or refused, with its receipt.
package struct SubmittedOutcome: Sendable {
    package let receipt: WriteReceipt

    package init(receipt: WriteReceipt) { self.receipt = receipt }
}

/// Thrown by a validator for what the ledger would refuse, and must not keep.
package struct EarlyRefusal: Error {
    /// Its receipt has the reason, and no block.
    package let outcome: SubmittedOutcome

    /// With the receipt that the client gets.
    package init(_ receipt: WriteReceipt) { outcome = SubmittedOutcome(receipt: receipt) }
}

/// Items of a request that go through the vault and to the ledger together: enough to share the
/// cost of each step, and few enough that steps of several groups run side by side.
enum SubmittedGroup {
    /// Most items in a group; one core plans and encrypts them in a few milliseconds.
    static let itemsMax = 128
    /// Bytes of content of one group, unless a single item has more.
    static let bytesMax = 2 * 1024 * 1024
    /// Writes of one group, unless a single item has more: below what a pack takes.
    static let writesMax = 1_024

    /// Splits items into runs of one kind within the limits, covering each item once.
    static func cut(_ items: [SubmittedItem]) -> [Range<Int>] {
        var groups = [Range<Int>]()
        var start = 0
        var bytes = 0
        var writes = 0
        for (index, item) in items.enumerated() {
            let size = item.contents.reduce(0) { $0 + $1.content.count }
            let isOver =
                index - start == itemsMax || bytes + size > bytesMax
                || writes + item.contents.count > writesMax
                || items[start].writesRecords != item.writesRecords
            if index > start, isOver {
                groups.append(start..<index)
                start = index
                bytes = 0
                writes = 0
            }
            bytes += size
            writes += item.contents.count
        }
        if start < items.count { groups.append(start..<items.count) }
        return groups
    }
}
