import LedgerCore

/// Which small packs are merged next. Pure.
///
/// Where small packs fill a large one together, the oldest do. Until then tiny ones are merged
/// whenever there are many. So a version is written two or three times more, and there are never
/// more small packs than about two hundred, however slowly records come.
enum MergePlan {
    struct Candidate: Hashable, Sendable {
        let pack: Identifier
        /// Bytes; see `PackRecord.weight`.
        let weight: Int
    }

    /// The packs to merge, or none. `candidates`: small packs, the oldest first.
    static func next(_ candidates: [Candidate]) -> [Identifier] {
        if candidates.reduce(0, { $0 + $1.weight }) >= Limits.mergedBytes {
            return full(candidates).map(\.pack)
        }
        let tiny = candidates.filter { $0.weight < Limits.tinyPackBytes }
        return tiny.count >= Limits.tinyPacks ? full(tiny).map(\.pack) : []
    }

    /// The first candidates that fill one pack, or all if they do not, up to twice the full weight.
    /// A heavier first candidate is returned alone.
    static func full(_ candidates: [Candidate]) -> [Candidate] {
        var weight = 0
        let first = candidates.prefix(Limits.packsAtOnce)
        let count = first.prefix { candidate in
            let isWanted = weight < Limits.mergedBytes
            weight += candidate.weight
            return isWanted && weight <= 2 * Limits.mergedBytes
        }.count
        return Array(first.prefix(max(1, count)))
    }
}
