import CairnKit

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// Runs a view on all cores, over the lines of NDJSON that come next in a stream.
///
/// It stops before the first line that is not one whole resource, or that gives an error or a
/// warning. `ResourceFile` reads on from there, so messages do not depend on the number of cores.
final class LineBatches: Sendable {
    /// Some tens of milliseconds of work, against which starting the threads is little.
    private static let batchBytes = 2 << 20
    /// Small enough that the cores finish a batch together.
    private static let pieceBytes = 32 << 10
    /// The output of one piece.
    private static let partBytesMax = 512 << 10

    private struct Piece: Sendable {
        var part: TableWriter
        /// How much of the piece was consumed.
        var bytes = 0
        var lines = 0
    }

    private struct Unusual: Error {}

    private let source: JSONView
    private let options: @Sendable () -> FHIRPathOptions
    private let lineBytesMax: Int
    /// A copy of the view for each thread. They would contend for one copy's reference counts.
    private let idleViews: Mutex<[ViewDefinition]>

    init(
        _ view: ViewDefinition, options: @escaping @Sendable () -> FHIRPathOptions,
        lineBytesMax: Int
    ) {
        source = view.source
        self.options = options
        self.lineBytesMax = lineBytesMax
        idleViews = Mutex([view])
    }

    /// Consumes one batch, or the start of one.
    ///
    /// - Returns: its rows in order, and how many bytes to read by other means before the next.
    func run(_ stream: JSONStream, part: TableWriter, hasWarned: Bool) throws
        -> (parts: [TableWriter], serialBytes: Int)
    {
        let input = try stream.lookAhead(count: Self.batchBytes)
        let slices = Self.pieces(of: input)
        let pieces = try AllCores.map(slices.count) { [self] number in
            try run(slices[number], part: part, hasWarned: hasWarned)
        }
        var parts = [TableWriter]()
        var rest = input.count
        for (piece, slice) in zip(pieces, slices) {
            stream.advance(bytes: piece.bytes, lines: piece.lines)
            parts.append(piece.part)
            rest -= piece.bytes
            if piece.bytes < slice.count { return (parts, rest) }
        }
        return (parts, slices.isEmpty ? max(1, rest) : 0)
    }

    private func run(_ input: ArraySlice<UInt8>, part: TableWriter, hasWarned: Bool) throws -> Piece
    {
        let view = try idleViews.withLock { $0.popLast() } ?? ViewDefinition(source)
        defer { idleViews.withLock { $0.append(view) } }
        var piece = Piece(part: part)
        var rest = input
        while let length = Self.lineLength(rest), length <= lineBytesMax {
            let line = Array(rest.prefix(length))
            if !line.allSatisfy({ $0 == 0x0a || $0 == 0x0d || $0 == 0x20 }) {
                do {
                    try piece.part.atomically { try add(line, view, hasWarned, to: &$0) }
                } catch { break }
            }
            rest.removeFirst(length)
            piece.bytes += length
            piece.lines += 1
        }
        return piece
    }

    private func add(
        _ line: [UInt8], _ view: ViewDefinition, _ hasWarned: Bool, to part: inout TableWriter
    ) throws {
        let document = try JSONDocument(parsing: line).root
        guard document["resourceType"]?.kind == .string else { throw Unusual() }
        try view.forEachResource(in: document) { resource, keys in
            guard hasWarned || !view.hasUnknownType(resource) else { throw Unusual() }
            for row in try view.rows(of: resource, keys: keys, options: options()) {
                try part.append(row)
                guard part.pendingBytes <= Self.partBytesMax else { throw Unusual() }
            }
        }
    }

    /// Each ends with a line feed; what follows the last one is left out.
    private static func pieces(of input: ArraySlice<UInt8>) -> [ArraySlice<UInt8>] {
        var pieces = [ArraySlice<UInt8>]()
        var rest = input
        while let tail = lineLength(rest.dropFirst(pieceBytes)) {
            pieces.append(rest.prefix(pieceBytes + tail))
            rest.removeFirst(pieceBytes + tail)
        }
        if let end = rest.prefix(pieceBytes).lastIndex(of: 0x0a) { pieces.append(rest[...end]) }
        return pieces
    }

    /// With its line feed.
    private static func lineLength(_ bytes: ArraySlice<UInt8>) -> Int? {
        bytes.withUnsafeBytes { bytes in
            guard let start = bytes.baseAddress, let end = memchr(start, 0x0a, bytes.count) else {
                return nil
            }
            return UnsafeRawPointer(end) - start + 1
        }
    }
}
