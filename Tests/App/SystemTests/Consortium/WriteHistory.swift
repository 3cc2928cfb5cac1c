/// What clients were told about their writes, what the members hold afterwards, and the check of
/// one against the other.
struct WriteHistory: Sendable {
    /// One write, with all its attempts under one Idempotency-Key.
    struct Write: Sendable {
        /// Unique among all writes, and part of the resource.
        var value: String
        /// The version that `If-Match` named; 0 for a create.
        var previous = 0
        /// Ticks of a counter that all clients share: before the first attempt, after the last.
        var began: Int
        var ended: Int
        /// What the answer named; `nil` if the write was refused as a conflict.
        var acknowledged: Version?
        /// From the write receipt. The answer to a repeated request has none.
        var position: Position?
        var member = ""
        /// Whether it was acknowledged before the ledger had it.
        var isPending = false
    }

    struct Version: Sendable, Hashable {
        var resource: String
        var number: Int
    }

    /// A transaction's place on the ledger.
    struct Position: Sendable {
        var height: Int
        var index: Int
        var blockHash: String

        func precedes(_ other: Position) -> Bool { (height, index) < (other.height, other.index) }
    }

    /// A version that a member serves.
    struct Stored: Sendable {
        var version: Version
        var value: String
    }

    struct Anomaly: Sendable, CustomStringConvertible {
        enum Kind: Sendable { case lost, doubled, reordered, unacknowledged, forked }

        let kind: Kind
        let detail: String

        var description: String { "\(kind): \(detail)" }
    }

    /// Every write was repeated until it had a definite answer.
    var writes: [Write] = []
    var stored: [Stored] = []
    /// Each member's block hashes, by height.
    var chains: [[String]] = []

    var anomalies: [Anomaly] { contentAnomalies + orderAnomalies + chainAnomalies }

    /// An acknowledged write is stored once, where its answer said; nothing else is stored.
    private var contentAnomalies: [Anomaly] {
        var found: [Anomaly] = []
        var places = Dictionary(grouping: stored, by: \.value).mapValues { $0.map(\.version) }
        for write in writes {
            guard let version = write.acknowledged else { continue }
            let versions = places.removeValue(forKey: write.value) ?? []
            if !versions.contains(version) {
                found.append(Anomaly(kind: .lost, detail: "\(write) is stored as \(versions)"))
            }
            if versions.count > 1 {
                found.append(Anomaly(kind: .doubled, detail: "\(write) is stored as \(versions)"))
            }
            if version.number != write.previous + 1 {
                found.append(Anomaly(kind: .reordered, detail: "\(write) passed its If-Match"))
            }
        }
        return found
            + places.sorted { $0.key < $1.key }.map {
                Anomaly(kind: .unacknowledged, detail: "\($0.key) is stored as \($0.value)")
            }
    }

    /// A write that began after another was acknowledged follows it on the ledger. Only another
    /// member's write may overtake a pending one.
    private var orderAnomalies: [Anomaly] {
        Self.reordered(writes) { !$0.isPending }
            + Set(writes.filter(\.isPending).map(\.member)).flatMap { member in
                Self.reordered(writes.filter { $0.member == member }, binds: \.isPending)
            }
    }

    /// - Parameter binds: whether later writes must follow this one.
    private static func reordered(_ writes: [Write], binds: (Write) -> Bool) -> [Anomaly] {
        let placed = writes.compactMap { write in write.position.map { (write: write, at: $0) } }
        var found: [Anomaly] = []
        // Of the writes later on the ledger, the one that was acknowledged first.
        var earliest: Write?
        for (write, _) in placed.sorted(by: { $1.at.precedes($0.at) }) {
            if let earliest, earliest.ended < write.began {
                found.append(Anomaly(kind: .reordered, detail: "\(write) precedes \(earliest)"))
            }
            if binds(write), write.ended < earliest?.ended ?? .max { earliest = write }
        }
        return found
    }

    /// All members have one chain, and it holds the block of every receipt.
    private var chainAnomalies: [Anomaly] {
        guard let chain = chains.max(by: { $0.count < $1.count }) else { return [] }
        var found: [Anomaly] = []
        for (member, other) in chains.enumerated() {
            guard let height = other.indices.first(where: { other[$0] != chain[$0] }) else {
                continue
            }
            found.append(Anomaly(kind: .forked, detail: "member \(member) at height \(height)"))
        }
        for write in writes {
            guard let position = write.position,
                chain.dropFirst(position.height).first != position.blockHash
            else { continue }
            found.append(Anomaly(kind: .lost, detail: "the block of \(write) is not on the chain"))
        }
        return found
    }
}
