import Vault

/// The cold storage settings in `DIR/providers.json`.
struct ColdSettings: Decodable {
    private let afterDays: Int?
    private let dataShards: Int?
    private let parityShards: Int?
    private let returns: Bool?

    enum Key: String, CodingKey, CaseIterable {
        case coldAfterDays, coldDataShards, coldParityShards, coldReturns
    }

    init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: Key.self)
        afterDays = try values.decodeIfPresent(Int.self, forKey: .coldAfterDays)
        dataShards = try values.decodeIfPresent(Int.self, forKey: .coldDataShards)
        parityShards = try values.decodeIfPresent(Int.self, forKey: .coldParityShards)
        returns = try values.decodeIfPresent(Bool.self, forKey: .coldReturns)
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
        guard let afterDays else {
            guard cold.isEmpty else {
                throw VaultError.refused(
                    "coldAfterDays is required when a storage backend has the tier cold")
            }
            return nil
        }
        return ColdTier(
            providers: cold, afterDays: afterDays,
            erasureCode: try ErasureCode(
                dataShards: dataShards ?? code.dataShards,
                parityShards: parityShards ?? code.parityShards),
            returns: returns ?? false)
    }
}
