import CZstd

/// A Zstandard stream is damaged, or needs more memory than is allowed.
package struct StreamCompressionError: Error, CustomStringConvertible {
    package let description: String
}

/// Each end of a stream remembers its last 256 KiB.
private let windowLog: Int32 = 18

private func checked(_ result: Int) throws -> Int {
    guard ZSTD_isError(result) != 0 else { return result }
    throw StreamCompressionError(description: "zstd: " + String(cString: ZSTD_getErrorName(result)))
}

/// Makes one call of the library, which consumes some input and writes at most 64 KiB.
private func step(
    _ input: inout ArraySlice<UInt8>, _ call: (inout ZSTD_outBuffer, inout ZSTD_inBuffer) -> Int
) throws -> (output: [UInt8], result: Int) {
    let capacity = 64 << 10
    var consumed = 0
    var result = 0
    let output = input.withUnsafeBytes { bytes in
        [UInt8](unsafeUninitializedCapacity: capacity) { buffer, count in
            var source = ZSTD_inBuffer(src: bytes.baseAddress, size: bytes.count, pos: 0)
            var target = ZSTD_outBuffer(dst: buffer.baseAddress, size: capacity, pos: 0)
            result = call(&target, &source)
            consumed = source.pos
            count = target.pos
        }
    }
    input = input.dropFirst(consumed)
    return (output, try checked(result))
}

/// Writes an endless Zstandard frame (RFC 8878). Later bytes refer to earlier ones, so it MUST NOT
/// carry secrets beside what an attacker can choose.
package final class StreamCompressor {
    private let context = ZSTD_createCCtx()

    package init() { ZSTD_CCtx_setParameter(context, ZSTD_c_windowLog, windowLog) }

    deinit { ZSTD_freeCCtx(context) }

    /// The stream's next bytes, from which the other end gets all of `bytes` at once.
    package func compress(_ bytes: ArraySlice<UInt8>) throws -> [UInt8] {
        var rest = bytes
        var all = [UInt8]()
        while true {
            let (output, left) = try step(&rest) {
                ZSTD_compressStream2(context, &$0, &$1, ZSTD_e_flush)
            }
            all += output
            if left == 0, rest.isEmpty { return all }
        }
    }
}

/// Reads what a ``StreamCompressor`` wrote, in bounded memory whatever the stream claims.
package final class StreamDecompressor {
    private let context = ZSTD_createDCtx()

    package init() { ZSTD_DCtx_setParameter(context, ZSTD_d_windowLogMax, windowLog) }

    deinit { ZSTD_freeDCtx(context) }

    /// Consumes input and gives at most 64 KiB; `nil` once it needs more input.
    package func next(from input: inout ArraySlice<UInt8>) throws -> [UInt8]? {
        repeat {
            let output = try step(&input) { ZSTD_decompressStream(context, &$0, &$1) }.output
            if !output.isEmpty { return output }
        } while !input.isEmpty
        return nil
    }
}
