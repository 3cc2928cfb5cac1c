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
            var buffer = [UInt8](repeating: 0, count: pieceBytes)
            piece.withUnsafeBufferPointer { input in
                stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
                stream.pointee.avail_in = uInt(input.count)
                repeat {
                    buffer.withUnsafeMutableBufferPointer {
                        stream.pointee.next_out = $0.baseAddress
                        stream.pointee.avail_out = uInt($0.count)
                        _ = deflate(stream, isLast ? Z_FINISH : Z_NO_FLUSH)
                    }
                    output += buffer.dropLast(Int(stream.pointee.avail_out))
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
        let (output, ending) = Inflate.start(of: bytes[...], .gzip, limitBytes: limitBytes)
        switch ending {
        case .complete: return output
        case .outOfMemory: throw outOfMemory
        case .stopped:
            throw NodeError(
                .tooLarge, "the decompressed body is larger than \(limitBytes >> 20) MiB",
                hint: "split the request, or upload files to /fhir/Binary uncompressed")
        case .truncated, .damaged:
            throw NodeError(
                .badRequest, "the body is \(ending == .truncated ? "truncated" : "not valid") gzip",
                hint: "send a complete gzip stream, or omit Content-Encoding")
        }
    }

    private static var outOfMemory: NodeError {
        NodeError(.unavailable, "there is not enough memory for gzip", hint: "try again soon")
    }
}
