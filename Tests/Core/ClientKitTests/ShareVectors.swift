import ClientKit
import Contracts
import FoundationEssentials
import LedgerCore
import SwiftProtobuf

/// "This share was in force", "it had ended", "there was none", and what a server may say instead.
enum ShareVectors {
    static func all() throws -> [ProofVector] {
        var list = ProofVectorList()
        let ledger = try ProofLedger(memberCount: 2)
        func add(
            _ name: String, _ reason: ProofRefusal.Reason?, _ proof: WireProof,
            _ alter: (inout WireProvenState) -> Void = { _ in }
        ) {
            var proof = proof
            alter(&proof.state)
            list.add(name, reason, ProofFile.bytes(proof), trust: ledger.genesis.bytes)
        }
        let opened = try ledger.share(with: ledger.members[1].id)
        let share = StateKey.share(opened.id).bytes
        try ledger.append(opened)
        let inForce = try ledger.stateProof(share)
        add("share-in-force", nil, inForce)
        add("no-such-share", nil, try ledger.stateProof(StateKey.share(Fresh.digest()).bytes))
        add("share-in-force-shown-as-none", .stateMismatch, inForce) {
            $0.present = false
            $0.value = Data()
        }
        try ledger.append(try ledger.end(opened.id))
        let ended = try ledger.stateProof(share)
        add("share-ended", nil, ended)
        add("ended-share-shown-in-force", .stateMismatch, ended) { $0.value = inForce.state.value }

        let brief = try ledger.share(with: ledger.members[1].id, untilMs: ledger.nowMs + 1_500)
        try ledger.append(brief)
        for _ in 0..<2 { try ledger.append(try ledger.entry()) }
        add("share-over", nil, try ledger.stateProof(StateKey.share(brief.id).bytes))
        return list.vectors
    }
}

extension ProofLedger {
    /// The first member's practitioner lets another member read.
    fileprivate func share(
        with member: Identifier, untilMs: UInt64 = 0
    ) throws -> UnverifiedTransaction {
        var command = WireSharingCommand()
        command.share.grantee = member.bytes.field
        command.share.handles = [Fresh.identifier().bytes.field]
        command.share.operations = ["read"]
        command.share.purpose = "treat"
        command.share.untilMs = untilMs
        command.share.terms = Fresh.digest().bytes.field
        return try sharing(command)
    }

    fileprivate func end(_ share: Digest) throws -> UnverifiedTransaction {
        var command = WireSharingCommand()
        command.end.share = share.bytes.field
        command.end.reason = "withdrawn"
        return try sharing(command)
    }

    private func sharing(_ command: WireSharingCommand) throws -> UnverifiedTransaction {
        try transaction(
            by: home.person, key: home.personKey, contract: "sharing",
            command: Wire.encode(command))
    }
}
