import ClientKit
import Contracts
import Contracts
import LedgerCore
import StandardContracts
import Testing

/// Snapshots and audits of three members, who have voted for more than two thirds by proposal.
@Suite("The finality quorum beyond proofs") struct QuorumTests {
    private let ledger: ProofLedger
    private let keys: [NoteKey]
    /// Cosigned by two, while that was enough.
    private let before: Checkpoint

    init() throws {
        let ledger = try ProofLedger(memberCount: 3)
        self.ledger = ledger
        keys = ledger.members.map(ledger.noteKey)
        before = try ledger.checkpoint(cosigners: 2)
        let intent = try ledger.vote(Act.setQuorum(.twoThirds)).intent.bytes
        try ledger.append(try ledger.approvals(Act.propose(intent), by: ledger.home))
        let second = ledger.members[1]
        try ledger.append(
            try ledger.approvals(Act.approve(Intent.id(of: intent)), by: second), of: second)
        // A snapshot may then leave out the bodies of the blocks before.
        ledger.passedMs += 3_600_000
        try ledger.append([])
    }

    private func audit(cosigners: Int, _ trust: ProofTrust) throws -> AuditReport {
        var head = WireAuditHead()
        head.genesis = ledger.genesis.bytes.field
        head.channel = ProofLedger.channel
        head.fromHeader = ledger.blocks[0].block.headerBytes.field
        head.edge = ledger.blocks[0].tip.log.edge.map { $0.bytes.field }
        head.toHeight = UInt64(ledger.blocks.count - 1)
        let known = AuditDiff.Known(
            from: before, to: try ledger.checkpoint(cosigners: cosigners), trust: trust)
        var diff = try AuditDiff(head: Wire.encode(head), known: known)
        for kept in ledger.blocks.dropFirst() { try diff.add(kept.block.bytes) }
        return try diff.finish()
    }

    @Test func anAuditAsksEachCheckpointForItsOwnQuorum() throws {
        for trust in [ProofTrust.genesis(ledger.genesis.bytes), .keys(keys)] {
            let report = try audit(cosigners: 3, trust)
            #expect(report.events.map(\.kind) == ["quorum-changed"])
            #expect(report.from.signatures == "2 of 3 (given)")
            let refusal = #expect(throws: AuditRefusal.self) { try audit(cosigners: 2, trust) }
            #expect(refusal?.reason == .notTrusted)
        }
        #expect(throws: AuditRefusal.self) {
            try audit(cosigners: 3, .keys(keys, quorum: .twoThirds))
        }
    }

    /// An audit runs no contracts, so it cannot tell whether a proposal's own policy was met.
    @Test func anAuditSaysWhenItCannotTellTheQuorum() throws {
        let intent = try ledger.vote(Act.setQuorum(.majority)).intent.bytes
        let proposal = Act.propose(intent, needing: .role(.practitioner))
        try ledger.append(try ledger.approvals(proposal, by: ledger.home))
        let second = ledger.members[1]
        try ledger.append(
            try ledger.approvals(Act.approve(Intent.id(of: intent)), by: second), of: second)
        let report = try audit(cosigners: 2, .genesis(ledger.genesis.bytes))
        #expect(report.events.map(\.kind) == ["quorum-changed", "quorum-undetermined"])
    }

    private func snapshot(cosigners: Int, omitsVote: Bool) throws -> [UInt8] {
        var manifest = WireSnapshotManifest()
        let height = UInt64(ledger.blocks.count - 1)
        manifest.version = SnapshotFile.version
        manifest.genesis = ledger.genesis.bytes.field
        manifest.channel = ProofLedger.channel
        manifest.height = height
        manifest.stateHeight = height
        manifest.rootHeight = height
        manifest.firstBody = omitsVote ? height : 0
        manifest.checkpoint = Array(try ledger.checkpoint(cosigners: cosigners).note.utf8).field
        var blocks = WireSnapshotBlocks()
        for kept in ledger.blocks {
            var wire = WireSnapshotBlock()
            if kept.header.height >= manifest.firstBody {
                wire.block = kept.block.bytes.field
            } else {
                let placed = ledger.placed.filter { $0.block == kept.header.height }
                wire.header = kept.block.headerBytes.field
                wire.digests = placed.flatMap(\.transaction.digest.bytes).field
                wire.ids = placed.flatMap(\.transaction.id.bytes).field
                wire.indices = [UInt8](repeating: 0, count: 4 * placed.count).field
            }
            blocks.blocks.append(wire)
        }
        var entries = WireSnapshotEntries()
        let sorted = ledger.state.sorted {
            StateTree.path(of: $0.key).bytes.lexicographicallyPrecedes(
                StateTree.path(of: $1.key).bytes)
        }
        entries.entries = sorted.map { key, value in
            var entry = WireSnapshotEntry()
            entry.key = key.field
            entry.value = value.field
            return entry
        }
        var writer = SnapshotWriter()
        var bytes = writer.bytes(.manifest(manifest))
        bytes += writer.bytes(.blocks(blocks))
        bytes += writer.bytes(.entries(entries))
        return bytes + writer.end(entries: UInt64(sorted.count))
    }

    @Test(arguments: [
        (3, false, "holds"), (2, false, "quorum-missing"), (2, true, "membership-invalid"),
    ])
    func aSnapshotNeedsTheQuorumOfItsState(cosigners: Int, omitsVote: Bool, verdict: String) throws
    {
        var rest = try snapshot(cosigners: cosigners, omitsVote: omitsVote)[...]
        var found = "holds"
        do {
            _ = try SnapshotVerifier(trust: .keys(keys), contracts: .standard).verify { count in
                defer { rest = rest.dropFirst(count) }
                return Array(rest.prefix(count))
            }
        } catch let refusal as SnapshotRefusal {
            found = refusal.reason.rawValue
        }
        #expect(found == verdict)
    }
}
