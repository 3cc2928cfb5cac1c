import Identity
import LedgerCore

/// The first pass over a file: its hash, and a commitment where one is asked for.
enum FileDigest {
    /// SHA-256 of the content.
    static func of(_ file: any ByteReader) throws(ClientError) -> Digest {
        var hasher = ContentDigest.Hasher()
        while true {
            let bytes = try file.read(max: FileChunks.sizeBytes)
            if bytes.isEmpty { return hasher.finish() }
            hasher.update(bytes)
        }
    }

    /// The commitment to the content.
    static func commitment(path: String, secret: Digest) throws(ClientError) -> Commitment {
        let file = try OpenFile(path)
        var commitment = Commitment.Hasher(secret: secret)
        while true {
            let bytes = try file.read(max: FileChunks.sizeBytes)
            if bytes.isEmpty { return commitment.finish() }
            bytes.withUnsafeBytes { commitment.update($0) }
        }
    }

    /// SHA-256, commitment and size in one pass.
    static func committing(
        path: String, secret: Digest
    ) throws(ClientError) -> (digest: Digest, commitment: Commitment, sizeBytes: Int) {
        let file = try OpenFile(path)
        var hasher = ContentDigest.Hasher()
        var commitment = Commitment.Hasher(secret: secret)
        var size = 0
        while true {
            let bytes = try file.read(max: FileChunks.sizeBytes)
            if bytes.isEmpty { return (hasher.finish(), commitment.finish(), size) }
            hasher.update(bytes)
            bytes.withUnsafeBytes { commitment.update($0) }
            size += bytes.count
        }
    }
}
