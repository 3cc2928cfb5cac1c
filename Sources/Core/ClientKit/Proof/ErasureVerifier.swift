package import Contracts
package import Identity
package import LedgerCore

/// Verifies an erasure certificate offline: that it matches the ledger, and that the node of every
/// member that held the records signed that nothing is left of them.
///
/// This is attested destruction: nobody can show that no copy was ever made
/// (docs/guides/erasure.md).
package struct ErasureVerifier: Sendable {
    let proofs: ProofVerifier
    /// The trusted timestamp authority; if `nil`, the certificate's timestamp is ignored.
    let authority: TimestampAuthority?

    package init(
        trust: ProofTrust, contracts: ContractRegistry, authority: TimestampAuthority? = nil
    ) {
        proofs = ProofVerifier(trust: trust, contracts: contracts)
        self.authority = authority
    }

    /// Checks the bytes of a certificate.
    ///
    /// - Throws: ``ErasureRefusal``, or ``ProofRefusal`` where the proof in it does not hold.
    package func verify(_ bytes: [UInt8]) async throws -> ProvenErasure {
        guard let certificate = try? CertificateFile.read(bytes),
            let id = Digest(certificate.erasure)
        else {
            throw ErasureRefusal(.damaged, "the file is not an erasure certificate, or was altered")
        }
        let proof = [UInt8](certificate.proof)
        let report = try proofs.verify(proof)
        guard let entry = report.state, entry.key == StateKey.erasure(id).bytes,
            let value = entry.value,
            let state = try? Wire.entry(WireErasureState.self, from: value)
        else { throw ErasureRefusal(.notProven, "the proof is not for erasure \(id)") }
        guard state.standing == .done else {
            throw ErasureRefusal(.notDone, "the ledger does not record the erasure as completed")
        }
        guard certificate.receipts.count >= state.holders.count else {
            throw ErasureRefusal(
                .receiptMissing,
                "\(state.holders.count) members stored the records, but the certificate has "
                    + "\(certificate.receipts.count) receipts")
        }
        let holders = try zip(state.holders, certificate.receipts).map {
            try holder($0, $1, report)
        }
        try requireAll(state, holders)
        for list in certificate.receipts.dropFirst(holders.count) {
            try requireMovedList(list, state, report)
        }
        return ProvenErasure(
            id: id, state: state, holders: holders, proof: report,
            stampedMs: try await stamped(certificate, proof))
    }

    /// Checks that a receipt matches the ledger and is signed by the reporting node.
    private func holder(
        _ named: WireErasureHolder, _ signed: WireSignedReceipt, _ report: ProofReport
    ) throws -> ProvenErasure.Holder {
        guard Digest(named.receipt) == signed.digest else {
            throw ErasureRefusal(.receiptInvalid, "a receipt does not match the one on the ledger")
        }
        guard let node = Identifier(named.node), let member = Identifier(named.member),
            // The node may have rotated its key since.
            let key = report.stampKeys[node]?.lazy.compactMap({ try? ParsedKey($0) })
                .first(where: { (try? signed.read(key: $0)) != nil }),
            let receipt = try? signed.read(key: key), Identifier(receipt.node) == node
        else { throw ErasureRefusal(.receiptInvalid, "a receipt is not signed by its node") }
        return ProvenErasure.Holder(member: member, node: node, key: key, receipt: receipt)
    }

    /// Checks the custodian's list of the versions that moved records left with an erased patient.
    /// It is a receipt without an erasure, which only a restore needs.
    private func requireMovedList(
        _ signed: WireSignedReceipt, _ state: WireErasureState, _ report: ProofReport
    ) throws {
        guard let list = signed.unchecked, Digest(list.erasure) == nil,
            let node = Identifier(list.node), let member = report.nodeMembers[node],
            member.id == Identifier(state.member), let keys = report.stampKeys[node],
            keys.contains(where: { (try? signed.read(key: ParsedKey($0))) != nil })
        else {
            throw ErasureRefusal(
                .receiptInvalid, "the list of moved records is not signed by the custodian")
        }
    }

    /// Throws unless the custodian's receipt covers every record.
    private func requireAll(
        _ state: WireErasureState, _ holders: [ProvenErasure.Holder]
    ) throws {
        let custodian = holders.first { $0.member == Identifier(state.member) }
        let named = Set((custodian?.receipt.versions ?? []).map(\.record))
        guard state.records.allSatisfy(named.contains) else {
            throw ErasureRefusal(
                .receiptInvalid, "the custodian's receipt does not cover every record")
        }
    }

    /// Verifies the timestamp, an upper bound on when the erasure was on the ledger.
    private func stamped(
        _ certificate: WireErasureCertificate, _ proof: [UInt8]
    ) async throws -> UInt64? {
        guard let authority, certificate.hasStamped else { return nil }
        let stamped = certificate.stamped
        guard let proof = try? ProofFile.read(proof), let newer = checkpoint(proof.checkpoint),
            let older = checkpoint(stamped.note), older.origin == newer.origin,
            proof.state.seal.leaf < older.size,
            LogConsistency.holds(
                oldSize: older.size, oldRoot: older.root, newSize: newer.size,
                newRoot: newer.root, path: stamped.path.compactMap { Digest($0) })
        else {
            throw ErasureRefusal(
                .timestampInvalid, "the timestamped checkpoint does not cover the erasure")
        }
        do {
            return try await authority.check(
                [UInt8](stamped.response), of: Digest.sha256([UInt8](stamped.note))
            ).timeMs
        } catch {
            throw ErasureRefusal(.timestampInvalid, "the timestamp is invalid")
        }
    }

    private func checkpoint(_ note: some Sequence<UInt8>) -> Checkpoint? {
        String(validating: [UInt8](note), as: UTF8.self).flatMap { try? Checkpoint(note: $0) }
    }
}

