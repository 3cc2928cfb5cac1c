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
