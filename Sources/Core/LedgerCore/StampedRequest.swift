import Crypto

/// The signature of a request whose intents both author and node derive from a seed, so that a
/// 200-byte header signs a bundle of thousands of writes.
///
/// Write `i` of the request gets its record id, nonce and commitment secret from HKDF-SHA-256(seed,
/// info = domain ‖ kind ‖ i), RFC 5869.
package struct StampedRequest: Hashable, Sendable {
    /// 32 fresh random bytes.
    package let seed: Digest
    /// HKDF-Extract of the seed, which all writes share.
    private let extracted: Digest
    package let author: Identifier
    package let notBeforeMs: UInt64
    package let notAfterMs: UInt64
    package var scheme: StampScheme
    package var key: Digest
    /// Over the one intent, or over the root of several.
    package var signature: [UInt8]
    /// The record and version that an update follows.
    package var follows: Follows?
    /// Whether the author committed to each resource by its elements, not by its bytes alone.
    package var byElements = false

    package struct Follows: Hashable, Sendable {
        package let record: Identifier
        package let version: UInt32

        package init(record: Identifier, version: UInt32) {
            self.record = record
            self.version = version
        }
    }

    /// What one write contributes to an intent.
    package struct Write: Hashable, Sendable {
        package let commitment: Commitment
        /// The author agrees that an existing record may satisfy it.
        package let conditional: Bool

        package init(commitment: Commitment, conditional: Bool) {
            self.commitment = commitment
            self.conditional = conditional
        }
    }

    private enum Derived: UInt8 { case record = 1, nonce, secret }

    package init(
        seed: Digest, author: Identifier, notBeforeMs: UInt64, notAfterMs: UInt64,
        follows: Follows? = nil
    ) {
        self.seed = seed
        extracted = seed.withUnsafeBytes { HMACKey.unsalted.code(for: $0) }
        self.author = author
        self.notBeforeMs = notBeforeMs
        self.notAfterMs = notAfterMs
        scheme = .ed25519
        key = .zero
        signature = []
        self.follows = follows
    }

    private func derive(_ kind: Derived, _ index: Int) -> Digest {
        var info = Domain.requestStamp.prefix
        info.append(kind.rawValue)
        withUnsafeBytes(of: UInt32(truncatingIfNeeded: index).bigEndian) { info += $0 }
        return HMACKey(extracted).expand(info: info)
    }

    private func identifier(_ kind: Derived, _ index: Int) -> Identifier {
        derive(kind, index).withUnsafeBytes {
            Identifier(
                high: UInt64(bigEndian: $0.loadUnaligned(as: UInt64.self)),
                low: UInt64(bigEndian: $0.loadUnaligned(fromByteOffset: 8, as: UInt64.self)))
        }
    }

    /// The record id of write `index`: the updated record's, or a derived one.
    package func record(_ index: Int) -> Identifier {
        follows?.record ?? identifier(.record, index)
    }

    /// The commitment secret of write `index`.
    package func secret(_ index: Int) -> Digest { derive(.secret, index) }

    /// The intent of writes `first...`, in order: all of them for a transaction, one for a batch
    /// entry.
    package func intent(
        network: Digest, channel: String, writes: [Write], first: Int
    ) -> Intent {
        let writes = writes.enumerated().map { offset, write in
            RecordsCommand.Write(
                record: record(first + offset), previous: follows?.version ?? 0,
                commitment: write.commitment, conditional: write.conditional)
        }
        return Intent(
            network: network, channel: channel, author: author, notBeforeMs: notBeforeMs,
            notAfterMs: notAfterMs, nonce: identifier(.nonce, first), contract: "records",
            contractVersion: RecordsCommand.version(of: writes),
            command: RecordsCommand.bytes(writes))
    }

    /// Signs intents: one alone, several at their root.
    package mutating func sign(intents: [Digest], with signer: SigningKey) throws {
        let stamps = try EStamp.batch(intents: intents, purpose: .author, signingWith: signer)
        guard let first = stamps.first else { return }
        scheme = first.scheme
        key = first.key
        signature = first.signature
    }

    /// The stamps that the header's signature gives each of the request's intents.
    package func stamps(intents: [Digest]) -> [EStamp] {
        if intents.count == 1 {
            return [EStamp(scheme: scheme, purpose: .author, key: key, signature: signature)]
        }
        let tree = MerkleTree(leaves: intents)
        return intents.indices.map { index in
            EStamp(
                scheme: scheme, purpose: .author, key: key, signature: signature,
                batch: .init(index: index, size: intents.count, path: tree.path(to: index)))
        }
    }
}

