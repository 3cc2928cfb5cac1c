package import Crypto

/// The first bytes of everything that is hashed or signed, so that no two kinds can be confused.
///
/// A domain is hashed as its text followed by one zero byte.
package struct Domain: Sendable {
    /// The text and its zero byte.
    package let prefix: [UInt8]

    private init(_ name: String) { prefix = Array("cairn/v1/\(name)".utf8) + [0] }

    package static let genesis = Domain("genesis")
    package static let genesisBody = Domain("genesis-body")
    package static let intent = Domain("intent")
    package static let transaction = Domain("transaction")
    package static let batch = Domain("batch")
    package static let header = Domain("header")
    package static let refusal = Domain("refusal")
    package static let stamp = Domain("stamp")
    package static let stampBatch = Domain("stamp-batch")
    package static let stampLink = Domain("stamp-link")
    package static let submission = Domain("submission")
    package static let outboxLink = Domain("outbox-link")
    package static let outboxRecord = Domain("outbox-record")
    package static let receipt = Domain("receipt")
    package static let erasureReceipt = Domain("erasure-receipt")
    package static let erasureAnswer = Domain("erasure-answer")
    package static let escrow = Domain("escrow")
    package static let escrowReceipt = Domain("escrow-receipt")
    package static let knock = Domain("knock")
    package static let publicKey = Domain("public-key")
    package static let stateKey = Domain("state-key")
    package static let stateLeaf = Domain("state-leaf")
    package static let stateNode = Domain("state-node")
    package static let stateWrites = Domain("state-writes")
    package static let commitment = Domain("commitment")
    package static let commitmentElements = Domain("commitment-elements")
    package static let element = Domain("element")
    package static let elementSalt = Domain("element-salt")
    package static let claim = Domain("claim")
    package static let logIn = Domain("log-in")
    package static let ownKey = Domain("own-key")
    package static let requestStamp = Domain("request-stamp")
    package static let packKey = Domain("pack-key")
    package static let segmentKey = Domain("segment-key")
    package static let sidecarKey = Domain("sidecar-key")
    package static let uploadKey = Domain("upload-key")
    package static let slotKey = Domain("slot-key")
    package static let keyring = Domain("keyring")
    package static let sealedKeyring = Domain("sealed-keyring")
    package static let sealingKey = Domain("sealing-key")
    package static let shareTerms = Domain("share-terms")
    package static let personSealingKey = Domain("person-sealing-key")
    package static let card = Domain("card")
    package static let envelope = Domain("envelope")
    package static let accessReceipt = Domain("access-receipt")
    package static let accessReader = Domain("access-reader")
    package static let accessChain = Domain("access-chain")
    package static let accessKey = Domain("access-key")
    package static let toldRead = Domain("told-read")
    package static let emergency = Domain("emergency")
    package static let emergencySet = Domain("emergency-set")
    package static let emergencyName = Domain("emergency-name")
    package static let memberListing = Domain("member-listing")
    package static let fragment = Domain("fragment")
    package static let catalogue = Domain("catalogue")
    package static let snapshot = Domain("snapshot")
    package static let indexKey = Domain("index-key")
    package static let indexCursor = Domain("index-cursor")
    package static let signerKey = Domain("signer-key")
    package static let tokenIndex = Domain("token-index")

    /// SHA-256 over the domain and the parts, one after the other. Where more than one part varies
    /// in length, the caller puts lengths between them.
    package func digest(_ parts: [UInt8]...) -> Digest {
        var hasher = SHA256()
        hasher.update(data: prefix)
        for part in parts { hasher.update(data: part) }
        return Digest(hasher.finalize())
    }

    /// The digest of one part.
    package func digest(_ part: [UInt8]) -> Digest {
        let size = prefix.count + part.count
        guard size <= Domain.togetherBytesMax else {
            var hasher = SHA256()
            hasher.update(data: prefix)
            hasher.update(data: part)
            return Digest(hasher.finalize())
        }
        return withUnsafeTemporaryAllocation(byteCount: size, alignment: 8) {
            $0.copyBytes(from: prefix)
            UnsafeMutableRawBufferPointer(rebasing: $0[prefix.count...]).copyBytes(from: part)
            return Digest(SHA256.hash(together: UnsafeRawBufferPointer($0)))
        }
    }

    /// Longer parts are hashed in place, because copying them costs more than it saves.
    private static let togetherBytesMax = 1024

    /// The digest of a digest and what follows it.
    package func digest(_ first: Digest, _ rest: [UInt8]) -> Digest {
        rest.withUnsafeBytes { digest(first, rest: $0) }
    }

    /// The digest of two digests, one after the other.
    package func digest(_ first: Digest, _ second: Digest) -> Digest {
        second.withUnsafeBytes { digest(first, rest: $0) }
    }

    /// Concatenates the parts on the stack first, which is cheaper than a hasher update for each.
    func digest(_ first: Digest, rest: UnsafeRawBufferPointer) -> Digest {
        let size = prefix.count + Digest.size + rest.count
        return withUnsafeTemporaryAllocation(byteCount: size, alignment: 8) {
            var place = $0
            place.copyBytes(from: prefix)
            place = UnsafeMutableRawBufferPointer(rebasing: place[prefix.count...])
            first.withUnsafeBytes { place.copyMemory(from: $0) }
            place = UnsafeMutableRawBufferPointer(rebasing: place[Digest.size...])
            place.copyMemory(from: rest)
            return Digest(SHA256.hash(together: UnsafeRawBufferPointer($0)))
        }
    }
}

extension SHA256 {
    /// Hashes one contiguous buffer.
    static func hash(together bytes: UnsafeRawBufferPointer) -> SHA256.Digest {
        var hasher = SHA256()
        hasher.update(bufferPointer: bytes)
        return hasher.finalize()
    }
}

extension Digest {
    /// The digest that swift-crypto computed.
    package init(_ digest: SHA256.Digest) {
        self = digest.withUnsafeBytes { Digest(copying: $0) }
    }

    /// Plain SHA-256, for formats that others define (RFC 6962, C2SP, Content-Digest).
    package static func sha256(_ bytes: [UInt8]) -> Digest {
        Digest(bytes.withUnsafeBytes(SHA256.hash(together:)))
    }
}
