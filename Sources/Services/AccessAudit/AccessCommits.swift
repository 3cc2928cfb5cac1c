import Contracts
import FoundationEssentials
import LedgerCore
package import LedgerRuntime
package import NodeSupport
import RecordStore

/// Commits the root of a node's audit log to the ledger, under the node's signature.
package struct AccessCommits: Sendable {
    package let engine: LedgerEngine
    private var state: LedgerState { engine.state }
    package let identity: NodeIdentity
    package let clock: @Sendable () -> UInt64

    package init(
        engine: LedgerEngine, identity: NodeIdentity,
        clock: @escaping @Sendable () -> UInt64
    ) {
        self.engine = engine
        self.identity = identity
        self.clock = clock
    }

    /// This node's last root on the ledger.
    func known() throws -> WireAccessRootState? { try state.accessRoot(of: identity.node) }

    /// Puts a root onto the ledger; one that covers more may be there already.
    ///
    /// - Parameter isRestarted: whether the journal does not go on from the root that is there.
    func submit(_ head: AccessMap.Head, isRestarted: Bool) async throws {
        guard
            try ContractVersions.isActive(
                Contracts.Name.access.rawValue, Contracts.version, state.overlay)
        else {
            throw NodeError(
                .unavailable, "the access contract is not active on the ledger yet",
                hint: "the members activate it with `cairn network activate`")
        }
        var command = WireAccessCommand()
        command.commit.receipts = head.receipts
        command.commit.root = head.root.bytes.field
        command.commit.restarted = isRestarted
        let committed = try await engine.act(.access, Wire.encode(command), nowMs: clock())
        guard let refusal = committed.refusal else { return }
        if refusal == .receiptsBehind, try known()?.receipts ?? 0 >= head.receipts { return }
        throw LedgerProblem.error(refusal.rawValue)
    }
}
