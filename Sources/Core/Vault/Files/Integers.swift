import Crypto
package import LedgerCore

extension Array where Element == UInt8 {
    /// Appends an integer, most significant byte first.
    package mutating func append<Value: FixedWidthInteger>(bigEndian value: Value) {
        Swift.withUnsafeBytes(of: value.bigEndian) { append(contentsOf: $0) }
    }
}

extension FixedWidthInteger {
    /// Reads an integer, most significant byte first, from as many bytes as it has.
    package init(bigEndian bytes: some Sequence<UInt8>) {
        self = bytes.reduce(into: Self.zero) { $0 = $0 << 8 | Self(truncatingIfNeeded: $1) }
    }
}

extension Domain {
    /// SHA-256 over the domain and `slice`, without copying it.
    func digest(slice: ArraySlice<UInt8>) -> Digest {
        var hasher = SHA256()
        hasher.update(data: prefix)
        slice.withUnsafeBytes { hasher.update(bufferPointer: $0) }
        return Digest(hasher.finalize())
    }
}

extension Identifier {
    /// 16 bytes from the system's generator.
    package static func random() -> Identifier {
        guard let id = Identifier(Entropy.bytes(size)) else { preconditionFailure("wrong size") }
        return id
    }
}

extension LedgerCore.Digest {
    /// 32 bytes from the system's generator, for a secret.
    package static func random() -> Self {
        guard let secret = Self(Entropy.bytes(size)) else { preconditionFailure("wrong size") }
        return secret
    }
}

extension SymmetricKey {
    /// Its bytes, for sealing under another key.
    package var bytes: [UInt8] { withUnsafeBytes { [UInt8]($0) } }
}

/// The ledger's digest; swift-crypto has a protocol of the same name.
package typealias Digest = LedgerCore.Digest
