import LedgerCore
import Threads

/// Packs spread over the providers, one fragment each.
struct FragmentStore: Sendable {
    let providers: [any StorageBackend]
    var code: ErasureCode
    /// Fragments beyond k that must be durable before a put succeeds.
    var margin: Int
    let tier: ColdTier?
    /// Whether packs go to the cold providers.
    var isCold = false
    let standings: BackendHealthTracker
    /// After this, others are asked beside disks of this machine that have not answered.
    let nearPatienceMilliseconds: Int
    private let residency: Residency?
    /// Providers that fragments leave.
    let draining: Set<String>
    let pace: VaultConfiguration.ScrubPace
    /// Of the vault's own folder; `nil` while that is not there.
    private let disk: UInt64?

    /// Throws `refused` where the providers cannot take one fragment each, or share a name.
    ///
    /// - Parameter standings: of the store that this one takes the place of.
    init(
        _ configuration: VaultConfiguration, standings: BackendHealthTracker? = nil
    ) throws(VaultError) {
        providers = configuration.providers
        code = configuration.erasureCode
        margin = configuration.durableMargin
        residency = configuration.residency
        draining = configuration.draining
        pace = configuration.scrubPace
        disk = Posix.disk(configuration.directory)
        tier = configuration.cold
        nearPatienceMilliseconds = configuration.patience.nearMilliseconds
        self.standings = standings ?? BackendHealthTracker(providers)
        guard Set(providers.map(\.name)).count == providers.count else {
            throw .refused("two storage backends have the same name")
        }
        guard eligible.count >= code.count else {
            let outside = providers.filter { !(residency?.allows($0) ?? true) }.map {
                "\($0.name) (\($0.jurisdiction ?? "no jurisdiction"))"
            }.joined(separator: ", ")
            throw .refused(
                "\(code.count) fragments need as many backends, \(eligible.count) are configured"
                    + (outside.isEmpty ? "" : "; the residency policy excludes \(outside)")
                    + (draining.isEmpty
                        ? "" : "; drained: \(draining.sorted().joined(separator: ", "))"))
        }
        guard (0...code.parityShards).contains(margin) else {
            throw .refused("margin \(margin) is not between 0 and \(code.parityShards)")
        }
        try checkCold()
    }

    /// Whether a provider may take fragments: not outside of the residency policy, nor where they
    /// leave it.
    func isEligible(_ provider: any StorageBackend) -> Bool {
        !draining.contains(provider.name) && residency?.allows(provider) ?? true
    }

    /// Those that take new fragments.
    var eligible: [any StorageBackend] { providers.filter { isEligible($0) && isInTier($0) } }

    /// The provider of each fragment of a new pack.
    func places(of pack: Identifier) -> [any StorageBackend] {
        Placement(providers: eligible, spare: code.parityShards).choose(code.count, for: pack)
    }

    /// One fragment, checked by its digest.
    func read(_ record: PackRecord, _ index: Int) async throws -> ArraySlice<UInt8> {
        let fragment = record.fragments[index]
        let name = record.name(index)
        let place = "storage backend \(fragment.provider), fragment \(name)"
        guard let provider = provider(fragment) else {
            throw VaultError.damaged(place: place, reason: "this storage backend is not configured")
        }
        let bytes = try await asked(provider, name) { try await provider.get(name) }
        guard let bytes else {
            standings.note(.missing, of: provider.name, fragment: name)
            throw VaultError.damaged(place: place, reason: "missing")
        }
        if let fault = record.fault(in: bytes[...], index) {
            standings.note(.wrong, of: provider.name, fragment: name)
            throw VaultError.damaged(place: place, reason: fault)
        }
        return bytes[...]
    }

    /// Takes note of how a provider answers.
    func asked<Value>(
        _ provider: any StorageBackend, _ fragment: String, _ call: () async throws -> Value
    ) async throws -> Value {
        do {
            let value = try await call()
            standings.note(.good, of: provider.name, fragment: fragment)
            return value
        } catch {
            // Whoever cancels a call says why.
            if !Task.isCancelled {
                standings.note(.failed(error), of: provider.name, fragment: fragment)
            }
            throw error
        }
    }

    /// Removes a pack's fragments. Returns the names of providers that have not let go; leftovers
    /// are orphans. One that is not configured any more is not asked: `FormerProvider` tells of it.
    ///
    /// - Parameters:
    ///   - name: of the one provider that is asked; without it, all are.
    ///   - isHasty: does not wait for providers that failed a moment ago.
    @discardableResult
    func remove(
        _ record: PackRecord, at name: String? = nil, isHasty: Bool = false
    ) async -> Set<String> {
        guard await standings.slot.mayDelete() else { return Set(record.fragments.map(\.provider)) }
        if name == nil, await removeOwn(record) { return [] }
        let places = record.fragments.indices.compactMap { index in
            provider(record.fragments[index]).map { (provider: $0, name: record.name(index)) }
        }.filter { name == nil || $0.provider.name == name }
        let late = try? await withCancellationShield { await delete(places, isHasty: isHasty) }
        return late ?? Set(places.map(\.provider.name))
    }

    private func delete(
        _ places: [(provider: any StorageBackend, name: String)], isHasty: Bool
    ) async -> Set<String> {
        await withTaskGroup(of: String?.self) { group in
            for (provider, name) in places {
                group.addTask {
                    guard !isHasty || !standings.isAvoided(provider.name) else {
                        return provider.name
                    }
                    let isGone: Void? = try? await patiently(
                        provider, name, seconds: Limits.removalSeconds
                    ) { try await provider.delete(name) }
                    return isGone == nil ? provider.name : nil
                }
            }
            var late: Set<String> = []
            for await case let name? in group { late.insert(name) }
            return late
        }
    }

    /// The file of a fragment, where a disk of this machine holds it.
    func localFile(_ record: PackRecord, _ index: Int) -> String? {
        provider(record.fragments[index])?.localFile(record.name(index))
    }

    /// The same on the vault's own disk alone, where a look takes no time, or the node stands still
    /// anyhow. One that is mounted from elsewhere may hang for hours, and every read with it.
    func ownFile(_ record: PackRecord, _ index: Int) -> String? {
        provider(record.fragments[index]).map(isOwn) == true ? localFile(record, index) : nil
    }

    func isOwn(_ provider: any StorageBackend) -> Bool { disk.map(provider.isOn) ?? true }

    func provider(_ fragment: PackRecord.PlacedFragment) -> (any StorageBackend)? {
        providers.first { $0.name == fragment.provider }
    }
}
