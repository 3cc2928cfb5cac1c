package import CairnKit
import FoundationEssentials

/// What a node says on the ledger about an erasure, under its own stamp.
extension Eraser {
    /// Claims in one transaction, as many as the contract takes.
    private static let claimsAtOnce = 8_192

    /// Ends the claims that the records took and still hold. Where one was let go, as the condition
    /// of a record that was deleted, another record may have it by now.
    func endClaims(
        _ claims: [Data], of erasure: WireErasureState, _ id: Digest
    ) async throws {
        let records = Set(erasure.records)
        let claims = try claims.filter { claim in
            // One that has run out is still there.
            let held = try Digest(claim).flatMap {
                try reader.state.claim($0, of: identity.member, nowMs: 0)
            }
            return held.map { records.contains($0.record) } ?? false
        }
        for start in stride(from: 0, to: claims.count, by: Eraser.claimsAtOnce) {
            var command = WireErasureCommand()
            command.report.erasure = id.bytes.field
            command.report.claims = Array(
                claims[start..<min(start + Eraser.claimsAtOnce, claims.count)])
            try await submit(.erasure, Wire.encode(command))
        }
    }

    /// Signs what was destroyed, keeps it, and puts its digest on the ledger.
    func report(_ plan: ErasurePlan, _ work: ErasureWork?, _ id: Digest) async throws {
        try await report(sign(plan, work, id), id)
    }

    /// Puts the digest of a signed receipt on the ledger.
    func report(_ receipt: Digest, _ id: Digest) async throws {
        var command = WireErasureCommand()
        command.report.erasure = id.bytes.field
        command.report.receipt = receipt.bytes.field
        try await submit(.erasure, Wire.encode(command))
    }

    /// Says once more what was destroyed, where nobody is waited for but members that were struck:
    /// that ends the erasure.
    func reportAgain(_ erasure: WireErasureState, _ id: Digest) async throws {
        guard try reader.state.waitsForStruck(erasure, of: identity.member),
            let own = erasure.holders.first(where: { Identifier($0.member) == identity.member }),
            let receipt = Digest(own.receipt)
        else { return }
        try await report(receipt, id)
    }

    /// Erasures that are over once this node reports again, where blocks may have struck somebody.
    func waitingForStruck(after blocks: [ExecutedBlock]) throws -> [Digest] {
        let hasChanged = blocks.contains { block in
            block.writes.contains { StateKey.memberID(inKey: $0.key) != nil }
        }
        guard hasChanged else { return [] }
        return try reader.state.openErasures()
            .filter { try reader.state.waitsForStruck($0.1, of: identity.member) }.map(\.0)
    }

    /// Signs what was destroyed and keeps it; gives what the ledger will name it by.
    func sign(_ plan: ErasurePlan, _ work: ErasureWork?, _ id: Digest) throws -> Digest {
        let signed: WireSignedReceipt
        // One that was signed before a crash may be on its way to the ledger.
        if let kept = try receipts.read(id), kept.unchecked?.node == identity.node.bytes.field {
            signed = kept
        } else {
            var receipt = try plan.receipt(of: work, in: vault, finishedMs: clock())
            // Another node of the member may have made the plan.
            receipt.node = identity.node.bytes.field
            signed = try WireSignedReceipt(receipt, signingWith: engine.stampKey)
            if try reader.state.hasCertificate(id) {
                try receipts.keep(signed, id)
            } else {
                try keep(signed, ofRemoval: id)
            }
        }
        CrashPoint.afterSigning.pass()
        return signed.digest
    }

    /// Hands in a command of this node itself; gives the transaction's id.
    @discardableResult
    package func submit(_ contract: Contracts.Name, _ command: [UInt8]) async throws -> Digest {
        let committed = try await engine.act(contract, command, nowMs: clock())
        // It was reported before, and the answer got lost.
        if let refusal = committed.refusal,
            ![.erasureClosed, .shareOver, .basisOver].contains(refusal)
        {
            throw LedgerProblem.error(refusal.rawValue)
        }
        return committed.receipt.transaction
    }

    /// Ends a basis that a node may end.
    package func end(_ basis: Digest, because reason: String) async throws {
        var command = WireBasisCommand()
        command.end.basis = basis.bytes.field
        command.end.reason = reason
        try await submit(.basis, Wire.encode(command))
    }
}

extension LedgerState {
    /// Whether an erasure of a member's records waits for others alone that were struck.
    func waitsForStruck(_ erasure: WireErasureState, of custodian: Identifier) throws -> Bool {
        guard erasure.standing == .approved, Identifier(erasure.member) == custodian else {
            return false
        }
        let waiting = erasure.holders.filter { $0.receipt.isEmpty }
            .compactMap { Identifier($0.member) }
        return try !waiting.isEmpty && waiting.allSatisfy { try member($0)?.isStruck == true }
    }
}
