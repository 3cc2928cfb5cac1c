/// The file form of an erasure's certificate: a magic line, the canonical encoding, and SHA-256
/// over all before it.
package enum CertificateFile {
    /// The format that this code writes.
    package static let version: UInt32 = 1
    private static let magic = Array("cairn-erasure-1\n".utf8)
    /// A certificate holds a proof, and names what was destroyed.
    package static let bytesMax = WireLimit.proofBytes

    /// The file of a certificate.
    package static func bytes(_ certificate: WireErasureCertificate) -> [UInt8] {
        let body = magic + Wire.encode(certificate)
        return body + Digest.sha256(body).bytes
    }

    /// Reads a file; any altered byte is refused here already.
    package static func read(_ bytes: [UInt8]) throws(MalformedBytes) -> WireErasureCertificate {
        guard bytes.count <= bytesMax else { throw MalformedBytes("certificate", .oversize) }
        let end = bytes.count - Digest.size
        guard bytes.starts(with: magic), end > magic.count else {
            throw MalformedBytes("certificate", .badField)
        }
        guard Digest.sha256(Array(bytes[..<end])).bytes == Array(bytes[end...]) else {
            throw MalformedBytes("certificate", .notCanonical)
        }
        let certificate = try Wire.decode(
            WireErasureCertificate.self, from: Array(bytes[magic.count..<end]), what: "certificate",
            limitBytes: bytesMax)
        guard certificate.version == version, Digest(certificate.erasure) != nil else {
            throw MalformedBytes("certificate", .badField)
        }
        return certificate
    }
}

extension WireSignedReceipt {
    /// A receipt that its node signs.
    package init(_ receipt: WireErasureReceipt, signingWith key: SigningKey) throws {
        self.init()
        let bytes = Wire.encode(receipt)
        self.receipt = bytes.field
        signature = try key.sign(Domain.erasureReceipt.prefix + bytes).field
    }

    /// The digest that identifies the receipt on the ledger.
    package var digest: Digest { Domain.erasureReceipt.digest([UInt8](receipt)) }

    /// The receipt, with its signature unchecked; `nil` if it is malformed.
    package var unchecked: WireErasureReceipt? {
        try? Wire.decode(
            WireErasureReceipt.self, from: [UInt8](receipt), what: "receipt",
            limitBytes: CertificateFile.bytesMax)
    }

    /// The receipt, or `nil` if `key` did not sign it.
    package func read(key: ParsedKey) throws(MalformedBytes) -> WireErasureReceipt? {
        let bytes = [UInt8](receipt)
        guard key.verifies([UInt8](signature), over: Domain.erasureReceipt.prefix + bytes) else {
            return nil
        }
        return try Wire.decode(
            WireErasureReceipt.self, from: bytes, what: "receipt",
            limitBytes: CertificateFile.bytesMax)
    }
}

extension WireSignedAnswer {
    /// An answer that its node signs.
    package init(_ answer: WireErasureAnswer, signingWith key: SigningKey) throws {
        self.init()
        let bytes = Wire.encode(answer)
        self.answer = bytes.field
        signature = try key.sign(Domain.erasureAnswer.prefix + bytes).field
    }

    /// The answer, or `nil` if `key` did not sign it.
    package func read(key: ParsedKey) throws(MalformedBytes) -> WireErasureAnswer? {
        let bytes = [UInt8](answer)
        guard key.verifies([UInt8](signature), over: Domain.erasureAnswer.prefix + bytes) else {
            return nil
        }
        return try Wire.decode(
            WireErasureAnswer.self, from: bytes, what: "answer",
            limitBytes: CertificateFile.bytesMax)
    }
}
