import LedgerCore
import Synchronization

/// Removing packs whose place others have taken. MUST NOT go on while a backup copies fragments,
/// since the catalogue that it has may name them.
///
/// Each provider is emptied as it answers: what one does not let go of waits for that one alone.
extension Vault {
    /// Whether there may be something that `removeReplaced` can do now.
    package var hasReplaced: Bool { catalogue.hasReplaced.load(ordering: .acquiring) }

    /// Removes copies and fragments of such packs. Returns whether every provider that was asked
    /// has let go; one that failed a moment ago is not asked.
    ///
    /// - Parameter limit: so many packs at most, of each provider; `hasReplaced` says whether there
    ///   are more.
    package func removeReplaced(limit: Int = .max) async throws -> Bool {
        catalogue.hasReplaced.store(false, ordering: .releasing)
        var (isMore, left) = (true, limit)
        defer { if isMore { catalogue.hasReplaced.store(true, ordering: .releasing) } }
        var late: Set<String> = []
        while left > 0 {
            let records = try catalogue.replaced(at: "", limit: min(left, Limits.packsAtOnce))
            if records.isEmpty { break }
            for record in records {
                guard let names = try await removeReplaced(record) else { return false }
                late.formUnion(names)
            }
            left -= records.count
        }
        var isAll = left > 0
        for provider in fragments.providers.map(\.name) where !late.contains(provider) {
            if let isEmpty = try await removeReplaced(at: provider, limit: limit) {
                isAll = isAll && isEmpty
            } else {
                late.insert(provider)
            }
        }
        isMore = !isAll
        return late.isEmpty
    }

    /// Asks all providers of a pack. Returns those that have not let go; `nil` where the task was
    /// cancelled before.
    private func removeReplaced(_ record: PackRecord) async throws -> Set<String>? {
        var late: Set<String> = []
        if try !catalogue.keeps(record.pack) {
            guard let names = await release(record, isHasty: true) else { return nil }
            late = names
        }
        try catalogue.locations.finish(record, waitingFor: late)
        return late
    }

    /// Asks a provider again that did not let go. Returns whether nothing is left; `nil` where it
    /// fails.
    private func removeReplaced(at provider: String, limit: Int) async throws -> Bool? {
        var left = limit
        while true {
            let records = try catalogue.replaced(
                at: provider, limit: max(1, min(left, Limits.packsAtOnce)))
            if records.isEmpty { return true }
            if left <= 0 { return false }
            for record in records {
                guard !Task.isCancelled, !fragments.standings.isAvoided(provider),
                    await fragments.remove(record, at: provider).isEmpty
                else { return nil }
                try catalogue.locations.finish(record.pack, at: provider)
            }
            left -= records.count
        }
    }
}
