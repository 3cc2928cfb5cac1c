/// A file that is too large for memory: all its attributes, and where its one large value lies.
package struct DICOMOutline: Sendable {
    /// Reads a range of a file.
    package typealias Read = @Sendable (Range<Int>) async throws -> [UInt8]

    /// With a placeholder for the large value. Its `frameRanges` are those of the whole file.
    package private(set) var file: DICOMFile
    private let bulk: DICOMElement
    private let read: Read

    /// Long enough to be bulk data in DICOM JSON.
    private static let placeholderBytes = DICOMLimits.inlineBinaryBytesMax + 2
    /// Read at once in search of the next fragments.
    private static let windowBytes = 1 << 20

    /// Checks the structure of the whole file.
    ///
    /// - Parameter limit: for the bytes before the large value, and for those after it.
    package init(
        sizeBytes: Int, limit: Int = DICOMLimits.outlineBytesMax,
        _ environment: any DICOMEnvironment, read: @escaping Read
    ) async throws {
        let unfit = DICOMError(
            "a file of this size must not be deflated, "
                + "and may have \(limit >> 20) MiB beside one value"
        )
        let head = try await read(0..<min(limit, sizeBytes))
        guard DICOMFile.hasPrefix(head) else { throw DICOMError("the prefix DICM is missing") }
        var reader = DataSetReader(head, from: DICOMFile.prefixEnd, environment)
        let stated = try reader.meta()[.transferSyntax].map { head[$0.range].trimmed } ?? []
        let syntax = TransferSyntax(String(decoding: stated, as: UTF8.self))
        reader.isPartial = true
        guard syntax != .deflated else { throw unfit }
        let elements = try reader.body(syntax).elements
        guard var bulk = elements.first(where: { $0.range == reader.bulk?.range }),
            bulk.type.isBinary
        else { throw unfit }
        var end = bulk.range.upperBound
        var excerpts = [Int: [UInt8]]()
        if bulk.fragments != nil {
            bulk.fragments = try await Self.fragments(at: &end, of: sizeBytes, &excerpts, read)
        }
        guard end <= sizeBytes else { throw DICOMError("element \(bulk.tag.text) is truncated") }
        guard sizeBytes - end <= limit else { throw unfit }
        bulk.extent = bulk.extent.lowerBound..<end
        var bytes = Array(head[..<(bulk.range.lowerBound - 4)])
        bytes += DICOMWriter(syntax: syntax, isExplicit: true).word(Self.placeholderBytes, 4)
        bytes += repeatElement(0, count: Self.placeholderBytes)
        file = try DICOMFile(bytes + (try await read(end..<sizeBytes)), environment)
        file.omitted = bulk
        file.excerpts = excerpts
        self.bulk = bulk
        self.read = read
        try file.checkPixels()
    }

    /// The whole file, for a changed copy of `file`.
    package func whole(with changed: [UInt8]) throws -> (sizeBytes: Int, read: Read) {
        guard let gap = try DICOMFile(changed, file.environment).dataSet[bulk.tag]?.extent else {
            return (changed.count, { Array(changed[$0]) })
        }
        let middle = gap.lowerBound..<gap.lowerBound + bulk.extent.count
        let shift = bulk.extent.lowerBound - gap.lowerBound
        let growth = middle.count - gap.count
        let spliced: Read = { [read] range in
            let inner = (range.lowerBound + shift..<range.upperBound + shift).clamped(
                to: bulk.extent)
            let after = range.lowerBound - growth..<range.upperBound - growth
            var bytes = Array(changed[range.clamped(to: 0..<gap.lowerBound)])
            bytes += try await read(inner)
            bytes += changed[after.clamped(to: gap.upperBound..<changed.count)]
            return bytes
        }
        return (changed.count + growth, spliced)
    }

    /// Moves `position` past the delimiter of encapsulated pixel data.
    private static func fragments(
        at position: inout Int, of sizeBytes: Int, _ excerpts: inout [Int: [UInt8]], _ read: Read
    ) async throws -> [Range<Int>] {
        var all = [Range<Int>]()
        var window = [UInt8]()
        var start = 0
        while all.count < DICOMLimits.elementsMax, position + 8 <= sizeBytes {
            if position + 12 > start + window.count {
                start = position
                window = try await read(position..<min(position + windowBytes, sizeBytes))
            }
            let item = Array(window[(position - start)...].prefix(11))
            let length = Int(item.word(at: 4, size: 4, isBigEndian: false))
            position += 8
            if item.starts(with: [0xfe, 0xff, 0xdd, 0xe0]) { return all }
            let range = position..<position + length
            let isTable = all.isEmpty
            guard item.starts(with: [0xfe, 0xff, 0x00, 0xe0]), range.upperBound <= sizeBytes,
                !isTable || length <= 4 * DICOMLimits.framesMax
            else { break }
            excerpts[position] = isTable ? try await read(range) : Array(item[8...].prefix(length))
            all.append(range)
            position += length
        }
        throw DICOMError("the pixel data is truncated or malformed (byte \(position))")
    }
}
