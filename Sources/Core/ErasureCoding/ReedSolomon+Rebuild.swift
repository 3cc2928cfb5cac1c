import CISAL

extension ReedSolomon {
    /// Computes lost shards from any k others, without reassembling the data.
    ///
    /// - Parameters:
    ///   - lost: their indices.
    ///   - shards: by index; all of one size.
    ///   - header: bytes to skip before each shard; zeroed in the output.
    /// - Returns: the shards concatenated; `nil` if too few were given or their sizes differ.
    package func rebuild(
        _ lost: [Int], from shards: [Int: ArraySlice<UInt8>], header: Int
    ) -> [UInt8]? {
        let present = shards.keys.sorted().prefix(dataShards)
        let sources = present.compactMap { shards[$0] }
        guard sources.count == dataShards, let stride = sources.first?.count, stride > header,
            sources.allSatisfy({ $0.count == stride }),
            var tables = tables(for: lost, from: Array(present))
        else { return nil }
        var made = [UInt8](repeating: 0, count: lost.count * stride)
        ReedSolomon.withPointers(to: sources[...], []) { pointers in
            var from = pointers.map { start in start.map { $0 + header } }
            made.withUnsafeMutableBufferPointer { buffer in
                var into = lost.indices.map { position in
                    buffer.baseAddress.map { $0 + position * stride + header }
                }
                ec_encode_data(
                    Int32(stride - header), Int32(dataShards), Int32(lost.count), &tables, &from,
                    &into)
            }
        }
        return made
    }

    /// Coding tables for the lost shards: their matrix rows times the inverse of the present rows.
    private func tables(for lost: [Int], from present: [Int]) -> [UInt8]? {
        let k = dataShards
        let matrix = encodeMatrix
        var square: [UInt8] = present.flatMap { matrix[$0 * k..<($0 + 1) * k] }
        var inverse = [UInt8](repeating: 0, count: k * k)
        guard gf_invert_matrix(&square, &inverse, Int32(k)) == 0 else { return nil }
        var rows: [UInt8] = lost.flatMap { index in
            (0..<k).map { column in
                (0..<k).reduce(UInt8(0)) { sum, row in
                    sum ^ gf_mul(matrix[index * k + row], inverse[row * k + column])
                }
            }
        }
        var tables = [UInt8](repeating: 0, count: 32 * k * lost.count)
        ec_init_tables(Int32(k), Int32(lost.count), &rows, &tables)
        return tables
    }

    /// Runs `body` with pointers to all slices. ISA-L only reads through them.
    private static func withPointers(
        to slices: ArraySlice<ArraySlice<UInt8>>, _ found: [UnsafeMutablePointer<UInt8>?],
        _ body: ([UnsafeMutablePointer<UInt8>?]) -> Void
    ) {
        guard let first = slices.first else { return body(found) }
        first.withUnsafeBufferPointer { buffer in
            withPointers(
                to: slices.dropFirst(),
                found + [UnsafeMutablePointer(mutating: buffer.baseAddress)], body)
        }
    }
}
