package import Crypto
package import LedgerCore

extension NodeKeys {
    /// Keys that a node replaces while it runs: docs/operations/node-keys.md.
    package enum Kind: String, Sendable, CaseIterable {
        case stamp, transport, sealing, checkpoint, authority, token, claim, storage

        /// Whether others know the node, or its member, by this key: it is in force once the ledger
        /// names it.
        package var isOnLedger: Bool {
            switch self {
            case .stamp, .transport, .sealing, .checkpoint, .authority: true
            case .token, .claim, .storage: false
            }
        }
    }

    /// A generated key that is not in use yet.
    package struct NextKey: Sendable {
        package let kind: Kind
        /// 32 bytes.
        let secret: SymmetricKey
        /// The DER certificate of an authority key; otherwise empty.
        package let certificate: [UInt8]
    }

    /// A key that was replaced.
    package struct EarlierKey: Sendable {
        package let kind: Kind
        /// 32 bytes.
        package let secret: SymmetricKey
        /// When the next one took its place, in ms since 1970.
        package let endedMs: UInt64
    }

    /// The most replaced keys. Each takes about 80 bytes of a file limited to 64 KiB.
    static let earlierMax = 256

    /// The replaced keys of a kind, the newest first.
    package func earlier(_ kind: Kind) -> [EarlierKey] { earlier.filter { $0.kind == kind } }

    /// The storage root keys before `storageRoot`, the newest first.
    package var earlierStorageRoots: [SymmetricKey] { earlier(.storage).map(\.secret) }

    /// The token keys before `token`, the newest first.
    package var earlierTokenKeys: [P256.Signing.PrivateKey] {
        earlier(.token).compactMap { key in
            key.secret.withUnsafeBytes { try? P256.Signing.PrivateKey(rawRepresentation: $0) }
        }
    }

    /// The pending key of this kind that waits for the ledger, if any.
    package func next(_ kind: Kind) -> NextKey? { next.first { $0.kind == kind } }

    /// The current, pending or replaced key with this public key.
    package func signingKey(_ kind: Kind, _ key: PublicKey) -> SigningKey? {
        signingKeys(kind).first { (try? $0.publicKey()) == key }
    }

    /// All keys of a kind that signs, the newest first.
    package func signingKeys(_ kind: Kind) -> [SigningKey] {
        secrets(kind).compactMap { secret in
            secret.withUnsafeBytes { bytes -> SigningKey? in
                switch kind {
                case .stamp, .checkpoint:
                    (try? Curve25519.Signing.PrivateKey(rawRepresentation: bytes))
                        .map { SigningKey.ed25519($0) }
                case .transport, .authority, .token:
                    (try? P256.Signing.PrivateKey(rawRepresentation: bytes))
                        .map { SigningKey.p256($0) }
                case .sealing, .claim, .storage: nil
                }
            }
        }
    }

    /// The node's decryption keys, newest first. Old ones remain because peers learn of a new key
    /// only from the ledger, and may deliver late.
    package var sealingKeys: [XWingMLKEM768X25519.PrivateKey] {
        secrets(.sealing).compactMap { secret in
            try? XWingMLKEM768X25519.PrivateKey(
                seedRepresentation: secret.withUnsafeBytes { [UInt8]($0) }, publicKey: nil)
        }
    }

    /// Reinstates a replaced signing key; returns `false` if it is no longer kept.
    package mutating func takeBack(stamp key: PublicKey, nowMs: UInt64) throws -> Bool {
        for before in earlier(.stamp) {
            let bytes = before.secret.withUnsafeBytes { [UInt8]($0) }
            let own = try Curve25519.Signing.PrivateKey(rawRepresentation: bytes)
            guard try SigningKey.ed25519(own).publicKey() == key else { continue }
            try takeUp(
                NextKey(kind: .stamp, secret: before.secret, certificate: []), nowMs: nowMs)
            return true
        }
        return false
    }

    private func secrets(_ kind: Kind) -> [SymmetricKey] {
        next.filter { $0.kind == kind }.map(\.secret) + [secret(kind)]
            + earlier(kind).map(\.secret)
    }

    private func secret(_ kind: Kind) -> SymmetricKey {
        switch kind {
        case .stamp: SymmetricKey(data: stamp.rawRepresentation)
        case .transport: SymmetricKey(data: transport.rawRepresentation)
        case .sealing: SymmetricKey(data: sealing.seedRepresentation)
        case .checkpoint: SymmetricKey(data: checkpoint.rawRepresentation)
        case .authority: SymmetricKey(data: authority.rawRepresentation)
        case .token: SymmetricKey(data: token.rawRepresentation)
        case .claim: claim
        case .storage: storageRoot
        }
    }

