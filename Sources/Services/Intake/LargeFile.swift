package import AccessPolicy
package import RecordStore
import Vault

/// An input that is too large to hold in memory, and is read in ranges.
package struct LargeFile: Sendable {
    package let sizeBytes: Int
    /// The same for files with the same bytes.
    let key: String
    package let read: @Sendable (Range<Int>) async throws -> [UInt8]

    /// What is in memory at once while it is copied.
    private static let pieceBytes = 1 << 20

    /// - Parameter key: needed only by a file that is imported.
    package init(
        sizeBytes: Int, key: String = "",
        read: @escaping @Sendable (Range<Int>) async throws -> [UInt8]
    ) {
        self.sizeBytes = sizeBytes
        self.key = key
        self.read = read
    }

    /// Reads all of it, in order.
    package func forEachPiece(_ take: ([UInt8]) async throws -> Void) async throws {
        for start in stride(from: 0, to: sizeBytes, by: Self.pieceBytes) {
            try await take(try await read(start..<min(start + Self.pieceBytes, sizeBytes)))
        }
    }
}

extension RecordReader {
    /// All data of a file that this reader gave, also of a Binary that was sent as JSON.
    package func content(of file: StoredFile) async throws -> [UInt8] {
        let bytes = try await head(of: file, bytes: file.sizeBytes)
        return file.sidecar.form.isFile ? bytes : try BinaryJSON.content(bytes).bytes
    }

    /// A range of a file that this reader gave.
    package func bytes(of file: StoredFile, in range: Range<Int>) async throws -> [UInt8] {
        var bytes: [UInt8] = []
        guard !range.isEmpty else { return bytes }
        bytes.reserveCapacity(range.count)
        for try await piece in try stream(file, range: range) { bytes += piece }
        return bytes
    }
}
