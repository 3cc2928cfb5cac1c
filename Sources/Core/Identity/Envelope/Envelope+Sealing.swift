import Crypto
import LedgerCore
import struct LedgerCore.Digest

extension Envelope {
    /// Seals content to people, in constant memory. Whoever seals to themselves, too, can read it
    /// again.
    ///
    /// - Parameters:
    ///   - contentBytes: the content's size.
    ///   - cards: 1 to ``recipientsMax``.
    ///   - read: gives the next bytes of the content, so many, or fewer at the end.
    ///   - write: takes the envelope, piece by piece.
    /// - Throws: ``EnvelopeFault``: `beyondLimits`, `contentChanged`; and what `read` and `write`
    ///   throw.
    package static func seal(
        contentBytes: Int, to cards: [SealingCard], read: (_ count: Int) throws -> [UInt8],
        write: ([UInt8]) throws -> Void
    ) throws {
        let (head, keys) = try begin(contentBytes: contentBytes, to: cards)
        try write(head.bytes)
        for number in 0..<head.chunkCount {
            let chunk = try read(head.size(ofChunk: number))
            guard chunk.count == head.size(ofChunk: number) else {
                throw EnvelopeFault.contentChanged
            }
            try write(try keys.seal(chunk, number))
        }
        guard try read(1).isEmpty else { throw EnvelopeFault.contentChanged }
    }

    /// Draws a content key and seals it to people.
    static func begin(
        contentBytes: Int, to cards: [SealingCard]
    ) throws -> (head: EnvelopeHead, keys: EnvelopeKeys) {
        guard (1...recipientsMax).contains(cards.count), contentBytes <= contentBytesMax else {
            throw EnvelopeFault.beyondLimits
        }
        let contentKey = SymmetricKey(size: .bits256)
        let plain = contentKey.withUnsafeBytes { [UInt8]($0) }
        let recipients = try cards.map { card in
            EnvelopeHead.Recipient(
                suite: card.key.suite,
                sealed: try card.key.seal(plain, info: info(card.network, card.person)))
        }
        let head = EnvelopeHead(contentBytes: contentBytes, recipients: recipients) {
            EnvelopeKeys.code(over: $0, contentKey)
        }
        return (head, EnvelopeKeys(contentKey, head))
    }

    /// Opens an envelope, in constant memory.
    ///
    /// What was written counts once this returns: the end may turn out to be altered.
    ///
    /// - Parameters:
    ///   - read: gives the next bytes of the envelope, so many, or fewer at the end.
    ///   - write: takes the content, piece by piece.
    /// - Throws: ``EnvelopeFault``, and what `read` and `write` throw.
    package static func open(
        with wallet: Wallet, read: (_ count: Int) throws -> [UInt8],
        write: ([UInt8]) throws -> Void
    ) throws {
        let head = try EnvelopeHead(read: read)
        let keys = try EnvelopeKeys(opening: head, with: wallet)
        for number in 0..<head.chunkCount {
            let size = head.size(ofChunk: number) + tagBytes
            let sealed = try read(size)
            guard sealed.count == size else { throw EnvelopeFault.truncated }
            guard let chunk = keys.open(sealed, number) else {
                throw keys.fault(of: sealed, at: number, count: head.chunkCount)
            }
            try write(chunk)
        }
        guard try read(1).isEmpty else { throw EnvelopeFault.overlong }
    }

    /// The HPKE info, which binds a content key to one person even if another's card has their key.
    static func info(_ network: Digest, _ person: Identifier) -> [UInt8] {
        Domain.envelope.prefix + network.bytes + person.bytes
    }
}

/// What seals and opens the chunks of one envelope.
struct EnvelopeKeys {
    private let content: SymmetricKey

    /// How many positions on each side to try for a chunk that fails to decrypt: about 0.1 s.
    private static let nearby = 4_096

    init(_ contentKey: SymmetricKey, _ head: EnvelopeHead) {
        content = EnvelopeKeys.derive(contentKey, "content", salt: head.code)
    }

    /// - Throws: ``EnvelopeFault``: `notARecipient`, `headAltered`.
    fileprivate init(opening head: EnvelopeHead, with wallet: Wallet) throws {
        guard let contentKey = try EnvelopeKeys.contentKey(of: head, wallet) else {
            throw EnvelopeFault.notARecipient
        }
        guard
            HMAC<SHA256>.isValidAuthenticationCode(
                head.code, authenticating: head.covered,
                using: EnvelopeKeys.derive(contentKey, "head"))
        else { throw EnvelopeFault.headAltered }
        self.init(contentKey, head)
    }

    /// The content key, where one of the wallet's keys opens it.
    private static func contentKey(
        of head: EnvelopeHead, _ wallet: Wallet
    ) throws -> SymmetricKey? {
        let info = Envelope.info(wallet.network, wallet.person)
        for suite in SealingSuite.allCases {
            let sealed = head.recipients.filter { $0.suite == suite }.map(\.sealed)
            guard !sealed.isEmpty else { continue }
            for key in try wallet.keys.compactMap({ try PersonSealingKey($0, suite) }) {
                for sealed in sealed {
                    if let opened = key.open(sealed, info: info) {
                        return SymmetricKey(data: opened)
                    }
                }
            }
        }
        return nil
    }

    /// The HMAC that ends a head.
    static func code(over bytes: [UInt8], _ contentKey: SymmetricKey) -> [UInt8] {
        [UInt8](
            HMAC<SHA256>.authenticationCode(for: bytes, using: derive(contentKey, "head")))
    }

    private static func derive(
        _ contentKey: SymmetricKey, _ word: String, salt: [UInt8] = []
    ) -> SymmetricKey {
        HKDF<SHA256>.deriveKey(
            inputKeyMaterial: contentKey, salt: salt, info: Domain.envelope.prefix + word.utf8,
            outputByteCount: 32)
    }

    func seal(_ chunk: [UInt8], _ number: Int) throws -> [UInt8] {
        let box = try AES.GCM.seal(chunk, using: content, nonce: EnvelopeKeys.nonce(number))
        return [UInt8](box.ciphertext) + [UInt8](box.tag)
    }

    /// Decrypts a chunk; `nil` if the key, number or data is wrong.
    func open(_ sealed: [UInt8], _ number: Int) -> [UInt8]? {
        guard let nonce = try? EnvelopeKeys.nonce(number),
            let box = try? AES.GCM.SealedBox(
                nonce: nonce, ciphertext: sealed.dropLast(Envelope.tagBytes),
                tag: sealed.suffix(Envelope.tagBytes)),
            let opened = try? AES.GCM.open(box, using: content)
        else { return nil }
        return [UInt8](opened)
    }

    /// Tells a chunk that belongs to another place from one that was altered.
    fileprivate func fault(of sealed: [UInt8], at number: Int, count: Int) -> EnvelopeFault {
        let places =
            max(0, number - EnvelopeKeys.nearby)..<min(count, number + EnvelopeKeys.nearby)
        return places.contains { open(sealed, $0) != nil } ? .chunkMoved : .chunkAltered
    }

    private static func nonce(_ number: Int) throws -> AES.GCM.Nonce {
        let number = withUnsafeBytes(of: UInt64(number).bigEndian) { [UInt8]($0) }
        return try AES.GCM.Nonce(data: [0, 0, 0, 0] + number)
    }
}
