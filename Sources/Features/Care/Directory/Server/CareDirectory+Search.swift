package import CairnKit

extension CareDirectory {
    /// An entry with what it is found by.
    struct Indexed: Sendable {
        let entry: Entry
        let values: [SearchEntry]

        /// - Parameter changedMs: since when it says what it says.
        init(_ entry: Draft, changedMs: UInt64) throws {
            let timeMs = Int64(clamping: changedMs)
            self.entry = entry.finish(changed: Instant.format(timeMs))
            values = SearchIndexer.entries(
                of: try JSONDocument(parsing: self.entry.json).root, id: self.entry.id,
                timeMs: timeMs)
        }

        /// What a reference parameter names, as `Type/id`.
        func references(_ parameter: String) -> [String] {
            values.compactMap { found in
                guard found.parameter == parameter, case .reference(let type?, let id) = found.value
                else { return nil }
                return "\(type)/\(id)"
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
            indexed: try records.revision,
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
            if type == "Endpoint", entry.id == node { entry.json.add("address", address) }
            return try Indexed(entry, changedMs: times[entry.id] ?? 0)
        }
        listings.entries.withLock { known in
            var all = known?.source == source ? known?.entries ?? [:] : [:]
            all[type] = made
            known = Known(source: source, entries: all)
        }
        return (made, listings.times.answerMs)
    }

    /// Finds what matches. Entries that sort alike are in the order of their ids.
    ///
    /// - Parameters:
    ///   - address: the FHIR base of this node, as who asks reaches it.
    ///   - readable: the types that chains and includes may reach.
    package func search(
        _ query: SearchQuery, address: String, readable: [String] = CareDirectory.types
    ) async throws -> Page {
        // The answer's time is that of the first look: what changes meanwhile comes after it.
        let (all, timeMs) = try await indexed(query.type, address)
        var search = DirectorySearch(
            readable: readable, load: { try await indexed($0, address).entries },
            loaded: [query.type: all])
        let found = try await search.matches(query.type, .all(query.criteria.map(\.clause)))
        let rest =
            found.map { (place: Hex.encode(query.sort.key(of: $0.values)) + $0.entry.id, one: $0) }
            .filter { $0.place > query.cursor ?? "" }
            .sorted { $0.place < $1.place }
        let shown = rest.prefix(query.isCountOnly ? 0 : query.count)
        let included = try await search.included(query.includes, with: shown.map(\.one))
        return Page(
            entries: shown.map(\.one.entry), included: included.map(\.entry),
            total: query.total == "none" && !query.isCountOnly ? nil : found.count,
            nextCursor: shown.count < rest.count ? shown.last?.place : nil, timeMs: timeMs)
    }
}
