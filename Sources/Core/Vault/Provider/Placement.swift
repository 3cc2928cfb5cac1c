import LedgerCore

/// Which providers get the fragments of a pack: no more in one machine, service or country than may
/// be lost, where that can be had, and else as the pack's id draws lots.
///
/// Pure and stable: the same providers give the same choice, and one that comes or goes changes
/// little of it.
struct Placement {
    let providers: [any StorageBackend]
    /// How many fragments of a pack may be lost.
    let spare: Int

    /// Providers for so many fragments, in the order of the lots; fewer where there are not enough.
    ///
    /// - Parameter taken: those that have other fragments of the pack.
    func choose(
        _ count: Int, for pack: Identifier, beside taken: [any StorageBackend] = []
    ) -> [any StorageBackend] {
        let drawn = providers.filter { provider in !taken.contains { $0.name == provider.name } }
            .map { (lot: Digest.sha256(pack.bytes + Array($0.name.utf8)), provider: $0) }
            .sorted { $0.lot < $1.lot }.map(\.provider)
        guard drawn.count > count else { return drawn }
        let first = max(1, spare)
        for most in first...max(first, taken.count + count) {
            for hasCountries in [true, false] {
                let chosen = choose(count, drawn, taken, most: most, hasCountries)
                if chosen.count == count { return chosen }
            }
        }
        return Array(drawn.prefix(count))
    }

    /// The first of the drawn that leave at most so many fragments in one place.
    private func choose(
        _ count: Int, _ drawn: [any StorageBackend], _ taken: [any StorageBackend], most: Int,
        _ hasCountries: Bool
    ) -> [any StorageBackend] {
        var load: [String: Int] = [:]
        for place in taken.flatMap({ $0.surroundings(hasCountries) }) {
            load[place, default: 0] += 1
        }
        var chosen: [any StorageBackend] = []
        for provider in drawn where chosen.count < count {
            let places = provider.surroundings(hasCountries)
            guard places.allSatisfy({ load[$0, default: 0] < most }) else { continue }
            chosen.append(provider)
            for place in places { load[place, default: 0] += 1 }
        }
        return chosen
    }
}

extension StorageBackend {
    /// What may be lost with it at once: this machine or a service, and what one country's law
    /// reaches.
    fileprivate func surroundings(_ hasCountries: Bool) -> [String] {
        // What follows the scheme of an address.
        let host = place.split(separator: "/").dropFirst().first
        let service = isNear ? "this machine" : "service \(host ?? place[...])"
        guard hasCountries, let jurisdiction else { return [service] }
        return [service, "country \(jurisdiction)"]
    }
}
