/// Reads a file's content from start to end.
package protocol ByteReader {
    /// The next bytes, at most `max`; none at the end.
    func read(max: Int) throws(ClientError) -> [UInt8]
}

/// Reads the content of a gzip file. The caller of a load supplies it, so that this library needs
/// no zlib.
package protocol GzipReader: ByteReader, SendableMetatype {
    /// Opens the file.
    init(_ path: String) throws(ClientError)
}

extension OpenFile: ByteReader {}

/// Reads content that is in memory.
final class MemoryReader: ByteReader {
    private var rest: ArraySlice<UInt8>

    init(_ content: [UInt8]) { rest = content[...] }

    func read(max: Int) -> [UInt8] {
        defer { rest = rest.dropFirst(max) }
        return Array(rest.prefix(max))
    }
}
