import CairnKit
import FoundationEssentials
import PrescriptionsContract
import SupplyChainContract

/// Encrypts what a pharmacy keeps on a ledger about one fill or pack.
struct FillCipher {
    private let keys: [SymmetricKey]

    init(_ id: Identifier, _ records: Records) {
        let derived = records.reservationKeys.idempotency(
            author: records.committer.member, key: "prescription-fill/\(id)", entry: 0)
        keys = (derived.taken + derived.earlier).map { SymmetricKey(data: $0.bytes) }
    }

    func encrypt(_ plain: [UInt8]) throws -> Data {
        guard let key = keys.first, let box = try AES.GCM.seal(plain, using: key).combined else {
            throw CryptoKitError.incorrectKeySize
        }
        return box
    }

    /// `nil` once the key is gone.
    func decrypt(_ box: Data) -> Data? {
        keys.lazy.compactMap { try? AES.GCM.open(.init(combined: box), using: $0) }.first
    }
}

/// A fill carries its own recovery data, so that one durable write decides a dispense.
///
/// The key is the dispensing member's, differs for each fill, and is destroyed some 400 days later.
extension WireFillMemo {
    /// More than the longest pack code needs. All memos have one size.
    private static let paddedBytes = 192

    /// The token of the pack that was handed over.
    var pack: Identifier? { gtin.isEmpty ? nil : PackToken.pack(gtin, serial) }

    /// `nil` once the key is gone.
    init?(decrypting memo: Data, of fill: Identifier, _ records: Records) {
        guard let plain = FillCipher(fill, records).decrypt(memo),
            let count = plain.first,
            let opened = try? Wire.decode(
                Self.self, from: Array(plain.dropFirst().prefix(Int(count))), what: "memo",
                limitBytes: Self.paddedBytes)
        else { return nil }
        self = opened
    }

    func encrypted(for fill: Identifier, _ records: Records) throws -> Data {
        let bytes = Wire.encode(self)
        let padding = [UInt8](repeating: 0, count: max(0, Self.paddedBytes - 1 - bytes.count))
        return try FillCipher(fill, records)
            .encrypt([UInt8(clamping: bytes.count)] + bytes + padding)
    }

    mutating func name(_ caller: Caller) {
        pharmacist = caller.person.bytes.field
        tier = UInt32(caller.tier.rawValue)
    }

    /// The pharmacist, for whom the node finishes what they asked for.
    func caller(at member: Identifier) -> Caller? {
        Identifier(pharmacist).map {
            Caller(
                person: $0, member: member, roles: [.pharmacist],
                tier: Tier(rawValue: UInt8(clamping: tier)) ?? .bearer, key: nil, evidence: .zero)
        }
    }
}
