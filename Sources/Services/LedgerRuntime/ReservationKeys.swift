import CivilTime
package import Crypto
package import LedgerCore
import Synchronization
package import struct LedgerCore.Digest

/// Derives reservation ids with an HMAC, so that the ledger shows neither names nor criteria.
///
/// The key rotates monthly. A write planned at that moment may know only the old key, so for a
/// while reservations are taken under both, and equal ones still collide.
package final class ReservationKeys: Sendable {
    private struct Keys {
        /// The keys under which reservations are taken, newest first.
        let taking: [SymmetricKey]
        /// Older keys, used only to look up idempotency keys.
        let earlier: [SymmetricKey]
    }

    private let keys: Mutex<Keys>
    private let losses = Mutex<(any LostReservations)?>(nil)

    /// How long an idempotency key is remembered: 400 days.
    package static let idempotencyMs = Duration.days(400).ms
    /// Longest `Idempotency-Key`.
    package static let idempotencyKeyBytesMax = 255
    /// How long the previous key is still used for reservations: longer than the window of any
    /// write planned without the new one.
    package static let overlapMs = Duration.hours(1).ms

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
        var message = Domain.claim.prefix + [UInt8(kind.rawValue)]
        for part in parts {
            withUnsafeBytes(of: UInt32(truncatingIfNeeded: part.count).bigEndian) { message += $0 }
            message += part
        }
        return message.withUnsafeBytes { HMACKey(key).code(for: $0) }
    }

    private func taken(_ kind: Attachment.Claim.Kind, _ parts: [UInt8]...) -> [Digest] {
        keys.withLock { $0.taking }.map { usable(ReservationKeys.id($0, kind, parts)) }
    }

    /// Has the reservations of lost writes passed over from now on.
    package func skip(_ lost: any LostReservations) { losses.withLock { $0 = lost } }

    /// An id is succeeded by its hash. Releasing it instead would let two resent writes both pass.
    private func usable(_ id: Digest) -> Digest {
        guard losses.withLock({ $0 })?.isLost(reservation: id) == true else { return id }
        return usable(.sha256(id.bytes))
    }

    /// The ids for a conditional create, from its type and canonical criteria. A write takes all of
    /// them. Records reserved under older keys are found through the index.
    package func condition(type: String, criteria: String) -> [Digest] {
        taken(.condition, Array(type.utf8), Array(criteria.utf8))
    }

    /// The ids for a client-assigned FHIR id, used like those of `condition`.
    package func name(type: String, id name: String) -> [Digest] {
        taken(.name, Array(type.utf8), Array(name.utf8))
    }

    /// The ids for an author's idempotency key; `entry` tells the entries of a batch apart.
    package func idempotency(author: Identifier, key: String, entry: Int) -> IdempotencyReservation
    {
        let entry = withUnsafeBytes(of: UInt32(truncatingIfNeeded: entry).bigEndian) {
            [UInt8]($0)
        }
        let keys = keys.withLock { $0 }
        func ids(_ keys: [SymmetricKey]) -> [Digest] {
            keys.map {
                usable(
                    ReservationKeys.id($0, .idempotency, [author.bytes, Array(key.utf8), entry]))
            }
        }
        return IdempotencyReservation(taken: ids(keys.taking), earlier: ids(keys.earlier))
    }
}

/// What makes a repeated request find the first one.
package struct IdempotencyReservation: Sendable {
    /// The ids that a transaction reserves, the newest key's first.
    package let taken: [Digest]
    /// The ids that may have been reserved under earlier keys.
    package let earlier: [Digest]
}

/// Knows which reservations were taken by writes whose content is gone.
package protocol LostReservations: Sendable {
    /// Whether the ledger holds this reservation for such a write.
    func isLost(reservation id: Digest) -> Bool
}
