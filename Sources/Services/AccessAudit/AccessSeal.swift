package import Crypto
import FoundationEssentials
import Identity
package import LedgerCore
package import NodeSupport
import Synchronization
package import struct LedgerCore.Digest

/// Encrypts the audit journal, each batch under its own key derived from the storage root key.
/// Format: salt (16 bytes), then the AES-256-GCM nonce, ciphertext and tag. The batch number and
/// network are authenticated.
package struct AccessSeal: Sendable {
    private let network: Digest
    private let roots: @Sendable () -> [SymmetricKey]

    private static let saltBytes = 16

    /// - Parameter roots: the storage root key in force, then those before it.
    package init(network: Digest, roots: @escaping @Sendable () -> [SymmetricKey]) {
        self.network = network
        self.roots = roots
    }

    /// Uses a node's storage root keys.
    package init(_ identity: NodeIdentity) {
        self.init(network: identity.genesis.digest) {
            let keys = identity.keys
            return [keys.storageRoot] + keys.earlierStorageRoots
        }
    }

    /// Encrypts a batch under a fresh salt, bound to its network and number.
    package func seal(_ batch: [UInt8], number: UInt64) throws -> [UInt8] {
        let salt = SymmetricKey(size: .bits128).withUnsafeBytes { [UInt8]($0) }
        let sealed = try roots().first.flatMap { root in
            try AES.GCM.seal(
                batch, using: AccessSeal.key(root, salt), authenticating: binding(number)
            ).combined
        }
        guard let sealed else { throw AccessSeal.unopened(number) }
        return salt + sealed
    }

    package func open(_ sealed: [UInt8], number: UInt64) throws -> [UInt8] {
        let salt = Array(sealed.prefix(AccessSeal.saltBytes))
        let box = try? AES.GCM.SealedBox(combined: sealed.dropFirst(AccessSeal.saltBytes))
        for root in roots() {
            guard let box else { break }
            let opened = try? AES.GCM.open(
                box, using: AccessSeal.key(root, salt), authenticating: binding(number))
            if let opened { return [UInt8](opened) }
        }
        throw AccessSeal.unopened(number)
    }

    private func binding(_ number: UInt64) -> [UInt8] {
        network.bytes + withUnsafeBytes(of: number.bigEndian) { [UInt8]($0) }
    }

    private static func key(_ root: SymmetricKey, _ salt: [UInt8]) -> SymmetricKey {
        HMACKey(salt: salt).extract(root).key(info: Domain.accessKey.prefix)
    }

    private static func unopened(_ number: UInt64) -> NodeError {
        NodeError(
            .damaged, "batch \(number) of the audit log cannot be decrypted",
            hint: "the audit log and the keys must match; restore both from the same backup")
    }
}

extension AccessSeal {
    /// The number to bind an encrypted file to; it never equals a batch number.
    package static func number(_ id: Identifier) -> UInt64 {
        id.bytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) } | 1 << 63
    }
}
