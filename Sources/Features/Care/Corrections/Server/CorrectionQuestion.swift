import CairnKit

/// A request to another member for one page of its corrections, the newest first.
struct CorrectionQuestion: Codable, Sendable {
    /// The entries of one answer, because a member call carries 4 MiB.
    static let entriesMax = 20_000

    let sinceMs: UInt64
    /// The last entry of the page before. Releases up to 0.8.0 ignore it.
    var after: CorrectionLog.Entry?

    /// Whether an entry belongs on this page or a later one.
    func covers(_ entry: CorrectionLog.Entry) -> Bool {
        entry.atMs >= sinceMs && (after.map { Self.precedes($0, entry) } ?? true)
    }

    /// Those of some corrections that answer it.
    func page<Item>(of all: [Item], by entry: (Item) -> CorrectionLog.Entry) -> [Item] {
        let rest = all.filter { covers(entry($0)) }.sorted { Self.precedes(entry($0), entry($1)) }
        return Array(rest.prefix(Self.entriesMax))
    }

    /// The question for the page that follows an answer; `nil` if there is none.
    func next(after answer: [CorrectionLog.Entry]) -> CorrectionQuestion? {
        guard answer.count >= Self.entriesMax, let last = answer.last, covers(last) else {
            return nil
        }
        return CorrectionQuestion(sinceMs: sinceMs, after: last)
    }

    private static func precedes(_ one: CorrectionLog.Entry, _ other: CorrectionLog.Entry) -> Bool {
        (one.atMs, one.record, one.version) > (other.atMs, other.record, other.version)
    }
}
