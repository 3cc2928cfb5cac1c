import LedgerCore
import Synchronization

/// Deletion of replaced packs. MUST NOT run while a backup copies fragments, since the backup's
/// catalogue may refer to them.
///
/// Deletions are tracked per backend, so a failing one does not hold up the others.
extension Vault {
    /// Whether there may be something that `removeReplaced` can do now.
    package var hasReplaced: Bool { catalogue.hasReplaced.load(ordering: .acquiring) }

    /// Deletes the cached copies and fragments of replaced packs. Returns whether all backends
    /// succeeded; one that failed recently is skipped.
    ///
    /// - Parameter limit: the most packs per backend; `hasReplaced` tells whether more remain.
    package func removeReplaced(limit: Int = .max) async throws -> Bool {
        catalogue.hasReplaced.store(false, ordering: .releasing)
        var isMore = true
        var left = limit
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

    /// Deletes a pack from all its backends. Returns those that failed; `nil` if cancelled.
    private func removeReplaced(_ record: PackRecord) async throws -> Set<String>? {
        var late: Set<String> = []
        if try !catalogue.keeps(record.pack) {
            guard let names = await release(record, isHasty: true) else { return nil }
            late = names
        }
        try catalogue.locations.finish(record, waitingFor: late)
        return late
    }

    /// Retries a backend's pending deletions. Returns whether none is left; `nil` on failure.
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
