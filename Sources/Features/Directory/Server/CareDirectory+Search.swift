import FHIR
package import FHIRSearch
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import SearchIndex
import Synchronization

extension CareDirectory {
    /// References between its entries, which searches can follow.
    package static let links = [
        LinkedQuery.Link("CareTeam", "participant", to: "Practitioner"),
        LinkedQuery.Link("Endpoint", "organization", to: "Organization"),
        LinkedQuery.Link("Organization", "endpoint", to: "Endpoint"),
        LinkedQuery.Link("Organization", "partof", to: "Organization"),
        LinkedQuery.Link("PractitionerRole", "organization", to: "Organization"),
        LinkedQuery.Link("PractitionerRole", "practitioner", to: "Practitioner"),
    ]

    /// An entry with what it is found by.
    struct Indexed: Sendable {
        let entry: Entry
        let values: [SearchEntry]
        /// Since when it says what it says, as FHIR writes it.
        private let changed: String

        init(_ entry: DirectoryWriter, changedMs: UInt64) throws {
            let timeMs = Int64(clamping: changedMs)
            changed = Instant.format(timeMs)
            self.entry = entry.finish(changed: changed)
            let id = SearchEntry(
                "_id", .token(system: nil, code: self.entry.id))
            let time = SearchEntry(
                "_lastUpdated", .date(lowMs: timeMs, highMs: timeMs))
            values =
                SearchIndexer.entries(of: try JSONDocument(parsing: self.entry.json).root)
                + [id, time]
        }

        /// The ids to which a link leads.
        func ids(by link: LinkedQuery.Link) -> Set<String> {
            Set(
                values.compactMap { found in
                    guard found.parameter == link.parameter,
                        case .reference(link.target?, let id) = found.value
                    else { return nil }
                    return id
                })
        }

        /// Where it stands in an answer: texts that are in its order, each there once.
        func place(in order: LinkedQuery.Order?) -> String {
            switch order {
            case nil, .id: entry.id
            case .oldestFirst, .newestFirst: changed + entry.id
            }
        }
    }

    /// What entries come from, by how far it was known.
    struct Source: Equatable, Sendable {
        let height: UInt64
        let indexed: UInt64
        let listings: [Identifier: UInt64]
        let address: String
    }

    /// Entries by type, which hold as long as their source is the same.
    struct Known: Sendable {
        let source: Source
        var entries: [String: [Indexed]] = [:]
    }

    /// All entries of a type, and the time of an answer that has them. They are made anew only
    /// where something changed.
    private func indexed(
        _ type: String, _ address: String
    ) async throws -> (entries: [Indexed], timeMs: UInt64) {
        // One after another: who took longer would bring back what was before.
        let turn = await listings.turns.take(["directory"])
        defer { turn.end() }
        // Read first: what comes meanwhile is in the next ones.
        let source = Source(
            height: records.committer.engine.heads.height,
            indexed: try records.index.appliedHeight ?? 0,
            listings: try listings.others().mapValues { $0.height }, address: address)
        let known = listings.entries.withLock { $0 }
        if let known, known.source == source, let entries = known.entries[type] {
            return (entries, listings.times.answerMs)
        }
        let written = try await entries(type)
        let times = try listings.times.note(
            type, Dictionary(written.map { ($0.id, $0.content) }) { first, _ in first })
        let made = try written.map { entry in
            var entry = entry
            // By which address this node is reached depends on who asks, and is no news.
            if type == "Endpoint", entry.id == node { entry.text("address", address) }
            return try Indexed(entry, changedMs: times[entry.id] ?? 0)
        }
        listings.entries.withLock { known in
            var all = known?.source == source ? known?.entries ?? [:] : [:]
            all[type] = made
            known = Known(source: source, entries: all)
        }
        return (made, listings.times.answerMs)
    }

    /// Finds what matches.
    ///
    /// - Parameter address: the FHIR base of this node, as who asks reaches it.
    package func search(_ asked: LinkedQuery, address: String) async throws -> Page {
        let query = asked.query
        // The answer's time is that of the first look: what changes meanwhile comes after it.
        let (all, timeMs) = try await indexed(query.type, address)
        var found = all.filter { one in query.matches(one.values) }
        // Each kind once, however many conditions there are.
        var targets: [String: [Indexed]] = [:]
        for type in Set(asked.chained.map(\.link.target)) {
            targets[type] = try await indexed(type, address).entries
        }
        for (link, criterion) in asked.chained {
            let ids = Set(
                (targets[link.target] ?? []).filter { criterion.clause.holds(for: $0.values) }
                    .map(\.entry.id))
            found.removeAll { $0.ids(by: link).isDisjoint(with: ids) }
        }
        let rest = CareDirectory.sorted(found, asked.order, after: query.cursor)
        let shown = rest.prefix(query.isCountOnly ? 0 : query.count)
        var included = [Entry]()
        for link in asked.included {
            let ids = Set(shown.flatMap { $0.one.ids(by: link) })
            included += try await indexed(link.target, address).entries.map(\.entry)
                .filter { ids.contains($0.id) }
        }
        return Page(
            entries: shown.map(\.one.entry), included: included,
            total: query.total == "none" ? nil : found.count,
            nextCursor: shown.count < rest.count ? shown.last?.place : nil, timeMs: timeMs)
    }

    /// What follows a place, each with its own.
    private static func sorted(
        _ found: [Indexed], _ order: LinkedQuery.Order?, after cursor: String?
    ) -> [(place: String, one: Indexed)] {
        let isDown = order == .newestFirst
        return found.map { (place: $0.place(in: order), one: $0) }
            .filter { entry in
                cursor.map { isDown ? entry.place < $0 : entry.place > $0 } ?? true
            }
            .sorted { isDown ? $0.place > $1.place : $0.place < $1.place }
    }
}
