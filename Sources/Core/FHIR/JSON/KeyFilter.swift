/// A Bloom filter of JSON keys, which rules out many absent members of an object at once.
package struct KeyFilter: Sendable {
    private var bits: UInt128 = 0

    /// Contains every key.
    package static let all = KeyFilter(bits: .max)

    private init(bits: UInt128) { self.bits = bits }

    package init(_ keys: [[UInt8]]) { for key in keys { insert(key[...]) } }

    /// The keys of an object's members.
    package init(of object: JSONView) { for (key, _) in object.members { insert(key.utf8) } }

    /// The members at which paths begin.
    package init(_ paths: [SearchPath]) {
        let keys = paths.compactMap { $0.steps.first }
        self = keys.count == paths.count ? KeyFilter(keys) : .all
    }

    private mutating func insert(_ key: ArraySlice<UInt8>) {
        let hash = key.count &* 31 &+ Int(key.first ?? 0) &* 7 &+ Int(key.last ?? 0)
        bits |= 1 &<< UInt128(hash & 127)
    }

    /// `false` only if the two have no key in common.
    package func mayOverlap(_ other: KeyFilter) -> Bool { bits & other.bits != 0 }
}