    /// Rotates a key and keeps the old one; returns `false` if `earlierMax` is reached.
    package mutating func renew(_ kind: Kind, nowMs: UInt64) throws -> Bool {
        guard let drawn = try fresh(kind) else { return false }
        try takeUp(NextKey(kind: kind, secret: drawn, certificate: []), nowMs: nowMs)
        return true
    }

    /// Generates a pending key for the ledger to register; the current one stays in use. Returns
    /// `false` if `earlierMax` is reached.
    ///
    /// - Parameter certify: creates the certificate for an authority key.
    package mutating func draw(
        _ kind: Kind, certify: (P256.Signing.PrivateKey) throws -> [UInt8]
    ) throws -> Bool {
        guard let secret = try fresh(kind) else { return false }
        let certificate =
            kind == .authority
            ? try certify(
                secret.withUnsafeBytes { try P256.Signing.PrivateKey(rawRepresentation: $0) }) : []
        next.removeAll { $0.kind == kind }
        next.append(NextKey(kind: kind, secret: secret, certificate: certificate))
        return true
    }

    /// Makes `key` current and keeps the previous one.
    package mutating func takeUp(_ key: NextKey, nowMs: UInt64) throws {
        let before = secret(key.kind)
        let bytes = key.secret.withUnsafeBytes { [UInt8]($0) }
        switch key.kind {
        case .stamp: stamp = try .init(rawRepresentation: bytes)
        case .transport: transport = try .init(rawRepresentation: bytes)
        case .sealing: sealing = try .init(seedRepresentation: bytes, publicKey: nil)
        case .checkpoint: checkpoint = try .init(rawRepresentation: bytes)
        case .authority:
            authority = try .init(rawRepresentation: bytes)
            certificate = key.certificate
        case .token: token = try .init(rawRepresentation: bytes)
        case .claim: claim = key.secret
        case .storage: storageRoot = key.secret
        }
        next.removeAll { $0.kind == key.kind }
        earlier.insert(EarlierKey(kind: key.kind, secret: before, endedMs: nowMs), at: 0)
    }

    private func fresh(_ kind: Kind) throws -> SymmetricKey? {
        guard earlier.count + next.count < NodeKeys.earlierMax else { return nil }
        return switch kind {
        case .stamp, .checkpoint:
            SymmetricKey(data: Curve25519.Signing.PrivateKey().rawRepresentation)
        case .transport, .authority, .token:
            SymmetricKey(data: P256.Signing.PrivateKey().rawRepresentation)
        case .sealing:
            SymmetricKey(data: try XWingMLKEM768X25519.PrivateKey.generate().seedRepresentation)
        case .claim, .storage: SymmetricKey(size: .bits256)
        }
    }

    /// Destroys replaced keys of a kind that ended before a time. Returns whether there were any.
    package mutating func forget(_ kind: Kind, endedBeforeMs ms: UInt64) -> Bool {
        let count = earlier.count
        earlier.removeAll { $0.kind == kind && $0.endedMs < ms }
        return earlier.count < count
    }
}

extension NodeKeys.NextKey {
    /// The public form that the ledger registers.
    ///
    /// - Throws: `CryptoKitError` if the secret is invalid for its kind; `MalformedBytes`.
    package var known: WireKnownKey {
        get throws {
            let bytes = secret.withUnsafeBytes { [UInt8]($0) }
            var key = WireKnownKey()
            switch kind {
            case .stamp:
                let own = try Curve25519.Signing.PrivateKey(rawRepresentation: bytes)
                key.stamp = try SigningKey.ed25519(own).publicKey().wire
            case .transport:
                let own = try P256.Signing.PrivateKey(rawRepresentation: bytes)
                key.transport = try SigningKey.p256(own).publicKey().wire
            case .sealing:
                let own = try XWingMLKEM768X25519.PrivateKey(
                    seedRepresentation: bytes, publicKey: nil)
                key.sealing = own.publicKey.rawRepresentation
            case .checkpoint:
                let own = try Curve25519.Signing.PrivateKey(rawRepresentation: bytes)
                key.checkpoint = own.publicKey.rawRepresentation
            case .authority: key.authority = certificate.field
            // The ledger knows nothing of these.
            case .token, .claim, .storage: break
            }
            return key
        }
    }
}

extension WireKnownKey {
    /// The key's kind; `nil` if the message is empty.
    package var kind: NodeKeys.Kind? {
        switch key {
        case .stamp: .stamp
        case .transport: .transport
        case .sealing: .sealing
        case .checkpoint: .checkpoint
        case .authority: .authority
        case nil: nil
        }
    }
}
