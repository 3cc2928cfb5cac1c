import CairnKit
import FoundationEssentials

/// The blobs of batches that have arrived in part: in memory, and without their keys.
final class PartialBatches: Sendable {
    private typealias Partial = (share: Digest, blobs: [Identifier: Data])

    /// By custodian, the most recently continued first.
    private let partials = Mutex<[Identifier: [Partial]]>([:])

    /// Most partial batches per custodian: a break-glass transfer may interrupt another one.
    static let sharesMax = 2

    func shares(of custodian: Identifier) -> [Digest] {
        partials.withLock { $0[custodian]?.map(\.share) } ?? []
    }

    /// Where a custodian is to continue.
    func arrived(from custodian: Identifier) -> [SharePart.Piece] {
        partials.withLock { Self.blobs(in: $0[custodian] ?? []) }
            .map { SharePart.Piece(blob: $0.key, offset: $0.value.count) }
    }

    /// Two shares may carry the same record.
    private static func blobs(in partials: [Partial]) -> [Identifier: Data] {
        Dictionary(partials.flatMap(\.blobs)) { $0.count < $1.count ? $1 : $0 }
    }

    /// - Returns: the batch with its blobs, or `nil` if more is to come.
    func add(_ part: SharePart, of batch: WireShareBatch, from custodian: Identifier)
        -> WireShareBatch?
    {
        guard let share = Digest(batch.share) else { return batch }
        let blobs = partials.withLock { partials in
            var all = partials[custodian] ?? []
            var known = Self.blobs(in: all)
            var own = all.firstIndex { $0.share == share }.map { all.remove(at: $0).blobs } ?? [:]
            for piece in part.pieces {
                var blob = known.removeValue(forKey: piece.blob) ?? Data()
                own[piece.blob] = nil
                // After a gap, the blob starts again.
                guard piece.offset <= blob.count else { continue }
                blob.append(piece.bytes.dropFirst(blob.count - piece.offset))
                known[piece.blob] = blob
                own[piece.blob] = blob
            }
            let fits =
                own.count <= 2 * SharePart.blobsMax
                && own.values.reduce(0) { $0 + $1.count } <= SharingTransport.messageBytesMax
            if !part.isLast, fits { all.insert((share, own), at: 0) }
            partials[custodian] = Array(all.prefix(Self.sharesMax))
            return known
        }
        var batch = batch
        var isWhole = part.isLast
        batch.replaceBlobs { name, _ in
            let blob = Identifier(name).flatMap { blobs[$0] }
            isWhole = isWhole && blob != nil
            return blob ?? Data()
        }
        return isWhole && batch.sizeBytes <= SharingTransport.messageBytesMax ? batch : nil
    }

    func remove(_ share: Digest, of custodian: Identifier) {
        partials.withLock { $0[custodian]?.removeAll { $0.share == share } }
    }
}
