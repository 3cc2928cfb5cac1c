import CairnKit
import FoundationEssentials
import NIOCore

/// A message of the resumable share routes.
///
/// A batch's encrypted segments and intents, its *blobs*, go ahead in pieces. The custodian makes
/// the batch anew for each part, and sends the keys only with the last: a consent that ends
/// meanwhile ends the transfer.
struct SharePart {
    struct Piece {
        /// Half the hash of the blob, or of a small segment's locator.
        let blob: Identifier
        let offset: Int
        var bytes = Data()
    }

    /// The grantee sends its progress. The custodian sends the batch with names in place of blobs,
    /// or without versions and keys unless `isLast`.
    var body: [UInt8]
    /// The pieces of blobs. Those from the grantee are empty, and say where to continue.
    var pieces: [Piece] = []
    var isLast = true
    /// From the grantee: how many bytes of pieces the answer may have.
    var budget = 0

    /// A segment and an intent for each version.
    static let blobsMax = 2 * ShareSender.versionsMax
    /// One chunk of the vault, with room for its salt and tag.
    private static let smallBytesMax = Limits.chunkBytes + 64

    var encoded: [UInt8] {
        var buffer = ByteBuffer()
        buffer.writeMultipleIntegers(UInt8(isLast ? 1 : 0), UInt32(budget), UInt32(body.count))
        buffer.writeBytes(body)
        for piece in pieces {
            buffer.writeBytes(piece.blob.bytes)
            buffer.writeMultipleIntegers(UInt32(piece.offset), UInt32(piece.bytes.count))
            buffer.writeBytes(piece.bytes)
        }
        return [UInt8](buffer: buffer)
    }
}

extension SharePart {
    init(decoding bytes: [UInt8]) throws {
        var buffer = ByteBuffer(bytes: bytes)
        guard let head = buffer.readMultipleIntegers(as: (UInt8, UInt32, UInt32).self),
            let body = buffer.readBytes(length: Int(head.2))
        else { throw MalformedBytes("share part", .badField) }
        self.init(body: body, isLast: head.0 == 1, budget: Int(head.1))
        while buffer.readableBytes > 0 {
            guard pieces.count < Self.blobsMax * PartialBatches.sharesMax * 2,
                let blob = Identifier(buffer.readBytes(length: Identifier.size) ?? []),
                let range = buffer.readMultipleIntegers(as: (UInt32, UInt32).self),
                let bytes = buffer.readBytes(length: Int(range.1))
            else { throw MalformedBytes("share part", .badField) }
            pieces.append(Piece(blob: blob, offset: Int(range.0), bytes: Data(bytes)))
        }
    }

    /// The next part of an encoded batch.
    init(of batch: [UInt8], after arrived: [Piece], budget: Int) throws {
        var batch = try WireShareBatch(decoding: batch)
        var offsets = Dictionary(arrived.map { ($0.blob, $0.offset) }) { first, _ in first }
        var pieces = [Piece]()
        var left = budget
        var isLast = true
        try batch.replaceBlobs { blob, locator in
            // A small segment may be encrypted anew each time, so it cannot be split.
            let small = blob.count <= Self.smallBytesMax ? locator : nil
            let hash = Digest.sha256([UInt8](small ?? blob)).bytes
            let name = try Identifier(field: hash.prefix(Identifier.size), of: "digest")
            let offset = offsets.updateValue(blob.count, forKey: name) ?? 0
            let size = small == nil ? left : pieces.isEmpty || blob.count <= left ? .max : 0
            let bytes = blob.dropFirst(offset).prefix(min(size, blob.count))
            if !bytes.isEmpty {
                pieces.append(Piece(blob: name, offset: offset, bytes: bytes))
            }
            left -= min(left, bytes.count)
            isLast = isLast && offset + bytes.count >= blob.count
            return name.bytes.field
        }
        if !isLast {
            batch.versions = []
            batch.intents = []
            batch.withdrawn = []
            batch.clearKeyring()
        }
        self.init(body: Wire.encode(batch), pieces: pieces, isLast: isLast)
    }
}

extension WireShareBatch {
    init(decoding bytes: [UInt8]) throws {
        self = try Wire.decode(
            WireShareBatch.self, from: bytes, what: "batch",
            limitBytes: SharingTransport.messageBytesMax
        )
    }

    mutating func replaceBlobs(_ transform: (Data, _ locator: Data?) throws -> Data) rethrows {
        intents = try intents.map { try transform($0, nil) }
        for version in versions.indices {
            for segment in versions[version].segments.indices {
                versions[version].segments[segment].sealed = try transform(
                    versions[version].segments[segment].sealed, versions[version].locator)
            }
        }
    }
}
