/// Compresses one record at a time into a Zstandard frame (RFC 8878). Records share nothing but a
/// fixed dictionary, so the size of one says nothing about another.
package enum RecordCompression {
    private static let compressor = DictionaryCompressor(dictionary: dictionary)

    /// The frame of `content`; `nil` unless it is shorter.
    package static func compress(_ content: [UInt8]) -> [UInt8]? { compressor.compress(content) }

    /// The content of a frame; `nil` unless it has exactly `sizeBytes`.
    package static func decompress(_ frame: [UInt8], sizeBytes: Int) -> [UInt8]? {
        compressor.decompress(frame, sizeBytes: sizeBytes)
    }
}