extension StampedRequest {
    /// Largest header value in base64url characters: an ML-DSA-65 signature with room.
    package static let headerBytesMax = 8 * 1024

    /// Reads the value of the header `Cairn-Stamp`.
    package init(header: String) throws(MalformedBytes) {
        guard header.utf8.count <= StampedRequest.headerBytesMax,
            let bytes = Base64.decodeURL(header)
        else { throw MalformedBytes("request stamp", .badField) }
        let wire = try Wire.decode(
            WireRequestStamp.self, from: bytes, what: "request stamp",
            limitBytes: StampedRequest.headerBytesMax)
        guard let scheme = StampScheme(rawValue: wire.scheme.rawValue), scheme != .webauthn,
            wire.signature.count == scheme.signatureSize, wire.notBeforeMs <= wire.notAfterMs,
            wire.record.isEmpty == (wire.previous == 0)
        else { throw MalformedBytes("request stamp", .badField) }
        self.init(
            seed: try Digest(field: wire.seed, of: "request stamp"),
            author: try Identifier(field: wire.author, of: "request stamp"),
            notBeforeMs: wire.notBeforeMs, notAfterMs: wire.notAfterMs,
            follows: wire.record.isEmpty
                ? nil
                : Follows(
                    record: try Identifier(field: wire.record, of: "request stamp"),
                    version: wire.previous))
        self.scheme = scheme
        key = try Digest(field: wire.key, of: "request stamp")
        signature = [UInt8](wire.signature)
        byElements = wire.byElements
    }

    /// The value of the header `Cairn-Stamp`.
    package var header: String {
        var wire = WireRequestStamp()
        wire.seed = seed.bytes.field
        wire.author = author.bytes.field
        wire.notBeforeMs = notBeforeMs
        wire.notAfterMs = notAfterMs
        wire.scheme = WireStampScheme(rawValue: scheme.rawValue) ?? .unspecified
        wire.key = key.bytes.field
        wire.signature = signature.field
        if let follows {
            wire.record = follows.record.bytes.field
            wire.previous = follows.version
        }
        wire.byElements = byElements
        return Base64.encodeURL(Wire.encode(wire))
    }
}

/// The command of the records contract, as authors build it.
package enum RecordsCommand {
    /// One version of one record.
    package struct Write: Hashable, Sendable {
        package let record: Identifier
        /// The version it follows; 0 creates.
        package let previous: UInt32
        package let commitment: Commitment
        package let conditional: Bool

        package init(
            record: Identifier, previous: UInt32, commitment: Commitment, conditional: Bool = false
        ) {
            self.record = record
            self.previous = previous
            self.commitment = commitment
            self.conditional = conditional
        }
    }

    /// The version of the contract that knows commitments by elements.
    package static let elementsVersion: UInt32 = 2

    /// The oldest version of the contract that takes these writes.
    package static func version(of writes: [Write]) -> UInt32 {
        writes.contains { $0.commitment.scheme == .elements } ? elementsVersion : 1
    }

    /// The encoded command of the records contract that makes these writes.
    package static func bytes(_ writes: [Write]) -> [UInt8] {
        var command = WireRecordsCommand()
        command.writes = writes.map { write in
            var wire = WireWrite()
            wire.record = write.record.bytes.field
            wire.previous = write.previous
            wire.commitment.scheme =
                WireCommitmentScheme(rawValue: write.commitment.scheme.rawValue) ?? .unspecified
            wire.commitment.value = write.commitment.value.bytes.field
            wire.conditional = write.conditional
            return wire
        }
        return Wire.encode(command)
    }

    /// Reads a command of a records intent.
    package static func writes(_ bytes: [UInt8]) throws(MalformedBytes) -> [Write] {
        let command = try Wire.decode(
            WireRecordsCommand.self, from: bytes, what: "records command",
            limitBytes: WireLimit.intentBytes)
        guard (1...WireLimit.writesPerIntent).contains(command.writes.count) else {
            throw MalformedBytes("records command", .tooMany)
        }
        var writes = [Write]()
        writes.reserveCapacity(command.writes.count)
        for wire in command.writes {
            guard let scheme = Commitment.Scheme(rawValue: wire.commitment.scheme.rawValue) else {
                throw MalformedBytes("records command", .badField)
            }
            writes.append(
                Write(
                    record: try Identifier(field: wire.record, of: "record"),
                    previous: wire.previous,
                    commitment: Commitment(
                        scheme: scheme,
                        value: try Digest(field: wire.commitment.value, of: "commitment")),
                    conditional: wire.conditional))
        }
        return writes
    }
}
