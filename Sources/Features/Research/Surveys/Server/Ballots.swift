import CairnKit
import FoundationEssentials

/// All that is secret about an open survey. Closing it deletes this.
struct Ballots: Codable, Sendable {
    /// Enough that random nonces do not collide.
    private static let markBytes = 16

    let key: Data
    /// The start of each spent nonce.
    private(set) var spent = Data()
    /// The answers that are not published, as positions of options, in random order.
    private(set) var pool: [[Int]] = []
    /// Digests of those who get no new token: see `SurveyService.erase`.
    private(set) var barred: Set<String> = []

    /// Takes an answer, unless its nonce is spent.
    ///
    /// This is a pool mix: a batch is drawn at random and the rest stays behind. So even a batch
    /// that agrees does not prove what a given person answered, and the counts are still exact.
    mutating func cast(_ positions: Set<Int>, nonce: [UInt8], in survey: inout Survey) -> Bool {
        let mark = Data(nonce.prefix(Self.markBytes))
        let isSpent = stride(from: 0, to: spent.count, by: mark.count).contains {
            spent[$0..<$0 + mark.count] == mark
        }
        guard !isSpent else { return false }
        spent += mark
        pool = (pool + [positions.sorted()]).shuffled()
        if pool.count == survey.question.poolSize {
            let batch = survey.question.batch
            for position in pool.prefix(batch).joined() { survey.counts[position] += 1 }
            survey.answers += batch
            pool.removeFirst(batch)
        }
        return true
    }

    mutating func bar(_ holders: Set<Identifier>) { barred = barred.union(holders.map(digest)) }

    func bars(_ holder: Identifier) -> Bool { barred.contains(digest(holder)) }

    private func digest(_ holder: Identifier) -> String {
        Hex.encode(Digest.sha256(Array(key) + holder.bytes).bytes.prefix(Self.markBytes))
    }
}
