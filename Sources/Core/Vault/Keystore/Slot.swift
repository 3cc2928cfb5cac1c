import Crypto
import FoundationEssentials
package import LedgerCore
import SwiftProtobuf

/// A version's keys as the keystore keeps them: data key ‖ commitment secret under AES-256-GCM.
///
/// The key is HKDF-SHA-256(ring key, info = `Domain.slotKey` ‖ locator), so that two slots never
/// share one (the extracted half is in the keyring, as its root); the nonce is random; locator,
/// handle and epoch are bound.
package struct Slot: Sendable {
    package let handle: Identifier
    package let epoch: UInt32
    let sealed: [UInt8]

    package init(_ keys: VersionKeys, locator: Identifier, keyring: Keyring) throws {
        handle = keyring.compartment.handle
        epoch = keyring.compartment.epoch
        guard let root = keyring.slotRoots[epoch] else {
            throw VaultError.damaged(place: "key scope \(handle)", reason: "no key for its epoch")
        }
        sealed = try SealedValue.seal(
            keys.dataKey.bytes + keys.secret.bytes, under: Self.key(root, locator),
            binding: Self.bound(locator, handle, epoch))
    }

    private static let sealedBytes = 12 + 2 * Digest.size + Limits.tagBytes

    /// Throws `damaged`, naming the locator, where the slot is not what was sealed for it.
    package func open(_ locator: Identifier, root: KeyRoot) throws(VaultError) -> VersionKeys {
        guard sealed.count >= Slot.sealedBytes else {
            throw .damaged(place: "key slot of locator \(locator)", reason: "truncated")
        }
        guard
            let keys = SealedValue.open(
                sealed, under: Self.key(root, locator),
                binding: Self.bound(locator, handle, epoch)),
            keys.count == 2 * Digest.size, let secret = Digest(keys[Digest.size...])
        else {
            throw .damaged(
                place: "key slot of locator \(locator)",
                reason: "altered, or belongs to another version")
        }
        return VersionKeys(dataKey: SymmetricKey(data: keys[..<Digest.size]), secret: secret)
    }

    package var encoded: [UInt8] {
        get throws {
            var wire = WireSlot()
            wire.handle = .init(handle.bytes)
            wire.epoch = epoch
            wire.sealed = .init(sealed)
            return try wire.serializedBytes()
        }
    }

    package init?(_ bytes: [UInt8]) {
        guard let wire = try? WireSlot(serializedBytes: bytes), wire.unknownFields.data.isEmpty,
            let handle = Identifier(wire.handle)
        else { return nil }
        self.handle = handle
        epoch = wire.epoch
        sealed = [UInt8](wire.sealed)
    }

    private static func key(_ root: KeyRoot, _ locator: Identifier) -> SymmetricKey {
        root.expand(info: Domain.slotKey.prefix + locator.bytes)
    }

    private static func bound(_ locator: Identifier, _ handle: Identifier, _ epoch: UInt32)
        -> [UInt8]
    {
        var bytes = locator.bytes + handle.bytes
        bytes.append(bigEndian: epoch)
        return bytes
    }
}
