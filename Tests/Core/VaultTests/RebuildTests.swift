import LedgerCore
import TestSupport
import Testing

@testable import Vault

/// Fragments that are worked out without putting their pack together.
@Suite("Rebuilt fragments") struct RebuildTests {
    @Test func anyFollowFromAnyKOthers() throws {
        var random = SeededGenerator(announcing: #function)
        for _ in 0..<200 {
            let code = try ErasureCode(
                dataShards: Int.random(in: 1...16, using: &random),
                parityShards: Int.random(in: 1...8, using: &random))
            let pack = random.bytes(Int.random(in: 1...2_000, using: &random))
            let all = Fragment.encode(pack, id: Identifier(using: &random), code: code)
            let order = Array(0..<code.count).shuffled(using: &random)
            let good = Dictionary(
                uniqueKeysWithValues: order.prefix(code.dataShards).map { ($0, all[$0].bytes) })
            let lost = Array(order.dropFirst(code.dataShards))
            let header = Fragment.headerBytes
            let made = try #require(code.rebuild(lost, from: good, header: header))
            let stride = all[0].bytes.count
            #expect(made.count == lost.count * stride)
            for (position, index) in lost.enumerated() {
                let shard = made[(position * stride + header)..<(position + 1) * stride]
                #expect(shard.elementsEqual(all[index].bytes.dropFirst(header)), "\(code) \(index)")
            }
            #expect(code.rebuild(lost, from: good.filter { $0.key != order[0] }, header: 0) == nil)
        }
    }
}
