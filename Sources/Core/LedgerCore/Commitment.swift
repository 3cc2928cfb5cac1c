import Crypto

/// A keyed commitment to content as its author sent it: without the secret a random-looking value,
/// with it as binding as SHA-256.
package struct Commitment: Hashable, Sendable {
    /// What the commitment covers. The raw values are the wire's.
    package enum Scheme: Int, Sendable {
        /// HMAC-SHA-256 over the bytes.
        case bytes = 1
        /// The bytes and an ``ElementTree``, so that elements can be disclosed singly.
        case elements
    }

    package let scheme: Scheme
    /// 32 bytes.
    package let value: Digest

    package init(scheme: Scheme = .bytes, value: Digest) {
        self.scheme = scheme
        self.value = value
    }

    /// Commits to the bytes of content held in memory.
    package init(content: [UInt8], secret: Digest) {
        var hasher = Hasher(secret: secret)
        content.withUnsafeBytes { hasher.update($0) }
        self = hasher.finish()
    }

    /// Computes a commitment over streamed content.
    package struct Hasher: ~Copyable {
        private let key: HMACKey
        private var message: SHA256

        package init(secret: Digest) {
            key = HMACKey(secret)
            message = key.begin()
            message.update(data: Domain.commitment.prefix)
        }

        package mutating func update(_ bytes: UnsafeRawBufferPointer) {
            message.update(bufferPointer: bytes)
        }

        package consuming func finish() -> Commitment { Commitment(value: key.finish(message)) }
    }
}

extension Commitment {
    /// Passes each element to `take` as a line, in order, and returns whether there are any. The
    /// caller supplies it because this target does not know FHIR.
    package typealias Elements = (_ take: ([UInt8]) -> Void) -> Bool

    /// Commits to content and to each of its elements; to its bytes alone where it has none.
    package init(content: [UInt8], secret: Digest, elements: Elements) {
        let whole = Commitment(content: content, secret: secret)
        var tree = ElementTree(secret: secret)
        guard elements({ tree.add($0) }) else {
            self = whole
            return
        }
        self.init(whole: whole.value, root: tree.root)
    }

    /// Combines the byte commitment `whole` with the element tree's `root`.
    package init(whole: Digest, root: Digest) {
        self.init(scheme: .elements, value: Domain.commitmentElements.digest(whole, root))
    }

    /// Whether this is the commitment to that content under that secret.
    package func opens(_ content: [UInt8], secret: Digest, elements: Elements) -> Bool {
        switch scheme {
        case .bytes: self == Commitment(content: content, secret: secret)
        case .elements: self == Commitment(content: content, secret: secret, elements: elements)
        }
    }
}
