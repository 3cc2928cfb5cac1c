import Compression
package import LedgerCore
import Synchronization

/// Says where the body of `POST /peer/v1/submission-parts` belongs. The answer is the decimal
/// number of bytes that have arrived; with the last, the submission is taken.
package struct SubmissionPart: Sendable {
    /// Names the upload.
    package let id: Digest
    /// Of the submission.
    let sizeBytes: Int
    /// Of all parts: fewer than `sizeBytes` if they are compressed.
    let totalBytes: Int
    /// Where this part begins.
    package var offset = 0

    /// Twice what a node puts into one submission.
    package static let bytesMax = 2 * WireLimit.transactionBytes

    /// The bytes to upload for a submission, and their first part.
    package static func pack(_ submission: [UInt8]) -> (bytes: [UInt8], first: SubmissionPart) {
        let bytes = RecordCompression.compress(submission) ?? submission
        return (
            bytes,
            SubmissionPart(id: .sha256(bytes), sizeBytes: submission.count, totalBytes: bytes.count)
        )
    }

    /// The request's query.
    package var query: String { "id=\(id)&size=\(sizeBytes)&total=\(totalBytes)&offset=\(offset)" }
}

extension SubmissionPart {
    init?(_ query: PeerQuery) {
        guard let id = query["id"].flatMap({ Hex.decode($0) }).flatMap({ Digest($0) }),
            let size = query.number("size"), let total = query.number("total"),
            let offset = query.number("offset"),
            offset < total, total <= size, size <= Self.bytesMax
        else { return nil }
        self.init(id: id, sizeBytes: size, totalBytes: total, offset: offset)
    }
}

/// The submissions that have arrived in part, in memory.
final class SubmissionParts: Sendable {
    /// By member, the most recently continued last.
    private let uploads = Mutex<[Identifier: [(id: Digest, bytes: [UInt8])]]>([:])

    /// Of one member. A new submission may come between the parts of one that was cut off.
    private static let uploadsMax = 4

    /// Adds a part, unless there would be a gap before it.
    ///
    /// - Returns: how many bytes have arrived, and the submission once that is all.
    func add(
        _ body: [UInt8], as part: SubmissionPart, of member: Identifier
    ) throws -> (arrived: Int, submission: [UInt8]?) {
        let bytes = uploads.withLock { uploads in
            var own = uploads.removeValue(forKey: member) ?? []
            var bytes = own.firstIndex { $0.id == part.id }.map { own.remove(at: $0).bytes } ?? []
            if part.offset <= bytes.count { bytes += body.dropFirst(bytes.count - part.offset) }
            if bytes.count < part.totalBytes { own.append((part.id, bytes)) }
            uploads[member] = Array(own.suffix(Self.uploadsMax))
            return bytes
        }
        guard bytes.count >= part.totalBytes else { return (bytes.count, nil) }
        guard Digest.sha256(bytes) == part.id,
            let submission = bytes.count == part.sizeBytes
                ? bytes : RecordCompression.decompress(bytes, sizeBytes: part.sizeBytes)
        else { throw MalformedBytes("submission", .badField) }
        return (bytes.count, submission)
    }
}
