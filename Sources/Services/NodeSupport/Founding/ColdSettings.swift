import Vault

/// The cold storage settings in `DIR/providers.json`.
struct ColdSettings: Decodable {
    private let coldAfterDays: Int?
    private let coldDataShards: Int?
    private let coldParityShards: Int?
    private let coldReturns: Bool?

    enum CodingKeys: String, CodingKey, CaseIterable {
        case coldAfterDays, coldDataShards, coldParityShards, coldReturns
    }

    /// The configured cold tier; `nil` if there is none.
    ///
    /// - Parameters:
    ///   - tiers: each backend's tier, by name.
    ///   - code: the erasure code of hot packs.
    /// - Throws: `VaultError.refused` for settings that do not go together.
    func tier(_ tiers: [String: String], code: ErasureCode) throws -> ColdTier? {
        guard tiers.values.allSatisfy({ ["hot", "cold"].contains($0) }) else {
            throw VaultError.refused("tier must be hot or cold")
        }
        let cold = Set(tiers.filter { $0.value == "cold" }.keys)
        guard let afterDays = coldAfterDays else {
            guard cold.isEmpty else {
                throw VaultError.refused(
                    "coldAfterDays is required when a storage backend has the tier cold")
            }
            return nil
        }
        return ColdTier(
            providers: cold, afterDays: afterDays,
            erasureCode: try ErasureCode(
                dataShards: coldDataShards ?? code.dataShards,
                parityShards: coldParityShards ?? code.parityShards),
            returns: coldReturns ?? false)
    }
}
