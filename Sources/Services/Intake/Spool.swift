import Crypto
import FoundationEssentials
import Glibc
import LedgerCore
import NodeSupport
import Synchronization

/// A request body on disk, so that a large file is checked before anything of it is stored.
///
/// The file has no name, and its key is only in memory: nothing remains after a crash.
package struct Spool {
    private let writer: FileStream
    private let reader: FileStream
    private let key = SymmetricKey(size: .bits256)
    private var hash = SHA256()
    private var pending: [UInt8] = []
    private var sizeBytes = 0

    /// Encrypted at once. Larger chunks are slower.
    private static let chunkBytes = 64 << 10
    /// With nonce and tag.
    private static let sealedBytes = chunkBytes + 28

    package init(in folder: String) throws {
        var random = SystemRandomNumberGenerator()
        let path = "\(folder)/import-\(Identifier(using: &random))"
        writer = try FileStream(creating: path)
        defer { unlink(path) }
        reader = try FileStream(reading: path)
    }

    /// Adds the next bytes of the body.
    package mutating func append(_ bytes: [UInt8]) throws {
        hash.update(data: bytes)
        sizeBytes += bytes.count
        pending += bytes
        let whole = pending.count - pending.count % Self.chunkBytes
        for start in stride(from: 0, to: whole, by: Self.chunkBytes) {
            try write(pending[start..<start + Self.chunkBytes])
        }
        pending.removeFirst(whole)
    }

    /// The disk space is freed with the last copy of the result.
    package func finish() throws -> LargeFile {
        try write(pending[...])
        let key = key.withUnsafeBytes { Array($0) }
        let reader = Mutex(reader)
        return LargeFile(sizeBytes: sizeBytes, key: Filing.name(Array(hash.finalize()))) { range in
            var bytes: [UInt8] = []
            bytes.reserveCapacity(range.count)
            while bytes.count < range.count {
                let (chunk, skipped) = (range.lowerBound + bytes.count)
                    .quotientAndRemainder(dividingBy: Self.chunkBytes)
                let sealed = try reader.withLock {
                    try $0.piece(at: UInt64(chunk * Self.sealedBytes), Self.sealedBytes)
                }
                let plain = try AES.GCM.open(.init(combined: sealed), using: .init(data: key))
                guard skipped < plain.count else { break }
                plain.withUnsafeBytes { bytes += $0[skipped...].prefix(range.count - bytes.count) }
            }
            return bytes
        }
    }

    private func write(_ chunk: ArraySlice<UInt8>) throws {
        try writer.write(Array(try AES.GCM.seal(chunk, using: key).combined ?? Data()))
    }
}
