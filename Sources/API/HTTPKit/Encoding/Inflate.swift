import CZlib

/// Decompresses DEFLATE (RFC 1951), by zlib.
package enum Inflate {
    /// What surrounds the compressed data.
    package enum Framing: Sendable {
        /// Nothing, as in zip archives and DICOM.
        case raw
        /// RFC 1950.
        case zlib
        /// RFC 1952: one member, or several in a row.
        case gzip
    }

    /// Why the output ended.
    package enum Ending: Sendable {
        case complete, truncated, damaged, outOfMemory
        /// The visitor wanted no more.
        case stopped
    }

    /// Output taken from zlib at a time.
    private static let pieceBytes = 256 * 1_024

    /// The whole content; `nil` if it is truncated, damaged or larger than `limitBytes`.
    package static func content(
        of bytes: ArraySlice<UInt8>, _ framing: Framing, limitBytes: Int
    ) -> [UInt8]? {
        let (output, ending) = start(of: bytes, framing, limitBytes: limitBytes)
        return ending == .complete ? output : nil
    }

    /// The content up to a fault or to `limitBytes`. If there is more, the ending is `stopped`.
    package static func start(
        of bytes: ArraySlice<UInt8>, _ framing: Framing, limitBytes: Int
    ) -> (output: [UInt8], ending: Ending) {
        var output: [UInt8] = []
        let ending = bytes.withUnsafeBytes { input in
            pieces(of: input, framing) { piece in
                let room = limitBytes - output.count
                output += UnsafeRawBufferPointer(rebasing: piece.prefix(max(room, 0)))
                return piece.count <= room
            }
        }
        return (output, ending)
    }

    /// Passes the content to `visit` until that returns `false`. A piece may be empty, and is valid
    /// only during the call.
    package static func pieces(
        of input: UnsafeRawBufferPointer, _ framing: Framing,
        _ visit: (UnsafeRawBufferPointer) throws -> Bool
    ) rethrows -> Ending {
        // zlib keeps the address of its stream, so that must not move.
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        let output = UnsafeMutablePointer<UInt8>.allocate(capacity: pieceBytes)
        stream.initialize(to: z_stream())
        defer {
            inflateEnd(stream)
            stream.deallocate()
            output.deallocate()
        }
        let windowBits: Int32 =
            switch framing {
            case .raw: -MAX_WBITS
            case .zlib: MAX_WBITS
            case .gzip: MAX_WBITS + 16
            }
        let size = Int32(MemoryLayout<z_stream>.size)
        guard inflateInit2_(stream, windowBits, ZLIB_VERSION, size) == Z_OK else {
            return .outOfMemory
        }
        stream.pointee.next_in = .init(mutating: input.bindMemory(to: UInt8.self).baseAddress)
        stream.pointee.avail_in = uInt(clamping: input.count)
        while true {
            stream.pointee.next_out = output
            stream.pointee.avail_out = uInt(pieceBytes)
            let status = inflate(stream, Z_NO_FLUSH)
            let count = pieceBytes - Int(stream.pointee.avail_out)
            guard try visit(.init(start: output, count: count)) else { return .stopped }
            switch status {
            case Z_OK: continue
            case Z_STREAM_END where framing == .gzip && stream.pointee.avail_in > 0:
                inflateReset(stream)
            case Z_STREAM_END: return .complete
            case Z_BUF_ERROR: return .truncated
            default: return .damaged
            }
        }
    }
}
