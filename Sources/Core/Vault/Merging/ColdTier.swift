import LedgerCore

/// Cheaper backends, for packs that nobody has used for a while.
package struct ColdTier: Sendable {
    /// Their names. New packs never go there.
    package let providers: Set<String>
    /// Days without a read or write after which a pack moves to this tier.
    package let afterDays: Int
    /// The erasure code of cold packs.
    package let erasureCode: ErasureCode
    /// Whether packs that are read move back to the hot tier.
    package let returns: Bool

    package init(
        providers: Set<String>, afterDays: Int, erasureCode: ErasureCode = .standard,
        returns: Bool = false
    ) {
        self.providers = providers
        self.afterDays = afterDays
        self.erasureCode = erasureCode
        self.returns = returns
    }

    /// Whether a pack that was last used on `usedDay` belongs there today.
    func wants(usedDay: Int, today: Int) -> Bool { usedDay + afterDays <= today }
}

extension FragmentStore {
    /// A view of this store that writes to the cold backends; `nil` if there are none.
    var cold: FragmentStore? {
        guard let tier else { return nil }
        var store = self
        store.code = tier.erasureCode
        store.margin = min(margin, tier.erasureCode.parityShards)
        store.isCold = true
        return store
    }

    /// The tier in which a pack lies.
    func tier(of record: PackRecord) -> FragmentStore {
        let isThere = record.fragments.first.map { tier?.providers.contains($0.provider) == true }
        return isThere == true ? cold ?? self : self
    }

    /// Whether a backend belongs to the tier that this store writes to.
    func isInTier(_ provider: any StorageBackend) -> Bool {
        isCold == (tier?.providers.contains(provider.name) ?? false)
    }

    /// Throws `refused` where the cold backends do not suffice.
    func checkCold() throws(VaultError) {
        guard let tier, let cold else { return }
        guard tier.afterDays >= 1 else {
            throw .refused("coldAfterDays must be at least 1")
        }
        guard cold.eligible.count >= cold.code.count else {
            throw .refused(
                "\(cold.code.count) fragments of a cold pack need as many cold backends, "
                    + "\(cold.eligible.count) are configured")
        }
    }
}
