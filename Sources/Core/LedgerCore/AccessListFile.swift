/// How a node commits to the receipts of reads: for each subject a chain of hashes over theirs, and
/// over all subjects one map, whose root stands on the ledger. See docs/guides/audit-log.md.
package enum AccessChain {
    /// What a receipt counts as in its subject's chain.
    package static func digest(of receipt: WireAccessReceipt) -> Digest {
        let (rest, reader) = receipt.withoutReader
        return digest(of: rest, reader: reader)
    }

    /// The same of one that does not say who read, but has a hash of that.
    package static func digest(of rest: WireAccessReceipt, reader: Digest) -> Digest {
        Domain.accessReceipt.digest(reader, Wire.encode(rest))
    }

    /// Takes one more receipt into a subject's chain.
    package static func add(_ receipt: Digest, to access: inout WireSubjectAccess) {
        let head = Digest(access.head) ?? .zero
        access.count += 1
        access.head = Domain.accessChain.digest(head, receipt).bytes.field
    }

    /// The subject's key in the map. What is about nobody, or found nothing, is under zeros.
    package static func key(of subject: some Sequence<UInt8>) -> [UInt8] {
        Identifier(subject)?.bytes ?? [UInt8](repeating: 0, count: Identifier.size)
    }

    /// Whose chains a receipt stands in: its subject's, and another one by which two members' nodes
    /// know how far the one has told the other. That is of the member that keeps the records, where
    /// copies were read, and of the node that told it, where the records are kept.
    package static func keys(of receipt: WireAccessReceipt) -> [[UInt8]] {
        let other = receipt.hasTold ? receipt.told.node : receipt.custodian
        return [key(of: receipt.subject)] + (other.isEmpty ? [] : [key(of: other)])
    }
}

extension WireAccessReceipt {
    /// All but who read, and the hash that stands for that.
    package var withoutReader: (rest: WireAccessReceipt, reader: Digest) {
        var (reader, rest) = (WireAccessReceipt(), self)
        swap(&reader.person, &rest.person)
        swap(&reader.roles, &rest.roles)
        swap(&reader.evidence, &rest.evidence)
        swap(&reader.workstation, &rest.workstation)
        swap(&reader.salt, &rest.salt)
        if rest.hasTold {
            reader.told = rest.told
            rest.clearTold()
        }
        return (rest, Domain.accessReader.digest(Wire.encode(reader)))
    }
}

/// The file form of a subject's receipts: a magic line, the canonical encoding, and SHA-256 over
/// all before it.
package enum AccessListFile {
    /// The format that this code writes.
    package static let version: UInt32 = 1
    /// The first line.
    package static let magic = Array("cairn-access-1\n".utf8)
    /// A patient's receipts of many years, beside a proof.
    package static let bytesMax = WireLimit.proofBytes
    /// One receipt: 64 records, and names of an application and a workstation.
    package static let receiptBytesMax = 16 * 1024

    /// The file of a list.
    package static func bytes(_ list: WireAccessList) -> [UInt8] {
        let body = magic + Wire.encode(list)
        return body + Digest.sha256(body).bytes
    }

    /// Reads a file; any altered byte is refused here already.
    package static func read(_ bytes: [UInt8]) throws(MalformedBytes) -> WireAccessList {
        let what = "access list"
        guard bytes.count <= bytesMax else { throw MalformedBytes(what, .oversize) }
        let end = bytes.count - Digest.size
        guard end > magic.count, bytes.starts(with: magic) else {
            throw MalformedBytes(what, .badField)
        }
        guard Digest.sha256(Array(bytes[..<end])).bytes == Array(bytes[end...]) else {
            throw MalformedBytes(what, .notCanonical)
        }
        let list = try Wire.decode(
            WireAccessList.self, from: Array(bytes[magic.count..<end]), what: what,
            limitBytes: bytesMax)
        guard list.version == version, Identifier(list.subject) != nil else {
            throw MalformedBytes(what, .badField)
        }
        return list
    }
}
