import CairnKit
import HL7v2Parser
import struct HL7v2Parser.Reading

/// The stage that a result or a report has reached.
enum ResultStage: Int, CaseIterable, Comparable {
    case open, final, amended

    init(_ resource: JSONValue) {
        switch resource.status {
        case "registered", "partial", "preliminary": self = .open
        case "amended", "corrected", "cancelled", "entered-in-error": self = .amended
        default: self = .final
        }
    }

    /// The name of the event that a message stated a record at this stage.
    var event: String { ["open", "final", "amended"][rawValue] }

    static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

/// Pairs the results of a message with the stored ones of the same report.
struct ResultMatch {
    struct Result {
        let content: JSONValue
        let key: String
        let reading: Reading
        let time: SourceTime?

        init?(_ content: JSONValue, at time: SourceTime?, amends: Bool = false) {
            let keys = content.keys
            guard
                let reading = Reading(
                    keys: keys, amends: amends || ResultStage(content) == .amended)
            else { return nil }
            self.content = content
            key = keys[0]
            self.reading = reading
            self.time = time
        }
    }

    /// By the new result's index: the stored result's index, and whether that may be a different
    /// reading.
    private(set) var pairs: [Int: (stored: Int, isGuess: Bool)] = [:]

    init(_ new: [Result?], _ stored: [Result?]) {
        func series(_ all: [Result?]) -> [String: [(place: Int, result: Result)]] {
            let placed = all.enumerated().compactMap { place, one in
                one.map { (place: place, result: $0) }
            }
            return Dictionary(grouping: placed, by: \.result.reading.series)
        }
        let sent = series(new)
        let known = series(stored)
        let isPanel = Set(sent.keys).union(known.keys).count > 1
        for (name, results) in sent {
            var free = known[name] ?? []
            // Among other tests OBX-1 is a line number. Alone, it may count the readings.
            let isSingle = isPanel && results.count == 1 && free.count == 1
            // Closer matches claim their Observations first.
            for closeness in Closeness.allCases {
                for (place, result) in results where pairs[place] == nil {
                    let fitting = Self.fitting(result, free.map(\.result), closeness, isSingle)
                    guard fitting.count == 1 else { continue }
                    pairs[place] = (
                        free.remove(at: fitting[0]).place, [.time, .series].contains(closeness)
                    )
                }
            }
        }
    }

    private enum Closeness: CaseIterable { case key, renumbered, time, series }

    private static func fitting(
        _ new: Result, _ stored: [Result], _ closeness: Closeness, _ isSingle: Bool
    ) -> [Int] {
        let near = stored.indices.filter {
            closeness == .series || stored[$0].reading.time == new.reading.time
        }
        switch closeness {
        case .key: return Array(near.filter { stored[$0].key == new.key }.prefix(1))
        case .renumbered:
            let same = near.filter {
                stored[$0].content.findings == new.content.findings
                    || isSingle
                        && [stored[$0], new].contains {
                            $0.reading.amends || ResultStage($0.content) == .open
                        }
            }
            return Array(same.prefix(1))
        case .time, .series:
            let changeable = near.filter {
                let status = stored[$0].content.status
                return new.time?.isOlder(than: stored[$0].time) != true
                    && (new.reading.amends || status == "registered"
                        || status == "preliminary" && new.content.status == "final")
            }
            let numbered = changeable.filter { stored[$0].reading.setID == new.reading.setID }
            return numbered.isEmpty && (new.reading.amends || closeness == .time)
                ? changeable : numbered
        }
    }
}
