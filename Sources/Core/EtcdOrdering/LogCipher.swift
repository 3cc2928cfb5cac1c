import Crypto
import Etcd
import FoundationEssentials

/// Encrypts a private channel's batches and submissions for etcd, with AES-256-GCM.
///
/// Each etcd key has its own AES key, so a value cannot be moved, and random nonces do not wear out
/// the secret.
struct LogCipher: Sendable {
    let secret: [UInt8]

    /// Values are padded to a multiple of this (ISO/IEC 7816-4), so small commands look alike.
    private static let blockBytes = 1_024
    private static let paddingMark: UInt8 = 0x80

    func seal(_ value: [UInt8], as name: String) throws -> [UInt8] {
        let zeros = Self.blockBytes - 1 - value.count % Self.blockBytes
        let padded = value + [Self.paddingMark] + [UInt8](repeating: 0, count: zeros)
        let box = try AES.GCM.seal(padded, using: key(name))
        return Array(box.nonce) + Array(box.ciphertext) + Array(box.tag)
    }

    /// A value that no member wrote there becomes a zero byte, which is no batch or submission.
    func open(_ entry: EtcdEntry) -> EtcdEntry {
        do {
            let box = try AES.GCM.SealedBox(combined: entry.value)
            let padded = Array(try AES.GCM.open(box, using: key(entry.key)))
            return entry.with(Array(padded.prefix(padded.lastIndex(of: Self.paddingMark) ?? 0)))
        } catch {
            return entry.with([0])
        }
    }

    private func key(_ name: String) -> SymmetricKey {
        HKDF<SHA256>.expand(pseudoRandomKey: secret, info: Array(name.utf8), outputByteCount: 32)
    }
}
