import CairnKit

/// Encrypts a private channel's file under the storage root key, which only the backup of the keys
/// has. Each part is bound to the file's path and to its own position.
struct ChannelCipher {
    private let seal: AccessSeal
    private let path: String

    private static let partBytes: UInt64 = 1 << 20
    /// A part's salt, nonce and tag.
    private static let overheadBytes: UInt64 = 44

    /// `nil` for a file of no channel.
    init?(_ path: String, _ identity: @autoclosure () throws -> NodeIdentity) rethrows {
        guard path.hasPrefix("channels/") else { return nil }
        seal = AccessSeal(try identity())
        self.path = path
    }

    func encryptedSize(_ bytes: UInt64) -> UInt64 {
        bytes + (bytes + Self.partBytes - 1) / Self.partBytes * Self.overheadBytes
    }

    /// Returns the SHA-256 and length of the ciphertext.
    func encrypt(_ input: FileStream, to output: FileStream) throws -> (Digest, UInt64) {
        var hasher = SHA256()
        try forEachPart(of: input, bytes: Self.partBytes) {
            let part = try seal.seal($0, number: $1)
            hasher.update(data: part)
            try output.write(part)
        }
        return (Digest(hasher.finalize()), try output.size)
    }

    /// Returns a SHA-256 and a length, as `encrypt` does; `nil` if a part does not decrypt.
    func decrypt(_ input: FileStream, to output: FileStream) throws -> (Digest, UInt64)? {
        var hasher = SHA256()
        var isIntact = true
        try forEachPart(of: input, bytes: Self.partBytes + Self.overheadBytes) {
            hasher.update(data: $0)
            var part: [UInt8] = []
            do { part = try seal.open($0, number: $1) } catch { isIntact = false }
            try output.write(part)
        }
        return isIntact ? (Digest(hasher.finalize()), try input.size) : nil
    }

    private func forEachPart(
        of input: FileStream, bytes: UInt64, _ visit: ([UInt8], _ number: UInt64) throws -> Void
    ) throws {
        let size = try input.size
        for (index, start) in stride(from: 0, to: size, by: Int(bytes)).enumerated() {
            guard let part = try input.whole(Int(min(bytes, size - start))) else {
                throw NodeError(.conflict, "\(path) shrank while it was read", hint: "try again")
            }
            let place = Digest.sha256(Array("\(path)/\(index)".utf8)).bytes.prefix(Identifier.size)
            try visit(part, AccessSeal.number(Identifier(field: place, of: "part")))
        }
    }
}