/// Why an erasure certificate is invalid.
package typealias ErasureRefusal = VerifierRefusal<ErasureFault>

/// Stable codes.
package enum ErasureFault: String, Sendable, CaseIterable {
    /// The file is no certificate, or a byte of it was altered.
    case damaged
    /// The proof is of something else.
    case notProven = "not-proven"
    /// The ledger does not say that every holder has reported.
    case notDone = "not-done"
    case receiptMissing = "receipt-missing"
    /// A receipt does not match the ledger, is not signed by its node, or omits a record.
    case receiptInvalid = "receipt-invalid"
    case timestampInvalid = "timestamp-invalid"
    /// A node's response is malformed, not signed by it, or for another request.
    case answerInvalid = "answer-invalid"
    /// A node says that something is left.
    case present
}

/// An erasure as its certificate shows it.
package struct ProvenErasure: Sendable {
    package let id: Digest
    /// What the ledger says: records, ground, who decided and when.
    package let state: WireErasureState
    package let holders: [Holder]
    package let proof: ProofReport
    /// The time of the timestamp, where there is one and its authority is believed.
    package let stampedMs: UInt64?

    /// A member that held the records.
    package struct Holder: Sendable {
        package let member: Identifier
        package let node: Identifier
        let key: ParsedKey
        package let receipt: WireErasureReceipt

        /// Storage backends that the node could not check, and when each was removed. Any fragments
        /// left there are encrypted under destroyed keys.
        package var unasked: [(provider: String, leftMs: UInt64)] {
            receipt.providers.filter { $0.leftMs > 0 }.map { ($0.provider, $0.leftMs) }
        }

        /// Verifies the node's statement of absence. Returns how many backends it could not check.
        ///
        /// - Throws: ``ErasureRefusal``: `present` where something is left, `answerInvalid`.
        @discardableResult
        package func check(_ bytes: [UInt8], nonce: Identifier) throws(ErasureRefusal) -> Int {
            let signed = try? Wire.decode(
                WireSignedAnswer.self, from: bytes, what: "answer",
                limitBytes: CertificateFile.bytesMax)
            guard let answer = try? signed?.read(key: key), answer.network == receipt.network,
                answer.erasure == receipt.erasure, answer.node == receipt.node,
                Identifier(answer.nonce) == nonce, answer.versions == receipt.versions.count
            else {
                throw ErasureRefusal(
                    .answerInvalid, "the response of node \(node) is stale or not signed by it")
            }
            guard answer.present.isEmpty, answer.fragments == 0 else {
                throw ErasureRefusal(
                    .present,
                    "node \(node) still has \(answer.present.count) versions and "
                        + "\(answer.fragments) fragments")
            }
            return Int(answer.unasked)
        }
    }
}
