import Crypto
import FoundationEssentials
import Identity
import LedgerCore
import LedgerRuntime
import PrescriptionsContract
import RecordStore

/// A fill carries its own recovery data, so that one durable write decides a dispense.
///
/// The key is the dispensing member's, differs for each fill, and is destroyed some 400 days later.
extension WireFillMemo {
    /// More than the longest pack code needs. All memos have one size.
    private static let paddedBytes = 192

    private static func keys(of fill: Identifier, _ records: Records) -> [SymmetricKey] {
        let derived = records.reservationKeys.idempotency(
            author: records.committer.member, key: "prescription-fill/\(fill)", entry: 0)
        return (derived.taken + derived.earlier).map { SymmetricKey(data: $0.bytes) }
    }

    /// `nil` once the key is gone.
    init?(decrypting memo: Data, of fill: Identifier, _ records: Records) {
        guard let box = try? AES.GCM.SealedBox(combined: memo),
            let plain = Self.keys(of: fill, records).lazy
                .compactMap({ try? AES.GCM.open(box, using: $0) }).first,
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
        guard let key = Self.keys(of: fill, records).first,
            let memo = try AES.GCM.seal(
                [UInt8(clamping: bytes.count)] + bytes + padding, using: key
            )
            .combined
        else { throw CryptoKitError.incorrectKeySize }
        return memo
    }

    mutating func name(_ caller: Caller) {
        (pharmacist, tier) = (caller.person.bytes.field, UInt32(caller.tier.rawValue))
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
