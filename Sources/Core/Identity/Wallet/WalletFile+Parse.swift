import LedgerCore

extension WalletFile {
    init(wallet: Wallet, path: String, secrets: Secrets) {
        network = wallet.network
        person = wallet.person
        member = wallet.member
        label = wallet.label
        server = wallet.server
        publicKeys = wallet.keys.map(\.publicKey)
        self.path = path
        self.secrets = secrets
    }

    /// Reads the text of a wallet. Whatever is not exactly what ``rendered`` would write is
    /// `damaged`.
    init(bytes: [UInt8], path: String) throws(KeyFileError) {
        let format = WalletFile.format
        var lines = try format.parse(bytes, path: path)[...]
        func take(_ name: String) -> String? {
            guard let line = lines.first, line.name == name else { return nil }
            lines.removeFirst()
            return line.value
        }
        guard let network = take("network").flatMap({ Digest(hex: $0) }),
            let person = take("person").flatMap({ Identifier(hex: $0) })
        else { throw format.damaged(path) }
        // A malformed optional line is dropped here, and caught by the comparison below.
        let member = take("member").flatMap { Identifier(hex: $0) }
        let server = take("server")
        guard let label = take("label"), Wallet.fault(label: label, server: server) == nil else {
            throw format.damaged(path)
        }
        var keys = [WalletPublicKey]()
        while let value = take("key") {
            guard keys.count < Wallet.keysMax, let key = WalletPublicKey(line: value) else {
                throw format.damaged(path)
            }
            keys.append(key)
        }
        guard !keys.isEmpty,
            let secrets = WalletFile.secrets(Array(lines), keyCount: keys.count)
        else { throw format.damaged(path) }
        self.network = network
        self.person = person
        self.member = member
        self.label = label
        self.server = server
        publicKeys = keys
        self.path = path
        self.secrets = secrets
        guard rendered == bytes else { throw format.damaged(path) }
    }

    private static func secrets(_ lines: [KeyText.Line], keyCount: Int) -> Secrets? {
        let size = keyCount * KeyScheme.privateKeySize
        if lines.count == 1, lines[0].name == "secret" {
            guard let bytes = Base64.decodeURL(lines[0].value), bytes.count == size else {
                return nil
            }
            return .plain(bytes)
        }
        if lines.count == 1, lines[0].name == "bound" {
            guard let bytes = Base64.decodeURL(lines[0].value),
                bytes.count == size + PassphraseBox.overheadSize
            else { return nil }
            return .bound(bytes)
        }
        guard lines.count == 2, lines[0].name == "scrypt", lines[1].name == "sealed" else {
            return nil
        }
        guard let (cost, salt) = PassphraseBox.costAndSalt(lines[0].value),
            let sealed = Base64.decodeURL(lines[1].value),
            sealed.count == size + PassphraseBox.overheadSize
        else { return nil }
        return .locked(PassphraseBox(cost: cost, salt: salt, sealed: sealed))
    }
}

extension WalletPublicKey {
    /// The key as key files have it: scheme and base64url.
    var line: String { "\(scheme.name) \(Base64.encodeURL(bytes))" }

    /// Parses `line`; `nil` if it is malformed.
    init?(line: String) {
        let parts = line.split(separator: " ", omittingEmptySubsequences: false)
        guard parts.count == 2, let scheme = KeyScheme(name: parts[0]),
            let bytes = Base64.decodeURL(String(parts[1]))
        else { return nil }
        self.init(scheme: scheme, bytes: bytes)
    }
}
