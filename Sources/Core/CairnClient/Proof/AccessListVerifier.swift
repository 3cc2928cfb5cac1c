import Contracts
package import LedgerCore

/// Checks a list of who read a patient's records at a node, offline: that the node committed on the
/// ledger to exactly these receipts, and to no other of this patient.
///
/// What a node never wrote down cannot show here (docs/guides/audit-log.md).
package struct AccessListVerifier: Sendable {
    let proofs: ProofVerifier

    package init(trust: ProofTrust) { proofs = ProofVerifier(trust: trust) }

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

    /// The receipts with their digests, and what the map must have of them.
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

    /// What a receipt counts as; `nil` where it says who read, and has a hash for that as well.
    private func digest(of receipt: WireAccessReceipt, _ listed: WireListedAccess) -> Digest? {
        guard !listed.reader.isEmpty else { return AccessChain.digest(of: receipt) }
        guard receipt.withoutReader.rest == receipt else { return nil }
        return Digest(listed.reader).map { AccessChain.digest(of: receipt, reader: $0) }
    }

    /// The way to the subject's place in the map, with what must stand there.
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

/// Why a list does not hold.
package typealias AccessListRefusal = VerifierRefusal<AccessListFault>

/// Stable codes.
package enum AccessListFault: String, Sendable, CaseIterable {
    /// The file is no list, or a byte of it was altered.
    case damaged
    /// The proof is of something else.
    case notProven = "not-proven"
    case otherSubject = "other-subject"
    case disordered
    /// A receipt is missing, was changed, or is none of the node's.
    case incomplete
    /// It does not go on from an earlier list.
    case rewritten
}

/// Everything that was read of a patient at one node, up to a moment.
package struct ProvenAccess: Sendable {
    package let subject: Identifier
    package let node: Identifier
    package let member: Identifier
    /// The oldest first.
    package let entries: [Entry]
    /// What each of them counts as.
    let digests: [Digest]
    /// How often the node's journal went on from an older one: what was read in between is not in
    /// it.
    package let restarts: UInt32
    /// When the ledger took the node's word, in ms since 1970.
    package let committedMs: UInt64
    package let proof: ProofReport

    /// One read.
    package enum Entry: Sendable {
        /// Without who read, where the member does not tell patients.
        case shown(WireAccessReceipt)
        /// It counts, and is not shown yet; a code says why.
        case withheld(because: String)
    }

    /// Refuses this list where it does not begin with all of an earlier one: a list holds by itself
    /// also where its node dropped a receipt before it committed anew.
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
