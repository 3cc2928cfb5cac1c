import Crypto

/// The keys that a member's nodes have in common.
extension NodeKeys {
    private static let ofOneNode: [Kind] = [.stamp, .transport, .sealing]
    private static let rotatedByPrimary: [Kind] = [.token, .claim]

    /// Keys for another node of the same member: the member's, with new ones of the node's own.
    package func forAnotherNode() throws -> NodeKeys {
        let fresh = try NodeKeys.generate()
        var keys = self
        keys.stamp = fresh.stamp
        keys.transport = fresh.transport
        keys.sealing = fresh.sealing
        keys.next = []
        keys.earlier.removeAll { NodeKeys.ofOneNode.contains($0.kind) }
        return keys
    }

    /// Changes whenever the token key or the reservation key does, and reveals neither.
    package var rotatedFingerprint: [UInt8] {
        [UInt8](
            HMAC<SHA256>.authenticationCode(for: token.publicKey.rawRepresentation, using: claim))
    }

    /// The token and reservation keys, as a key file whose other keys are random.
    package func exportRotated() throws -> [UInt8] {
        var carrier = try NodeKeys.generate()
        carrier.takeRotated(from: self)
        return carrier.rendered
    }

    /// Replaces the token and reservation keys with those that `exportRotated` gave.
    package mutating func importRotated(_ bytes: [UInt8]) throws {
        takeRotated(from: try NodeKeys(bytes: bytes, path: "the primary's keys"))
    }

    private mutating func takeRotated(from other: NodeKeys) {
        token = other.token
        claim = other.claim
        earlier.removeAll { NodeKeys.rotatedByPrimary.contains($0.kind) }
        earlier += other.earlier.filter { NodeKeys.rotatedByPrimary.contains($0.kind) }
    }
}

extension NodeKeysFile {
    /// Writes a new file, under the passphrase or token of another one if that has any.
    package func create(_ keys: NodeKeys, protectedLike other: Opened) throws {
        let sealed = try other.root.map {
            try SealedKeys(keys, root: $0.key, $0.guarding, handedTo: nil).rendered
        }
        try SecretFile.write(sealed ?? keys.rendered, to: path, overwrite: false)
    }
}
