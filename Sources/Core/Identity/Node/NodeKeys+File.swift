import Crypto
import LedgerCore

extension NodeKeys {
    static let format = KeyText(kind: "CAIRN NODE KEYS", noun: "file of node keys", version: 1)
    /// Version 2, which adds lines for replaced and pending keys.
    static let formatWithEarlier = KeyText(kind: format.kind, noun: format.noun, version: 2)

    /// Writes the keys: mode 0600, whole or not at all, synced before it returns.
    ///
    /// The file is open to whoever may read it, so that a node starts without a person.
    /// ``NodeKeysFile`` puts it under a passphrase or a token.
    ///
    /// - Parameter overwrite: replace an existing file (rotation). Without it, `exists`.
    /// - Throws: ``KeyFileError``: `exists`, `io`.
    package func write(to path: String, overwrite: Bool = false) throws(KeyFileError) {
        try SecretFile.write(rendered, to: path, overwrite: overwrite)
    }

    /// Reads the keys back from a file that is under neither passphrase nor token.
    ///
    /// - Throws: ``KeyFileError``: `notFound`, `notPrivate`, `tooLarge`, `io`, `wrongKind`,
    ///   `newerVersion`, `passphraseNeeded` or `damaged`; each names the file.
    package static func read(_ path: String) throws(KeyFileError) -> NodeKeys {
        let bytes = try SecretFile.read(path)
        guard !SealedKeys.format.isVersion(of: bytes) else {
            throw KeyFileError(
                .passphraseNeeded, path: path, "is protected by a passphrase or a token",
                hint: "specify the file that contains the passphrase or PIN")
        }
        return try NodeKeys(bytes: bytes, path: path)
    }

    /// The file's text: `name algorithm secret`, the secrets as 32 bytes in base64url.
    package var rendered: [UInt8] {
        let secrets: [(String, String, [UInt8])] = [
            ("stamp", "ed25519", [UInt8](stamp.rawRepresentation)),
            ("checkpoint", "ed25519", [UInt8](checkpoint.rawRepresentation)),
            ("transport", "p256", [UInt8](transport.rawRepresentation)),
            ("token", "p256", [UInt8](token.rawRepresentation)),
            ("sealing", "x-wing", [UInt8](sealing.seedRepresentation)),
            ("storage", "bytes", storageRoot.withUnsafeBytes { [UInt8]($0) }),
            ("claim", "bytes", claim.withUnsafeBytes { [UInt8]($0) }),
            ("authority", "p256", [UInt8](authority.rawRepresentation)),
        ]
        var lines = secrets.map {
            KeyText.Line(name: $0.0, value: "\($0.1) \(Base64.encodeURL($0.2))")
        }
        if let certificate {
            lines.append(.init(name: "certificate", value: Base64.encodeURL(certificate)))
        }
        lines += next.map { key in
            let parts = [key.secret.withUnsafeBytes { [UInt8]($0) }, key.certificate]
            let text = parts.map { Base64.encodeURL($0) }.joined(separator: " ")
            return .init(name: "next", value: "\(key.kind.rawValue) \(text)")
        }
        lines += earlier.map { key in
            let secret = Base64.encodeURL(key.secret.withUnsafeBytes { [UInt8]($0) })
            return .init(name: "earlier", value: "\(key.kind.rawValue) \(key.endedMs) \(secret)")
        }
        let isPlain = earlier.isEmpty && next.isEmpty && certificate == nil
        let format = isPlain ? NodeKeys.format : NodeKeys.formatWithEarlier
        return format.render(lines)
    }

    /// Reads the text. Whatever is not exactly what ``rendered`` would write is `damaged`.
    init(bytes: [UInt8], path: String) throws(KeyFileError) {
        let isPlain = NodeKeys.format.isVersion(of: bytes)
        let format = isPlain ? NodeKeys.format : NodeKeys.formatWithEarlier
        var lines = try format.parse(bytes, path: path)[...]
        func take(_ name: String, _ algorithm: String) throws(KeyFileError) -> [UInt8] {
            guard let line = lines.popFirst(), line.name == name,
                line.value.hasPrefix("\(algorithm) "),
                let secret = Base64.decodeURL(String(line.value.dropFirst(algorithm.count + 1))),
                secret.count == 32
            else { throw NodeKeys.format.damaged(path) }
            return secret
        }
        let secrets = (
            stamp: try take("stamp", "ed25519"), checkpoint: try take("checkpoint", "ed25519"),
            transport: try take("transport", "p256"), token: try take("token", "p256"),
            sealing: try take("sealing", "x-wing"), storage: try take("storage", "bytes"),
            claim: try take("claim", "bytes"), authority: try take("authority", "p256")
        )
        do {
            stamp = try .init(rawRepresentation: secrets.stamp)
            checkpoint = try .init(rawRepresentation: secrets.checkpoint)
            transport = try .init(rawRepresentation: secrets.transport)
            token = try .init(rawRepresentation: secrets.token)
            sealing = try .init(seedRepresentation: secrets.sealing, publicKey: nil)
            storageRoot = SymmetricKey(data: secrets.storage)
            claim = SymmetricKey(data: secrets.claim)
            authority = try .init(rawRepresentation: secrets.authority)
        } catch { throw NodeKeys.format.damaged(path) }
        // A malformed line is dropped here, and caught by the comparison below.
        certificate =
            lines.first { $0.name == "certificate" }.flatMap { Base64.decodeURL($0.value) }
        next = lines.compactMap(NextKey.init)
        earlier = lines.compactMap(EarlierKey.init)
        guard rendered == bytes else { throw NodeKeys.format.damaged(path) }
    }
}

extension NodeKeys.NextKey {
    fileprivate init?(_ line: KeyText.Line) {
        let parts = line.value.split(separator: " ", omittingEmptySubsequences: false)
        guard line.name == "next", parts.count == 3,
            let kind = NodeKeys.Kind(rawValue: String(parts[0])),
            let secret = Base64.decodeURL(String(parts[1])), secret.count == 32,
            let certificate = Base64.decodeURL(String(parts[2]))
        else { return nil }
        self.init(kind: kind, secret: SymmetricKey(data: secret), certificate: certificate)
    }
}

extension NodeKeys.EarlierKey {
    fileprivate init?(_ line: KeyText.Line) {
        let parts = line.value.split(separator: " ", omittingEmptySubsequences: false)
        guard line.name == "earlier", parts.count == 3,
            let kind = NodeKeys.Kind(rawValue: String(parts[0])), let endedMs = UInt64(parts[1]),
            let secret = Base64.decodeURL(String(parts[2])), secret.count == 32
        else { return nil }
        self.init(kind: kind, secret: SymmetricKey(data: secret), endedMs: endedMs)
    }
}
