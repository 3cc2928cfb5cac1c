package import Crypto
package import LedgerCore
import Synchronization
package import struct LedgerCore.Digest

/// Ids of claims: keyed, so that the ledger shows neither names nor criteria (DESIGN section 2).
///
/// The key changes every month. Who plans a write around that moment may know the old key alone: so
/// for a while claims are taken under both, and two who mean the same still meet at one of them.
package final class ReservationKeys: Sendable {
    private struct Keys {
        /// Under which claims are taken, the newest first.
        let taking: [SymmetricKey]
        /// Under which idempotency keys were remembered before.
        let earlier: [SymmetricKey]
    }

    private let keys: Mutex<Keys>

    /// How long an idempotency key is remembered: 400 days.
    package static let idempotencyMs: UInt64 = 400 * 86_400_000
    /// Longest `Idempotency-Key`.
    package static let idempotencyKeyBytesMax = 255
    /// How long claims are taken under the key before, too: longer than the window of anything that
    /// was planned without the new one.
    package static let overlapMs: UInt64 = 3_600_000

    package init(key: SymmetricKey) { keys = Mutex(Keys(taking: [key], earlier: [])) }

    /// Goes over to other keys.
    ///
    /// - Parameter earlier: those before `key`, the newest first, each with the time in ms since
    ///   1970 at which it ended.
    package func move(
        to key: SymmetricKey, earlier: [(key: SymmetricKey, endedMs: UInt64)], nowMs: UInt64
    ) {
        let overlapping = earlier.prefix { nowMs < $0.endedMs + ReservationKeys.overlapMs }
        let moved = Keys(
            taking: [key] + overlapping.map(\.key),
            earlier: earlier.dropFirst(overlapping.count).map(\.key))
        keys.withLock { $0 = moved }
    }

    private static func id(
        _ key: SymmetricKey, _ kind: Attachment.Claim.Kind, _ parts: [[UInt8]]
    ) -> Digest {
        var hmac = HMAC<SHA256>(key: key)
        hmac.update(data: Domain.claim.prefix + [UInt8(kind.rawValue)])
        for part in parts {
            withUnsafeBytes(of: UInt32(truncatingIfNeeded: part.count).bigEndian) {
                hmac.update(data: $0)
            }
            hmac.update(data: part)
        }
        return Digest(hmac.finalize().map { $0 }) ?? .zero
    }

    private func taken(_ kind: Attachment.Claim.Kind, _ parts: [UInt8]...) -> [Digest] {
        keys.withLock { $0.taking }.map { ReservationKeys.id($0, kind, parts) }
    }

    /// Of a conditional create: type and canonical criteria. A write takes all of them. What was
    /// claimed long before, the index knows.
    package func condition(type: String, criteria: String) -> [Digest] {
        taken(.condition, Array(type.utf8), Array(criteria.utf8))
    }

    /// Of a client-assigned id; the same holds.
    package func name(type: String, id name: String) -> [Digest] {
        taken(.name, Array(type.utf8), Array(name.utf8))
    }

    /// Of an author's idempotency key; `entry` tells the entries of a batch apart.
    package func idempotency(author: Identifier, key: String, entry: Int) -> IdempotencyReservation
    {
        let entry = withUnsafeBytes(of: UInt32(truncatingIfNeeded: entry).bigEndian) {
            [UInt8]($0)
        }
        let keys = keys.withLock { $0 }
        func ids(_ keys: [SymmetricKey]) -> [Digest] {
            keys.map {
                ReservationKeys.id($0, .idempotency, [author.bytes, Array(key.utf8), entry])
            }
        }
        return IdempotencyReservation(taken: ids(keys.taking), earlier: ids(keys.earlier))
    }
}

/// What makes a repeated request find the first one.
package struct IdempotencyReservation: Sendable {
    /// What a transaction claims, the newest key's first.
    package let taken: [Digest]
    /// What one may have claimed under earlier keys.
    package let earlier: [Digest]
}
