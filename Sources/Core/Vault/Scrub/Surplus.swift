import LedgerCore
import Synchronization

extension Vault {
    /// Copies of fragments on a page of a provider's that the catalogue places elsewhere, where
    /// they are: a crash left them, or somebody who copied files. What no record names is a
    /// sweep's, but for packs that are on their way out: of these a drained provider has nothing
    /// any more.
    func surplus(
        at provider: any StorageBackend, after cursor: String?
    ) async throws -> (leftovers: [ScrubOutcome.Leftover], names: Int, next: String?) {
        let (page, found) = try await fragments.look(at: provider, after: cursor)
        let isDrained = fragments.draining.contains(provider.name)
        var leftovers: [ScrubOutcome.Leftover] = []
        for (name, header) in found {
            // Whole before the catalogue names it.
            guard spreading.withLock({ $0[header.pack] == nil }) else { continue }
            guard try catalogue.keeps(header.pack) else {
                if isDrained, try isLeaving(header.pack, provider.name) {
                    leftovers.append(.init(provider: provider, name: name))
                }
                continue
            }
            let record = try catalogue.record(of: header.pack)
            guard header.code == record.code, record.name(header.index) == name,
                record.fragments[header.index].provider != provider.name,
                case .good = await fragments.look(record, header.index)
            else { continue }
            leftovers.append(.init(provider: provider, name: name))
        }
        return (leftovers, page.names.count, page.next)
    }

    /// Whether a pack's fragments are being removed: others have taken its place, or nothing in it
    /// has keys any more.
    private func isLeaving(_ pack: Identifier, _ provider: String) throws -> Bool {
        if try catalogue.locations.isReplaced(pack, at: provider) || keystore.dooms(pack) {
            return true
        }
        return try keystore.works().contains { $0.packs.contains { $0.pack == pack } }
    }
}

extension FragmentStore {
    /// Whether a provider shows that it has nothing.
    func isEmpty(_ provider: any StorageBackend) async -> Bool {
        var cursor: String?
        repeat {
            let page = try? await patiently(provider, "", seconds: Limits.pageSeconds) {
                [cursor] in try await provider.list(after: cursor)
            }
            guard let page, page.names.isEmpty else { return false }
            cursor = page.next
        } while cursor != nil
        return true
    }

    /// A page of what a provider has, with the fragments' headers. One that hangs is away.
    func look(
        at provider: any StorageBackend, after cursor: String?
    ) async throws -> (page: ProviderPage, found: [(name: String, header: FragmentHeader)]) {
        try await patiently(provider, "", seconds: Limits.pageSeconds) {
            let page = try await provider.list(after: cursor)
            return (page, try await provider.headers(page.names))
        }
    }
}
