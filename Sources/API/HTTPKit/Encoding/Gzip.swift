import CZlib
import NodeSupport

/// The gzip content coding (RFC 1952), by zlib.
package enum Gzip {
    /// Output taken from zlib at a time.
    private static let pieceBytes = 32 * 1024

    /// Compresses a body that comes in pieces.
    final class Compressor {
        /// zlib keeps the address of its stream, so that must not move.
        private let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)

        init() throws {
            stream.initialize(to: z_stream())
            // Higher levels take several times as long, and FHIR is repetitive enough for this one.
            guard cairn_gzip_begin(stream, Z_BEST_SPEED) == Z_OK else { throw outOfMemory }
        }

        deinit {
            deflateEnd(stream)
            stream.deallocate()
        }

        /// The output that is ready after this piece, which may be none.
        func compress(_ piece: [UInt8], isLast: Bool) -> [UInt8] {
            var output: [UInt8] = []
            feed(piece, to: stream) {
                repeat {
                    _ = drain(stream, into: &output) { deflate($0, isLast ? Z_FINISH : Z_NO_FLUSH) }
                } while stream.pointee.avail_out == 0
            }
            return output
        }
    }

    /// A whole body, compressed.
    package static func compress(_ bytes: [UInt8]) throws -> [UInt8] {
        try Compressor().compress(bytes, isLast: true)
    }

    /// The content of one gzip member, or of several in a row.
    ///
    /// - Throws: `tooLarge` as soon as the content passes `limitBytes`; `badRequest` for anything
    ///   but complete gzip with correct checksums.
    package static func decompress(_ bytes: [UInt8], limitBytes: Int) throws -> [UInt8] {
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        stream.initialize(to: z_stream())
        defer { stream.deallocate() }
        guard cairn_gunzip_begin(stream) == Z_OK else { throw outOfMemory }
        defer { inflateEnd(stream) }
        var output: [UInt8] = []
        try feed(bytes, to: stream) {
            while true {
                let status = drain(stream, into: &output) { inflate($0, Z_NO_FLUSH) }
                guard output.count <= limitBytes else {
                    throw NodeError(
                        .tooLarge, "the decompressed body is larger than \(limitBytes >> 20) MiB",
                        hint: "split the request, or upload files to /fhir/Binary uncompressed")
                }
                switch status {
                case Z_OK: continue
                case Z_STREAM_END where stream.pointee.avail_in == 0: return
                case Z_STREAM_END: inflateReset(stream)
                default:
                    throw NodeError(
                        .badRequest,
                        "the body is \(status == Z_BUF_ERROR ? "truncated" : "not valid") gzip",
                        hint: "send a complete gzip stream, or omit Content-Encoding")
                }
            }
        }
        return output
    }

    private static var outOfMemory: NodeError {
        NodeError(.unavailable, "there is not enough memory for gzip", hint: "try again soon")
    }

    private static func feed(
        _ input: [UInt8], to stream: z_streamp, _ work: () throws -> Void
    ) rethrows {
        try input.withUnsafeBufferPointer { input in
            stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
            stream.pointee.avail_in = uInt(input.count)
            try work()
        }
    }

    /// Runs one step of zlib, appends its output and returns its status.
    private static func drain(
        _ stream: z_streamp, into output: inout [UInt8], _ step: (z_streamp) -> Int32
    ) -> Int32 {
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: pieceBytes) { piece in
            stream.pointee.next_out = piece.baseAddress
            stream.pointee.avail_out = uInt(pieceBytes)
            let status = step(stream)
            let count = pieceBytes - Int(stream.pointee.avail_out)
            output.append(contentsOf: UnsafeBufferPointer(start: piece.baseAddress, count: count))
            return status
        }
    }
}
