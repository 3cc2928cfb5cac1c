import FoundationEssentials
package import SearchIndex

/// Which custom search parameters the index has, and what remains to be reindexed. It is stored in
/// the index, in the same transactions as the entries that it describes.
package struct ReindexState: Codable, Equatable, Sendable {
    /// One pass over the records that existed when it began. Later writes need none.
    package struct Job: Codable, Equatable, Sendable {
        /// A custom parameter's entry name, or `ReindexState.upgradeName`.
        package let name: String
        /// `nil` for all.
        package let types: Set<String>?
        /// Positions up to this one were visited.
        package var position: Int64
        package let lastPosition: Int64

        /// Whether only records that could not be read may be left.
        package var hasVisitedAll: Bool { position >= lastPosition }

        /// Below 100 for as long as the job exists.
        package var percent: Int { Int(min(99, position * 100 / max(1, lastPosition))) }
    }

    /// The active ones, oldest first.
    package internal(set) var custom: [CustomParameter] = []
    package internal(set) var jobs: [Job] = []

    static let metaKey = "reindex"
    /// The job that upgrades an earlier release's entries.
    static var upgradeName: String { "reading-\(Index.reading)" }
    /// The first index version (`Index.reading`) with all of R4's parameters, from release 0.5.0.
    private static let standardReading: Int64 = 5

    /// The state of an index, with a job for its upgrade where it needs one.
    package init(_ index: Index) throws {
        if let bytes = try index.meta(ReindexState.metaKey) {
            guard let stored = try? JSONDecoder().decode(ReindexState.self, from: Data(bytes))
            else { throw IndexError.malformed(table: "meta", row: 0) }
            self = stored
        }
        guard try !index.isCurrent, upgrade == nil else { return }
        // Drop an unfinished upgrade to an earlier index version.
        jobs.removeAll { $0.types == nil }
        let stored = try index.storedReading
        let last = try index.lastPosition
        // The two jobs advance together, so each record is read once.
        for reading in (stored < Self.standardReading ? [Self.standardReading] : []) + [
            Index.reading
        ] {
            jobs.append(
                Job(name: "reading-\(reading)", types: nil, position: 0, lastPosition: last))
        }
    }

    var meta: (key: String, value: [UInt8]) {
        get throws { (ReindexState.metaKey, [UInt8](try JSONEncoder().encode(self))) }
    }

    /// Whether all records can be found by R4's parameters, as they can during a later upgrade.
    var hasStandardEntries: Bool { !jobs.contains { $0.name == "reading-\(Self.standardReading)" } }

    /// The job that must finish before all entries are this release's, if any.
    package var upgrade: Job? { jobs.first { $0.name == ReindexState.upgradeName } }

    /// The job that must finish before a custom parameter is fully indexed, if any.
    package func job(for parameter: CustomParameter) -> Job? {
        jobs.first { $0.name == parameter.entryName }
    }

    /// Makes these the active parameters: new ones get a job, and the jobs of others end.
    mutating func activate(_ parameters: [CustomParameter], lastPosition: Int64) {
        let names = Set(parameters.map(\.entryName))
        jobs.removeAll { $0.types != nil && !names.contains($0.name) }
        for parameter in parameters where !custom.contains(parameter) {
            jobs.append(
                Job(
                    name: parameter.entryName, types: parameter.types, position: 0,
                    lastPosition: lastPosition))
        }
        custom = parameters
    }

    /// Keeps a parameter from counting as indexed until the records marked as waiting are read.
    mutating func awaitMarkedRecords(for parameter: CustomParameter) {
        guard job(for: parameter) == nil else { return }
        jobs.append(
            Job(name: parameter.entryName, types: parameter.types, position: 0, lastPosition: 0))
    }
}

/// The search entry of a resource whose other entries are outdated. Writing, reindexing or erasing
/// the resource removes it with them.
package enum OutdatedMark: String, Sendable, CaseIterable {
    /// It is read again soon. Until then no job for its type ends.
    case waiting
    /// Its content is gone. It holds up no job, and is tried again at each start.
    case lost

    /// The mark's internal index parameter.
    package static let parameter = "cairn-outdated"

    /// What the index holds.
    package var entry: SearchEntry {
        SearchEntry(OutdatedMark.parameter, .token(system: nil, code: rawValue))
    }
}
