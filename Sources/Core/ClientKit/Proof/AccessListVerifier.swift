package import Contracts
package import LedgerCore

/// Verifies offline that a list holds exactly the audit events that a node committed to on the
/// ledger for one patient.
///
/// It cannot detect reads that the node never logged (docs/guides/audit-log.md).
package struct AccessListVerifier: Sendable {
    let proofs: ProofVerifier

    package init(trust: ProofTrust, contracts: ContractRegistry) {
        proofs = ProofVerifier(trust: trust, contracts: contracts)
    }

    /// Checks the bytes of a list.
    ///
    /// - Parameter notBeforeMs: where given, a list whose proof is older is refused.
    /// - Throws: ``AccessListRefusal``, or ``ProofRefusal`` where the proof in it does not hold.
    package func verify(_ bytes: [UInt8], notBeforeMs: UInt64? = nil) throws -> ProvenAccess {
        guard let list = try? AccessListFile.read(bytes), let subject = Identifier(list.subject)
        else { throw AccessListRefusal(.damaged, "the file is not an access list, or was altered") }
        let report = try proofs.verify([UInt8](list.proof), notBeforeMs: notBeforeMs)
        guard let entry = report.state, let node = Identifier(entry.key.dropFirst()),
            entry.key == StateKey.accessRoot(of: node).bytes, let value = entry.value,
            let state = try? Wire.decode(
                WireAccessRootState.self, from: value, what: "audit event root",
                limitBytes: WireLimit.headerBytes),
            let root = Digest(state.root), let member = Identifier(state.member)
        else { throw AccessListRefusal(.notProven, "the proof is not for a node's audit events") }
        let (access, entries, digests) = try read(list, subject)
        guard let proof = proof(list, access),
            proof.holds(key: AccessChain.key(of: subject.bytes), root: root)
        else {
            throw AccessListRefusal(
                .incomplete,
                "these \(entries.count) audit events do not match the list that node \(node) "
                    + "committed to")
        }
        return ProvenAccess(
            subject: subject, node: node, member: member, entries: entries, digests: digests,
            restarts: state.restarts, committedMs: state.atMs, proof: report)
    }

    /// Parses the audit events, and computes their digests and the patient's expected map entry.
    private func read(
        _ list: WireAccessList, _ subject: Identifier
    ) throws -> (WireSubjectAccess, [ProvenAccess.Entry], [Digest]) {
        var access = WireSubjectAccess()
        var entries = [ProvenAccess.Entry]()
        var digests = [Digest]()
        var last: UInt64 = 0
        for listed in list.entries {
            if listed.receipt.isEmpty, let digest = Digest(listed.digest), !listed.because.isEmpty {
                entries.append(.withheld(because: listed.because))
                digests.append(digest)
                continue
            }
            let bytes = [UInt8](listed.receipt)
            guard listed.digest.isEmpty, listed.because.isEmpty,
                let receipt = try? Wire.decode(
                    WireAccessReceipt.self, from: bytes, what: "receipt",
                    limitBytes: AccessListFile.receiptBytesMax),
                let digest = digest(of: receipt, listed)
            else { throw AccessListRefusal(.damaged, "an entry is not a valid audit event") }
            guard AccessChain.key(of: receipt.subject) == AccessChain.key(of: subject.bytes) else {
                throw AccessListRefusal(
                    .otherSubject, "audit event \(receipt.number) belongs to another patient")
            }
            guard receipt.number > last else {
                throw AccessListRefusal(
                    .disordered, "audit event \(receipt.number) is out of order")
            }
            last = receipt.number
            entries.append(.shown(receipt))
            digests.append(digest)
        }
        for digest in digests { AccessChain.add(digest, to: &access) }
        return (access, entries, digests)
    }

    /// An audit event's digest; `nil` if it has both a reader and a hash in place of the reader.
    private func digest(of receipt: WireAccessReceipt, _ listed: WireListedAccess) -> Digest? {
        guard !listed.reader.isEmpty else { return AccessChain.digest(of: receipt) }
        guard receipt.withoutReader.rest == receipt else { return nil }
        return Digest(listed.reader).map { AccessChain.digest(of: receipt, reader: $0) }
    }

    /// The Merkle proof of the patient's expected map entry, or of its absence.
    private func proof(_ list: WireAccessList, _ access: WireSubjectAccess) -> StateProof? {
        let siblings = list.path.compactMap { Digest($0) }
        guard siblings.count == list.path.count else { return nil }
        if access.count > 0 {
            guard list.otherPath.isEmpty, list.otherValue.isEmpty else { return nil }
            return StateProof(place: .present(value: Wire.encode(access)), siblings: siblings)
        }
        if list.otherPath.isEmpty {
            return list.otherValue.isEmpty ? StateProof(place: .empty, siblings: siblings) : nil
        }
        return Digest(list.otherPath).map {
            StateProof(
                place: .other(path: $0, value: [UInt8](list.otherValue)), siblings: siblings)
        }
    }
}

/// Why an access list is invalid.
package typealias AccessListRefusal = VerifierRefusal<AccessListFault>

/// Stable codes.
package enum AccessListFault: String, Sendable, CaseIterable {
    /// The file is no list, or a byte of it was altered.
    case damaged
    /// The proof is of something else.
    case notProven = "not-proven"
    case otherSubject = "other-subject"
    case disordered
    /// An audit event is missing, altered or not from this node.
    case incomplete
    /// The list does not extend an earlier one.
    case rewritten
}

/// All reads of a patient's records at one node, up to a point in time.
package struct ProvenAccess: Sendable {
    package let subject: Identifier
    package let node: Identifier
    package let member: Identifier
    /// The oldest first.
    package let entries: [Entry]
    /// The digest of each entry.
    let digests: [Digest]
    /// How often the node's audit log was restored from an older copy, losing the reads since.
    package let restarts: UInt32
    /// When the node's commitment reached the ledger, in ms since 1970.
    package let committedMs: UInt64
    package let proof: ProofReport

    /// One read.
    package enum Entry: Sendable {
        /// The reader is omitted if the member does not disclose readers to patients.
        case shown(WireAccessReceipt)
        /// Committed to but not disclosed yet; a code gives the reason.
        case withheld(because: String)
    }

    /// Throws unless this list extends an earlier one. On its own, a list also verifies if the node
    /// dropped an audit event and committed again.
    package func require(continuing earlier: ProvenAccess) throws(AccessListRefusal) {
        guard earlier.subject == subject, earlier.node == node else {
            throw AccessListRefusal(
                .otherSubject, "the earlier list is for another patient or another node")
        }
        guard digests.starts(with: earlier.digests) else {
            let isRestored = restarts > earlier.restarts
            throw AccessListRefusal(
                .rewritten,
                "the list does not begin with the \(earlier.entries.count) audit events of the "
                    + "earlier list, which node \(node) also committed to"
                    + (isRestored
                        ? "; its audit log has since been restored from an older copy" : ""))
        }
    }
}
