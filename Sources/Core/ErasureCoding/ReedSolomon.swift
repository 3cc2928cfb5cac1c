import CISAL

/// Systematic Reed–Solomon over GF(2^8) with a Cauchy matrix, by Intel ISA-L
/// (https://github.com/intel/isa-l, `erasure_code.h`): any `dataShards` of the
/// `dataShards + parityShards` shards give the data back. Shards carry no check of their own;
/// callers verify them by digest first.
package struct ReedSolomon {
    let dataShards: Int
    let parityShards: Int

    private var count: Int { dataShards + parityShards }

    package init(dataShards: Int, parityShards: Int) {
        self.dataShards = dataShards
        self.parityShards = parityShards
    }

    /// Bytes in a shard of `size` bytes of data; at least one.
    package func shardSize(of size: Int) -> Int { max(1, (size + dataShards - 1) / dataShards) }

    /// The parity shards of data, concatenated. The data shards are the data, cut in order and
    /// filled up with zeros.
    package func parity(of data: [UInt8]) -> [UInt8] {
        let k = dataShards
        let size = shardSize(of: data.count)
        guard parityShards > 0 else { return [] }
        var rows = Array(encodeMatrix[(k * k)...])
        var tables = [UInt8](repeating: 0, count: 32 * k * parityShards)
        ec_init_tables(Int32(k), Int32(parityShards), &rows, &tables)
        // Partly filled data shards are zero-padded in a separate buffer.
        let whole = data.count / size
        let rest = data[(whole * size)...]
        let last = rest + repeatElement(0, count: (k - whole) * size - rest.count)
        return [UInt8](unsafeUninitializedCapacity: parityShards * size) { parity, filled in
            data.withUnsafeBufferPointer { data in
                last.withUnsafeBufferPointer { last in
                    // ISA-L only reads through these pointers.
                    var from = (0..<k).map { index in
                        let start =
                            index < whole
                            ? data.baseAddress.map { $0 + index * size }
                            : last.baseAddress.map { $0 + (index - whole) * size }
                        return UnsafeMutablePointer(mutating: start)
                    }
                    var into = (0..<parityShards).map { index in
                        parity.baseAddress.map { $0 + index * size }
                    }
                    ec_encode_data(
                        Int32(size), Int32(k), Int32(parityShards), &tables, &from, &into)
                }
            }
            filled = parityShards * size
        }
    }

    /// The first `size` bytes of the data, from at least k shards given by index. `nil` where too
    /// few were given or their sizes are not what `size` asks for.
    package func decode(_ shards: [Int: ArraySlice<UInt8>], size: Int) -> [UInt8]? {
        let shardSize = shardSize(of: size)
        let present = shards.keys.filter { $0 >= 0 && $0 < count }.sorted().prefix(dataShards)
        guard present.count == dataShards,
            present.allSatisfy({ shards[$0]?.count == shardSize })
        else { return nil }
        // The data shards in their places, then the parity shards that stand in for lost ones.
        var buffer: [UInt8] = []
        let standIns = present.count { $0 >= dataShards }
        buffer.reserveCapacity((dataShards + standIns) * shardSize)
        for index in 0..<dataShards {
            buffer.append(
                contentsOf: shards[index] ?? ArraySlice(repeating: 0, count: shardSize))
        }
        for index in present where index >= dataShards {
            buffer.append(contentsOf: shards[index] ?? [])
        }
        guard fillIn(&buffer, present: Array(present), shardSize) else { return nil }
        buffer.removeLast(buffer.count - size)
        return buffer
    }

    /// Computes the lost data shards into their places in `buffer`, laid out as in `decode`.
    private func fillIn(_ buffer: inout [UInt8], present: [Int], _ size: Int) -> Bool {
        let k = dataShards
        let lost = (0..<k).filter { !present.contains($0) }
        if lost.isEmpty { return true }
        let matrix = encodeMatrix
        var square: [UInt8] = present.flatMap { matrix[$0 * k..<($0 + 1) * k] }
        var inverse = [UInt8](repeating: 0, count: k * k)
        guard gf_invert_matrix(&square, &inverse, Int32(k)) == 0 else { return false }
        var rows: [UInt8] = lost.flatMap { inverse[$0 * k..<($0 + 1) * k] }
        var tables = [UInt8](repeating: 0, count: 32 * k * lost.count)
        ec_init_tables(Int32(k), Int32(lost.count), &rows, &tables)
        let present = present.filter { $0 < k } + Array(k..<(k + lost.count))
        buffer.withUnsafeMutableBufferPointer { buffer in
            let base = buffer.baseAddress
            var from = present.map { index in base.map { $0 + index * size } }
            var into = lost.map { index in base.map { $0 + index * size } }
            ec_encode_data(Int32(size), Int32(k), Int32(lost.count), &tables, &from, &into)
        }
        return true
    }

    /// The identity for the data shards, then a Cauchy row for each parity shard.
    var encodeMatrix: [UInt8] {
        var matrix = [UInt8](repeating: 0, count: count * dataShards)
        gf_gen_cauchy1_matrix(&matrix, Int32(count), Int32(dataShards))
        return matrix
    }
}
