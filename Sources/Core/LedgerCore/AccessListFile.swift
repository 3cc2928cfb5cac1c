/// Commits to audit events with a hash chain per subject and one map over all subjects. The map's
/// root is on the ledger. See docs/guides/audit-log.md.
package enum AccessChain {
    /// The digest of an audit event in its subject's chain.
    package static func digest(of receipt: WireAccessReceipt) -> Digest {
        let (rest, reader) = receipt.withoutReader
        return digest(of: rest, reader: reader)
    }

    /// The digest of an audit event whose reader fields are replaced by their hash.
    package static func digest(of rest: WireAccessReceipt, reader: Digest) -> Digest {
        Domain.accessReceipt.digest(reader, Wire.encode(rest))
    }

    /// Appends an audit event to a subject's chain.
    package static func add(_ receipt: Digest, to access: inout WireSubjectAccess) {
        let head = Digest(access.head) ?? .zero
        access.count += 1
        access.head = Domain.accessChain.digest(head, receipt).bytes.field
    }

    /// The subject's key in the map; zeros for reads that had no subject or found nothing.
    package static func key(of subject: some Sequence<UInt8>) -> [UInt8] {
        Identifier(subject)?.bytes ?? [UInt8](repeating: 0, count: Identifier.size)
    }

    /// The keys of the chains that include an audit event.
    ///
    /// Besides the subject's, a second chain tracks forwarding between members: it is keyed by the
    /// custodian where a copy was read, and by the forwarding node at the custodian.
    package static func keys(of receipt: WireAccessReceipt) -> [[UInt8]] {
        let other = receipt.hasTold ? receipt.told.node : receipt.custodian
        return [key(of: receipt.subject)] + (other.isEmpty ? [] : [key(of: other)])
    }
}

extension WireAccessReceipt {
    /// The event without its reader fields, and the hash of those fields.
    package var withoutReader: (rest: WireAccessReceipt, reader: Digest) {
        var reader = WireAccessReceipt()
        var rest = self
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

/// The file format of a subject's audit events: a magic line, the canonical encoding, and SHA-256
/// over both.
package enum AccessListFile {
    /// The format that this code writes.
    package static let version: UInt32 = 1
    /// The first line.
    package static let magic = Array("cairn-access-1\n".utf8)
    /// Size limit: years of a patient's audit events, plus a proof.
    package static let bytesMax = WireLimit.proofBytes
    /// Largest audit event: 64 records, plus application and workstation names.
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
