package import Crypto
import FoundationEssentials
import LedgerCore
import Synchronization

/// Keys derived from a member's storage root key (RFC 5869): for packs' tables of contents, for
/// wrapping ring keys, and for HMACs of names. Keys of earlier roots are kept for decryption.
package final class StorageKeys: Sendable {
    private struct Root: Sendable {
        let packs: SymmetricKey
        let wrapping: SymmetricKey
        let names: HMACKey

        init(_ root: SymmetricKey) {
            packs = StorageKeys.derive(root, salt: [], info: Domain.packKey.prefix)
            wrapping = StorageKeys.derive(root, salt: [], info: Domain.keyring.prefix)
            names = HMACKey(
                StorageKeys.derive(root, salt: Array("names".utf8), info: Domain.keyring.prefix))
        }
    }

    /// Newest first; only the newest encrypts.
    private let roots: Mutex<[Root]>

    /// - Parameter earlier: roots before it, the newest first.
    package init(root: SymmetricKey, earlier: [SymmetricKey] = []) {
        roots = Mutex(([root] + earlier).map(Root.init))
    }

    /// Seals under another root from now on.
    func move(to root: SymmetricKey) {
        let root = Root(root)
        roots.withLock { roots in
            if roots.first?.wrapping != root.wrapping { roots.insert(root, at: 0) }
        }
    }

    private func all<Value>(_ body: (Root) -> Value) -> [Value] { roots.withLock { $0 }.map(body) }

    /// The keystore's wrapping keys, newest first.
    var wrappings: [SymmetricKey] { all(\.wrapping) }
    var wrapping: SymmetricKey { wrappings[0] }

    /// The keys that wrap keyrings: each wrapping key combined with a group key of the keystore's
    /// generation. `nil` selects the plain wrapping keys, as used before generations.
    func wrappings(under key: [UInt8]?) -> [SymmetricKey] {
        guard let key else { return wrappings }
        return all { Self.derive($0.wrapping, salt: key, info: Domain.keyring.prefix) }
    }

    /// The newest of them.
    func wrapping(under key: [UInt8]?) -> SymmetricKey { wrappings(under: key)[0] }

    /// The HMACs under which the keystore stores a name, for the newest root first.
    func places(ofName name: String) -> [[UInt8]] {
        all { root in Array(name.utf8).withUnsafeBytes { root.names.code(for: $0) }.bytes }
    }

    /// The keys that one pack's table of contents may be under, the newest first. Each is used
    /// once: pack ids are random and never reused.
    func packKeys(_ id: Identifier) -> [SymmetricKey] {
        all { Self.derive($0.packs, salt: id.bytes, info: Domain.packKey.prefix) }
    }

    /// HKDF-SHA-256 to 32 bytes.
    static func derive(_ key: SymmetricKey, salt: [UInt8], info: [UInt8]) -> SymmetricKey {
        HMACKey(salt: salt).extract(key).key(info: info)
    }
}

/// Derives the same keys as `StorageKeys.derive` without salt, running HKDF-Extract only once.
package struct KeyRoot: Sendable {
    private let extracted: HMACKey

    init(_ key: SymmetricKey) { extracted = HMACKey.unsalted.extract(key) }

    /// The key for `info`.
    package func expand(info: [UInt8]) -> SymmetricKey { extracted.key(info: info) }
}

/// The two secrets of one version. Both live only in its slot and die with it.
package struct VersionKeys: Sendable {
    /// Fresh for every version; every segment derives its own key from it.
    package let dataKey: SymmetricKey
    /// Opens the commitment; drawn by the author.
    package let secret: Digest

    /// Draws a fresh data key.
    package init(secret: Digest) {
        dataKey = SymmetricKey(data: Entropy.bytes(Digest.size))
        self.secret = secret
    }

    init(dataKey: SymmetricKey, secret: Digest) {
        self.dataKey = dataKey
        self.secret = secret
    }
}
