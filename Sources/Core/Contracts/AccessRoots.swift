package import LedgerCore

/// Records each node's root over its audit events, so that the holder of a list can prove that a
/// later one omits an event (docs/design/access-control.md).
package enum AccessRoots: LedgerContract {
    package static let name = Contracts.Name.access
    package static let admitsNodes = true

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        let command: WireAccessCommand = try Contracts.command(transaction.intent.command)
        guard case .commit(let commit) = command.command, Digest(commit.root) != nil else {
            throw Refusal(.malformed)
        }
        guard authority.author == authority.node else { throw Refusal(.policyNotMet) }
        let known = try state.value(
            .accessRoot(of: authority.node), as: WireAccessRootState.self)
        var entry = known ?? WireAccessRootState()
        if commit.restarted {
            let (restarts, overflow) = entry.restarts.addingReportingOverflow(1)
            guard !overflow else { throw Refusal(.malformed) }
            entry.restarts = restarts
        } else if let known {
            // Repeating the same root attests that there were no reads since.
            let isSame = commit.receipts == known.receipts && commit.root == known.root
            guard commit.receipts > known.receipts || isSame else {
                throw Refusal(.receiptsBehind)
            }
        }
        entry.member = authority.member.bytes.field
        entry.receipts = commit.receipts
        entry.root = commit.root
        entry.atMs = context.timeMs
        state.set(.accessRoot(of: authority.node), entry)
    }
}
