import Contracts
import LedgerCore
import Testing

@testable import ClientKit

/// The voter set, as seen by an auditor who compares two states of a log.
@Suite("Members in an audit") struct AuditDirectoryTests {
    @Test func memberRemovedByProposalHasNoVote() throws {
        let ledger = try ProofLedger(memberCount: 5)
        var directory = try AuditDirectory(ledger.genesis, channel: ProofLedger.channel)
        let state = AuditReport.State(height: 0, size: 0, root: .zero, timeMs: 0, signatures: "")
        var report = AuditReport(
            network: ledger.network, channel: ProofLedger.channel, from: state, to: state)
        func take(_ command: WireApprovalsCommand, by member: ProofLedger.Member) throws {
            let transaction = try ledger.transaction(
                by: member.person, key: member.personKey, contract: "approvals",
                command: Wire.encode(command))
            directory.note(transaction, from: member.node, height: 1, into: &report)
        }
        for (index, left) in [(4, 4), (3, 3)] {
            let home = ledger.home
            let intent = try ledger.transaction(
                by: home.person, key: home.personKey, contract: "members",
                command: Act.strike(ledger.members[index].id), version: 3
            ).intent.bytes
            var proposal = WireApprovalsCommand()
            var approval = WireApprovalsCommand()
            proposal.propose.intent = intent.field
            approval.approve.intent = Intent.id(of: intent).bytes.field
            try take(proposal, by: home)
            try take(approval, by: ledger.members[1])
            // Two are no majority, however often one of them says it.
            try take(approval, by: ledger.members[1])
            #expect(directory.keys.count == left + 1)
            try take(approval, by: ledger.members[2])
            #expect(directory.keys.count == left)
        }
        #expect(report.events.map(\.kind) == ["member-struck", "member-struck"])
    }
}
