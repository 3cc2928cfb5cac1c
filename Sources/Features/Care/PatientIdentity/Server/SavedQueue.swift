import CairnKit
import FoundationEssentials

/// What the review queue keeps in the encrypted index while the node is stopped.
///
/// A start takes it out again. So no erasure has to reach it, and there is none after a crash or in
/// a copy of a running node.
struct SavedQueue: Sendable {
    let scores: [PatientPair: Double]
    /// The Patients that are yet to be compared.
    let waiting: Set<Identifier>
    /// The matching that the scores come from.
    let revision: String

    /// The same, with positions in the index instead of ids.
    private struct Stored: Codable {
        struct Pair: Codable {
            let first: Int64
            let second: Int64
            let score: Double
        }

        var pairs: [Pair] = []
        var waiting: [Int64] = []
        /// This and the following are `nil` while the node runs.
        var revision: String?
        var lastWrite: Int64?
    }

    private static let metaKey = "patient-matching"

    /// Removes the saved queue, and returns it unless a version was indexed since it was saved.
    static func take(from index: RecordIndex) throws -> SavedQueue? {
        func record(at position: Int64) throws -> Identifier? {
            try index.ask { try $0.record(at: position) }
        }
        guard let bytes = try index.ask({ try $0.meta(SavedQueue.metaKey) }) else { return nil }
        let stored = try JSONDecoder().decode(Stored.self, from: Data(bytes))
        guard let revision = stored.revision else { return nil }
        try write(Stored(), to: index)
        let lastWrite: Int64 = try index.ask { try $0.lastWrite }
        guard stored.lastWrite == lastWrite else { return nil }
        var scores = [PatientPair: Double]()
        for pair in stored.pairs {
            guard let first = try record(at: pair.first), let second = try record(at: pair.second)
            else { continue }
            scores[PatientPair(first, second)] = pair.score
        }
        let waiting: [Identifier] = try stored.waiting.compactMap { try record(at: $0) }
        return SavedQueue(scores: scores, waiting: Set(waiting), revision: revision)
    }

    /// Saves it, without the Patients that were erased.
    func save(in index: RecordIndex) throws {
        func position(of record: Identifier) throws -> Int64? {
            try index.ask { try $0.position(of: record) }
        }
        var stored = Stored()
        for (pair, score) in scores {
            guard let first = try position(of: pair.first),
                let second = try position(of: pair.second)
            else { continue }
            stored.pairs.append(Stored.Pair(first: first, second: second, score: score))
        }
        stored.waiting = try waiting.compactMap { try position(of: $0) }
        stored.revision = revision
        stored.lastWrite = try index.ask { try $0.lastWrite }
        try SavedQueue.write(stored, to: index)
    }

    private static func write(_ stored: Stored, to index: RecordIndex) throws {
        let bytes = [UInt8](try JSONEncoder().encode(stored))
        try index.ask { try $0.reindex([], meta: (SavedQueue.metaKey, bytes)) }
    }
}
