import ErasureCoding

/// How a pack is cut into shards, within the limits of the vault.
package struct ErasureCode: Hashable, Sendable {
    /// k.
    package let dataShards: Int
    /// m: how many shards may be lost.
    package let parityShards: Int

    package var count: Int { dataShards + parityShards }

    /// Throws `refused` unless 1 ≤ k, 0 ≤ m and k + m ≤ `Limits.shards`.
    package init(dataShards: Int, parityShards: Int) throws(VaultError) {
        guard dataShards >= 1, parityShards >= 0, dataShards + parityShards <= Limits.shards else {
            throw .refused("invalid erasure code \(dataShards)+\(parityShards)")
        }
        self.dataShards = dataShards
        self.parityShards = parityShards
    }

    private init() {
        dataShards = 4
        parityShards = 2
    }

    /// 4+2: two backends of six may be lost at 1.5 times the space.
    package static let standard = ErasureCode()

    private var coder: ReedSolomon {
        ReedSolomon(dataShards: dataShards, parityShards: parityShards)
    }

    func shardSize(of size: Int) -> Int { coder.shardSize(of: size) }

    /// The parity shards of data, concatenated.
    package func parity(of data: [UInt8]) -> [UInt8] { coder.parity(of: data) }

    func decode(_ shards: [Int: ArraySlice<UInt8>], size: Int) -> [UInt8]? {
        coder.decode(shards, size: size)
    }

    func rebuild(_ lost: [Int], from shards: [Int: ArraySlice<UInt8>], header: Int) -> [UInt8]? {
        coder.rebuild(lost, from: shards, header: header)
    }
}
