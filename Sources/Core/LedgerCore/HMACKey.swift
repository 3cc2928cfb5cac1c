package import Crypto

/// A key of HMAC-SHA-256 (RFC 2104) with its two pads already hashed, and HKDF (RFC 5869) on it.
///
/// For paths that run for each record: swift-crypto's generic `HMAC` and `HKDF` give the same
/// results, but spend most of their time allocating.
package struct HMACKey: Sendable {
    private let inner: SHA256
    private let outer: SHA256

    /// HKDF's default salt.
    package static let unsalted = HMACKey(bytes: UnsafeRawBufferPointer(start: nil, count: 0))

    package init(_ key: Digest) { self = key.withUnsafeBytes { HMACKey(bytes: $0) } }
    package init(_ key: SymmetricKey) { self = key.withUnsafeBytes { HMACKey(bytes: $0) } }
    package init(salt: [UInt8]) { self = salt.withUnsafeBytes { HMACKey(bytes: $0) } }

    private init(bytes key: UnsafeRawBufferPointer) {
        var block = SIMD8<UInt64>.zero
        withUnsafeMutableBytes(of: &block) { block in
            guard key.count > block.count else { return block.copyMemory(from: key) }
            SHA256.hash(together: key).withUnsafeBytes { block.copyMemory(from: $0) }
        }
        func hasher(pad: UInt64) -> SHA256 {
            var hasher = SHA256()
            withUnsafeBytes(of: block ^ (pad * 0x0101_0101_0101_0101)) {
                hasher.update(bufferPointer: $0)
            }
            return hasher
        }
        inner = hasher(pad: 0x36)
        outer = hasher(pad: 0x5c)
    }

    /// A hasher for a message in pieces, which `finish` turns into its code.
    func begin() -> SHA256 { inner }

    func finish(_ message: SHA256) -> Digest {
        var outer = outer
        message.finalize().withUnsafeBytes { outer.update(bufferPointer: $0) }
        return Digest(outer.finalize())
    }

    /// The authentication code of a message.
    package func code(for message: UnsafeRawBufferPointer) -> Digest {
        var hasher = begin()
        hasher.update(bufferPointer: message)
        return finish(hasher)
    }

    /// HKDF-Extract, with this key as the salt.
    package func extract(_ secret: SymmetricKey) -> HMACKey {
        HMACKey(secret.withUnsafeBytes { code(for: $0) })
    }

    /// HKDF-Expand to 32 bytes.
    package func expand(info: [UInt8]) -> Digest {
        var hasher = begin()
        info.withUnsafeBytes { hasher.update(bufferPointer: $0) }
        withUnsafeBytes(of: UInt8(1)) { hasher.update(bufferPointer: $0) }
        return finish(hasher)
    }

    /// The same, as a key.
    package func key(info: [UInt8]) -> SymmetricKey {
        expand(info: info).withUnsafeBytes { SymmetricKey(data: $0) }
    }
}
