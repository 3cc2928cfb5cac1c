import CZstd
import Synchronization

/// Compresses short contents, each alone, into Zstandard frames (RFC 8878) that share a fixed
/// raw-content dictionary. An instance is meant to live as long as the process.
package final class DictionaryCompressor: Sendable {
    /// Level 3 saves another hundredth of a FHIR resource, and takes a fifth longer or more.
    private static let level: Int32 = 1
    /// Shorter content gets level -1, which does not Huffman-code literals. The table would take
    /// most of the time of each write and read, and save some 40 bytes.
    private static let shortBytes = 1_024

    private let dictionary: [UInt8]
    /// Each is held for microseconds, so few are in use at once.
    private let pool: [Shared]

    package init(dictionary: [UInt8]) {
        self.dictionary = dictionary
        pool = (0..<16).map { _ in Shared(dictionary) }
    }

    /// The frame of `content`; `nil` unless it is shorter.
    package func compress(_ content: [UInt8]) -> [UInt8]? {
        guard content.count > 1 else { return nil }
        let frame = output(atMost: content.count - 1) { contexts, buffer in
            ZSTD_compress_usingCDict(
                contexts.compressing, buffer.baseAddress, content.count - 1, content, content.count,
                content.count < Self.shortBytes ? contexts.digestedForShort : contexts.digested)
        }
        return frame.isEmpty ? nil : frame
    }

    /// The content of a frame; `nil` unless it has exactly `sizeBytes`. Memory is allocated by that
    /// number alone, whatever the frame claims.
    package func decompress(_ frame: [UInt8], sizeBytes: Int) -> [UInt8]? {
        let content = output(atMost: sizeBytes) { contexts, buffer in
            ZSTD_decompress_usingDict(
                contexts.decompressing, buffer.baseAddress, sizeBytes, frame, frame.count,
                dictionary, dictionary.count)
        }
        return sizeBytes > 0 && content.count == sizeBytes ? content : nil
    }

    /// The library's working memory, kept for the life of the process: making it queries the
    /// processor's features, which is slower than a decompression in a virtual machine.
    private struct Contexts {
        let compressing = ZSTD_createCCtx()
        let decompressing = ZSTD_createDCtx()
        /// Indexing the dictionary takes longer than compressing a record.
        let digested: OpaquePointer?
        let digestedForShort: OpaquePointer?

        init(_ dictionary: [UInt8]) {
            digested = ZSTD_createCDict(dictionary, dictionary.count, DictionaryCompressor.level)
            digestedForShort = ZSTD_createCDict(dictionary, dictionary.count, -1)
        }
    }

    private final class Shared: Sendable {
        let contexts: Mutex<Contexts>

        init(_ dictionary: [UInt8]) { contexts = Mutex(Contexts(dictionary)) }
    }

    /// What a call of the library writes; nothing where it fails or needs more room.
    private func output(
        atMost capacity: Int, _ call: @Sendable (Contexts, UnsafeMutableBufferPointer<UInt8>) -> Int
    ) -> [UInt8] {
        @Sendable func run(_ contexts: inout sending Contexts) -> [UInt8] {
            [UInt8](unsafeUninitializedCapacity: capacity) { [contexts] buffer, count in
                let size = call(contexts, buffer)
                count = ZSTD_isError(size) == 0 ? size : 0
            }
        }
        for shared in pool {
            if let bytes = shared.contexts.withLockIfAvailable({ run(&$0) }) { return bytes }
        }
        return pool[0].contexts.withLock { run(&$0) }
    }
}
