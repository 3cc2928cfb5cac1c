import LedgerCore

/// Content that its author sealed to some people before it left their device. Nodes keep it as it
/// is; docs/reference/file-formats.md says what they learn.
///
/// ```
/// cairn-envelope-1\n
/// size of the content                  8 bytes, big-endian
/// number of recipients                 1 byte, 1 to 64
/// for each of them: suite              1 byte
///                   content key        encapsulated key, 32 bytes of ciphertext, tag
/// HMAC-SHA-256 over all of this        32 bytes
/// chunks of 64 KiB, the last shorter   ciphertext, tag
/// ```
///
/// The content key is drawn for each envelope and sealed to each recipient (``SealingSuite``) with
/// the info `Domain.envelope` ‖ network ‖ person. Nothing names them: who opens one tries all.
///
/// Two keys follow from it by HKDF-SHA-256, with the info `Domain.envelope` and a word: `head`, of
/// the HMAC, and `content`, salted with the HMAC, of AES-256-GCM over the chunks. A nonce is the
/// chunk's number in 12 bytes. So a head fits one key and one content alone: not even its author
/// can let two recipients read two things under one stamp. Empty content has one chunk.
package enum Envelope {
    /// The media type under which nodes know one.
    package static let mediaType = "application/vnd.cairn.sealed"

    /// Whether a media type says so, whatever its parameters and case (RFC 9110 section 8.3.1).
    package static func isMediaType(_ text: String) -> Bool {
        let type = text.prefix { $0 != ";" && $0 != " " }
        return type.lowercased() == mediaType
    }

    /// The magic prefix of every format version, before the version number.
    package static let mark = Array("cairn-envelope-".utf8)
    static let magic = mark + Array("1\n".utf8)

    /// The count is one byte, and each recipient costs a reader 0.1 ms per key.
    package static let recipientsMax = 64
    /// 16 times the largest content that a node accepts.
    package static let contentBytesMax = 1 << 40
    static let chunkBytes = 64 * 1024
    static let tagBytes = 16
    static let keyBytes = 32
}

/// Everything before the chunks.
package struct EnvelopeHead: Hashable, Sendable {
    /// Of the content, in the clear.
    package let contentBytes: Int
    let recipients: [Recipient]
    /// HMAC over what stands before it.
    let code: [UInt8]

    /// The content key, sealed to one person.
    struct Recipient: Hashable, Sendable {
        let suite: SealingSuite
        let sealed: [UInt8]

        static func sealedBytes(_ suite: SealingSuite) -> Int {
            suite.encapsulatedBytes + Envelope.keyBytes + Envelope.tagBytes
        }
    }

    /// Reads it.
    ///
    /// - Parameter read: gives the next bytes, so many, or fewer at the end.
    /// - Throws: ``EnvelopeFault``, and what `read` throws.
    package init(read: (_ count: Int) throws -> [UInt8]) throws {
        func take(_ count: Int) throws -> [UInt8] {
            let bytes = try read(count)
            guard bytes.count == count else { throw EnvelopeFault.truncated }
            return bytes
        }
        let magic = try read(Envelope.magic.count)
        guard magic.starts(with: Envelope.mark) else { throw EnvelopeFault.notAnEnvelope }
        guard magic == Envelope.magic else {
            throw magic.count < Envelope.magic.count
                ? EnvelopeFault.truncated : EnvelopeFault.newerVersion
        }
        let numbers = try take(9)
        let size = numbers[..<8].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        let count = Int(numbers[8])
        guard size <= Envelope.contentBytesMax, (1...Envelope.recipientsMax).contains(count) else {
            throw EnvelopeFault.malformed
        }
        contentBytes = Int(size)
        recipients = try (0..<count).map { _ in
            guard let suite = SealingSuite(rawValue: try take(1)[0]) else {
                throw EnvelopeFault.malformed
            }
            return Recipient(suite: suite, sealed: try take(Recipient.sealedBytes(suite)))
        }
        code = try take(Digest.size)
    }

    init(contentBytes: Int, recipients: [Recipient], code: (_ covered: [UInt8]) -> [UInt8]) {
        self.contentBytes = contentBytes
        self.recipients = recipients
        self.code = code(EnvelopeHead.covered(contentBytes, recipients))
    }

    /// The canonical encoding.
    package var bytes: [UInt8] { covered + code }

    /// The bytes that the HMAC covers.
    var covered: [UInt8] { EnvelopeHead.covered(contentBytes, recipients) }

    private static func covered(_ contentBytes: Int, _ recipients: [Recipient]) -> [UInt8] {
        var bytes = Envelope.magic
        bytes += withUnsafeBytes(of: UInt64(contentBytes).bigEndian) { [UInt8]($0) }
        bytes.append(UInt8(recipients.count))
        for recipient in recipients {
            bytes.append(recipient.suite.rawValue)
            bytes += recipient.sealed
        }
        return bytes
    }

    /// Empty content has one, so that there is something to authenticate.
    var chunkCount: Int {
        max(1, (contentBytes + Envelope.chunkBytes - 1) / Envelope.chunkBytes)
    }

    /// Bytes of a chunk's content.
    func size(ofChunk number: Int) -> Int {
        min(Envelope.chunkBytes, contentBytes - number * Envelope.chunkBytes)
    }
}

/// Why an envelope does not open, or cannot be made.
package enum EnvelopeFault: String, Error, Sendable, CaseIterable {
    case notAnEnvelope = "not-an-envelope"
    case newerVersion = "newer-version"
    /// Its head breaks the format.
    case malformed = "envelope-malformed"
    /// No key of the wallet opens it.
    case notARecipient = "not-a-recipient"
    /// The head does not belong to the content key.
    case headAltered = "envelope-head-altered"
    /// It ends before its content does.
    case truncated = "envelope-truncated"
    /// Something follows its content.
    case overlong = "envelope-overlong"
    case chunkAltered = "envelope-chunk-altered"
    /// A chunk stands where another one belongs.
    case chunkMoved = "envelope-chunk-moved"
    /// Too many recipients, or too large a content.
    case beyondLimits = "envelope-beyond-limits"
    /// The content's size differed from the declared one during encryption.
    case contentChanged = "content-changed"
}
