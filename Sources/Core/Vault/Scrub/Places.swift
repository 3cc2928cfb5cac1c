package import LedgerCore
import Threads

/// Where packs lie, by backend.
package struct PackPlaces: Sendable {
    package let packs: Int
    /// In the order of their names.
    package let providers: [(name: String, fragments: Int, bytes: Int)]
}

extension Vault {
    /// Where the packs lie that hold anything of these versions. Other versions may be in them,
    /// too.
    package func places(of locators: [Identifier]) async throws -> PackPlaces {
        try await BlockingPool.run { [catalogue] in
            var packs: Set<Identifier> = []
            var found: [String: (fragments: Int, bytes: Int)] = [:]
            for locator in locators {
                for pack in try catalogue.packs(holding: locator)
                where packs.insert(pack).inserted {
                    let record = try catalogue.record(of: pack)
                    let bytes = Fragment.headerBytes + record.code.shardSize(of: record.size)
                    for fragment in record.fragments {
                        let before = found[fragment.provider] ?? (0, 0)
                        found[fragment.provider] = (before.fragments + 1, before.bytes + bytes)
                    }
                }
            }
            return PackPlaces(
                packs: packs.count,
                providers: found.sorted { $0.key < $1.key }
                    .map { ($0.key, $0.value.fragments, $0.value.bytes) })
        }
    }
}
