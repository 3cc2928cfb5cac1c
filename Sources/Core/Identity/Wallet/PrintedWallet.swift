import LedgerCore

/// A wallet's keys for a sheet of paper: sealed under a PIN, and short enough to be typed.
///
/// The digits are the hexadecimal ones of these bytes:
///
/// | bytes | what |
/// | --- | --- |
/// | 1 | version of this form: 1 |
/// | 1 | scrypt's cost N as its base-2 logarithm; r = 8, p = 1 |
/// | 16 | scrypt's salt |
/// | 12 + n + 16 | nonce, ciphertext and tag of AES-256-GCM, bound to all before |
/// | 4 | the first bytes of SHA-256 of all before: a mistyped digit is no wrong PIN |
///
/// Sealed are the network (32 bytes), the person (16), and of each key the scheme (1) and the
/// secret (32). Whoever has the paper learns neither whose it is nor where it counts.
package struct PrintedWallet: Sendable {
    private let box: PassphraseBox
    private let path: String

    private static let version: UInt8 = 1
    private static let checkBytes = 4
    private static let headBytes = 2 + PassphraseBox.saltSize

    /// Generates a 12-digit PIN in groups. Guessing is offline: a GPU finds shorter PINs in days,
    /// and people choose birthdays.
    package static func newPIN() -> String {
        // The extra first digit preserves leading zeros and is then dropped.
        let digits = String(Int.random(in: 1_000_000_000_000..<2_000_000_000_000)).dropFirst()
        return "\(digits.prefix(4)) \(digits.dropFirst(4).prefix(4)) \(digits.suffix(4))"
    }

    /// Seals the keys of a wallet.
    ///
    /// - Throws: ``KeyFileError`` where the memory for scrypt is missing.
    package init(
        _ wallet: Wallet, pin: String, cost: PassphraseCost = .standard
    ) throws(KeyFileError) {
        let keys = wallet.keys.flatMap { [$0.scheme.rawValue] + $0.secret }
        let secret = wallet.network.bytes + wallet.person.bytes + keys
        let box = try? PassphraseBox.seal(
            secret, passphrase: Self.plain(pin), cost: cost, context: PrintedWallet.head)
        guard let box else {
            throw KeyFileError(
                .io, path: "-", "the keys could not be encrypted",
                hint: "free some memory (128 MiB)")
        }
        self.box = box
        path = "-"
    }

    /// Parses the typed digits, ignoring whitespace and case.
    ///
    /// - Parameter path: used in error messages.
    /// - Throws: ``KeyFileError``: `damaged`, `newerVersion`.
    package init(digits: String, path: String) throws(KeyFileError) {
        guard let bytes = Hex.decode(Self.plain(digits).lowercased()),
            bytes.count > Self.headBytes + PassphraseBox.overheadSize + Self.checkBytes,
            Array(bytes.suffix(Self.checkBytes)) == Self.check(bytes.dropLast(Self.checkBytes))
        else { throw Self.damaged(path) }
        guard bytes[0] <= Self.version else {
            throw KeyFileError(
                .newerVersion, path: path, "was printed by a newer version", hint: "upgrade cairn")
        }
        let cost = PassphraseCost(costLog2: Int(bytes[1]), blockSize: 8, parallelism: 1)
        guard bytes[0] == Self.version, let cost else { throw Self.damaged(path) }
        box = PassphraseBox(
            cost: cost, salt: Array(bytes[2..<Self.headBytes]),
            sealed: Array(bytes[Self.headBytes...].dropLast(Self.checkBytes)))
        self.path = path
    }

    /// What is printed, in capitals: these take the least room in a QR code.
    package var digits: String {
        let bytes = Self.head(box.cost, box.salt) + box.sealed
        return Hex.encode(bytes + Self.check(bytes)).uppercased()
    }

    /// Decrypts the wallet. The caller supplies the label and server, which are not printed.
    ///
    /// - Throws: ``KeyFileError``: `wrongPIN`, `invalidValue`.
    package func open(
        pin: String, label: String, server: String?
    ) throws(KeyFileError) -> Wallet {
        let context = Self.head(box.cost, box.salt)
        guard let secret = try? box.open(passphrase: Self.plain(pin), context: context) else {
            throw KeyFileError(
                .wrongPIN, path: path, "cannot be decrypted with this PIN",
                hint: "try again; if the PIN is lost, register another key")
        }
        guard let network = Digest(secret.prefix(32)),
            let person = Identifier(secret.dropFirst(32).prefix(16))
        else { throw Self.damaged(path) }
        var keys = [WalletKey]()
        var rest = secret.dropFirst(48)
        while let first = rest.popFirst() {
            guard let scheme = KeyScheme(rawValue: first),
                let key = WalletKey(scheme: scheme, secret: rest.prefix(KeyScheme.privateKeySize))
            else { throw Self.damaged(path) }
            keys.append(key)
            rest = rest.dropFirst(KeyScheme.privateKeySize)
        }
        return try Wallet(
            network: network, person: person, member: nil, label: label, server: server,
            keys: keys)
    }

    private static func plain(_ typed: String) -> String { typed.filter { !$0.isWhitespace } }

    private static func head(_ cost: PassphraseCost, _ salt: [UInt8]) -> [UInt8] {
        [version, UInt8(cost.costLog2)] + salt
    }

    private static func check(_ bytes: some Sequence<UInt8>) -> [UInt8] {
        Array(Digest.sha256(Array(bytes)).bytes.prefix(checkBytes))
    }

    private static func damaged(_ path: String) -> KeyFileError {
        KeyFileError(
            .damaged, path: path, "is not a printed wallet, or contains a wrong digit",
            hint: "compare them with the paper")
    }
}
