import LedgerCore
import Synchronization

extension Vault {
    /// Surplus copies in one page of a backend's listing: fragments that are intact on the backend
    /// that the catalogue names, left here by a crash or a manual copy. Uncatalogued fragments are
    /// left to the sweep, except those of packs being deleted if the backend is draining.
    func surplus(
        at provider: any StorageBackend, after cursor: String?
    ) async throws -> (leftovers: [ScrubOutcome.Leftover], names: Int, next: String?) {
        let (page, found) = try await fragments.look(at: provider, after: cursor)
        let isDrained = fragments.draining.contains(provider.name)
        var leftovers: [ScrubOutcome.Leftover] = []
        for (name, header) in found {
            // Fragments are written before their pack enters the catalogue.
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

    /// Whether a pack is being deleted, because it was replaced, collected or erased.
    private func isLeaving(_ pack: Identifier, _ provider: String) throws -> Bool {
        if try catalogue.locations.isReplaced(pack, at: provider) || keystore.dooms(pack) {
            return true
        }
        return try keystore.works().contains { $0.packs.contains { $0.pack == pack } }
    }
}

extension FragmentStore {
    /// Whether a backend can be listed and has no fragments.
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

    /// Lists a page of a backend with the fragments' headers. Throws `away` on a timeout.
    func look(
        at provider: any StorageBackend, after cursor: String?
    ) async throws -> (page: ProviderPage, found: [(name: String, header: FragmentHeader)]) {
        try await patiently(provider, "", seconds: Limits.pageSeconds) {
            let page = try await provider.list(after: cursor)
            return (page, try await provider.headers(page.names))
        }
    }
}
