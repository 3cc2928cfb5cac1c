import LedgerCore

/// Checks bytes of a segment file without opening its log, as before they are copied.
package struct SegmentCheck {
    /// The offset after the last whole record.
    package private(set) var end: Int
    /// The height that follows that record; `nil` if the bytes had none, and began after the
    /// header.
    package private(set) var nextHeight: UInt64?

    /// How many bytes from the start of the file `init` needs as `header`.
    package static let headerBytes = ChainFormat.segmentHeaderBytes

    /// The first height in a segment's file name; `nil` for another file.
    package static func firstHeight(fileName: String) -> UInt64? {
        ChainFormat.firstHeight(fileName: fileName)
    }

    /// `nil` if the bytes are damaged. A last record that is still being written is left out.
    ///
    /// - Parameter offset: where `bytes` begin in the file: 0, or an earlier `end`.
    package init?(_ bytes: [UInt8], at offset: Int, header: [UInt8]) {
        end = offset
        // A new segment may not have its header yet.
        guard header.count == Self.headerBytes else { return }
        guard let segment = SegmentHeader(header) else { return nil }
        if offset == 0 {
            end = Self.headerBytes
            nextHeight = segment.firstHeight
        }
        var rest = bytes.dropFirst(end - offset)
        while rest.count >= ChainFormat.recordHeaderBytes, rest.contains(where: { $0 != 0 }) {
            guard
                let record = RecordHeader(
                    rest.prefix(ChainFormat.recordHeaderBytes), salt: segment.salt),
                record.height == nextHeight ?? record.height
            else { return nil }
            guard record.recordBytes <= rest.count else { return }
            guard RecordHeader.trailerHolds(Array(rest.prefix(record.recordBytes))) else {
                return nil
            }
            rest = rest.dropFirst(record.recordBytes)
            end += record.recordBytes
            nextHeight = record.height + 1
        }
    }
}
