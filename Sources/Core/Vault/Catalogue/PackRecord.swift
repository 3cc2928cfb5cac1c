import FoundationEssentials
package import LedgerCore
import SwiftProtobuf

/// What the catalogue says about one pack: where its fragments are and what it holds.
package struct PackRecord: Hashable, Sendable {
    package struct PlacedFragment: Hashable, Sendable {
        package let provider: String
        package let digest: LedgerCore.Digest
    }

    package let pack: Identifier
    /// Bytes.
    package let size: Int
    package let code: ErasureCode
    /// In order of their indices.
    package private(set) var fragments: [PlacedFragment]
    package private(set) var entries: [PackEntry]

    init(_ pack: Pack, code: ErasureCode, fragments: [PlacedFragment]) {
        self.pack = pack.id
        size = pack.bytes.count
        self.code = code
        self.fragments = fragments
        entries = pack.entries
    }

    /// The record without its entries.
    var withoutEntries: PackRecord {
        var record = self
        record.entries = []
        return record
    }

    /// The same pack with some fragments at other backends, by index.
    func moving(_ places: [Int: String]) -> PackRecord {
        var record = self
        for (index, provider) in places {
            record.fragments[index] = PlacedFragment(
                provider: provider, digest: fragments[index].digest)
        }
        return record
    }

    /// The name of a fragment at its backend.
    func name(_ index: Int) -> String { Fragment.name(fragments[index].digest) }

    /// Whether `bytes` are this pack, judged by the digests of its data fragments.
    ///
    /// - Parameter checked: indices of already verified fragments from which `bytes` were
    ///   assembled.
    func matches(_ bytes: [UInt8], madeOf checked: Set<Int> = []) -> Bool {
        guard bytes.count == size else { return false }
        let shardSize = code.shardSize(of: size)
        return (0..<code.dataShards).allSatisfy { index in
            if checked.contains(index) { return true }
            let shard = bytes.dropFirst(index * shardSize).prefix(shardSize)
            let padding = repeatElement(0 as UInt8, count: shardSize - shard.count)
            let fragment = header(index).encoded + shard + padding
            return Fragment.digest(of: fragment[...]) == fragments[index].digest
        }
    }

    /// What the header of a fragment must say.
    func header(_ index: Int) -> FragmentHeader {
        FragmentHeader(
            pack: pack, index: index, code: code, shardSize: code.shardSize(of: size),
            packSize: size)
    }
}

extension PackRecord {
    var wire: WirePackRecord {
        var wire = WirePackRecord()
        wire.pack = .init(pack.bytes)
        wire.size = UInt64(size)
        wire.dataShards = UInt32(code.dataShards)
        wire.parityShards = UInt32(code.parityShards)
        wire.fragments = fragments.map { fragment in
            var wire = WirePlacedFragment()
            wire.provider = fragment.provider
            wire.digest = .init(fragment.digest.bytes)
            return wire
        }
        wire.entries = entries.map(\.wire)
        return wire
    }

    /// `nil` where the fields contradict each other or a limit.
    init?(_ wire: WirePackRecord) {
        guard wire.unknownFields.data.isEmpty, wire.size <= UInt64(Limits.packBytes),
            wire.dataShards <= UInt32(Limits.shards), wire.parityShards <= UInt32(Limits.shards),
            let pack = Identifier(wire.pack), [0, Digest.size].contains(wire.digest.count),
            let code = try? ErasureCode(
                dataShards: Int(wire.dataShards), parityShards: Int(wire.parityShards))
        else { return nil }
        self.pack = pack
        self.size = Int(wire.size)
        self.code = code
        fragments = wire.fragments.compactMap { fragment in
            guard fragment.unknownFields.data.isEmpty else { return nil }
            return Digest(fragment.digest).map { .init(provider: fragment.provider, digest: $0) }
        }
        entries = wire.entries.compactMap(PackEntry.init)
        guard fragments.count == code.count, entries.count == wire.entries.count,
            entries.allSatisfy({ $0.range.upperBound <= wire.size })
        else { return nil }
    }
}
