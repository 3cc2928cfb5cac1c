package import Contracts
import FHIR
package import Identity
import LedgerCore
import LedgerRuntime

/// A feature's step that has both records and a ledger command.
extension Records {
    /// Validates and plans a resource under an id, as `update` does, without committing it.
    package func planUpdate(type: String, id: String, body: [UInt8], _ request: WriteRequest)
        async throws -> PlannedWrite
    {
        let resource = try parse(body)
        let planner = try planner(request)
        try planner.validate(resource, type: type)
        let target = try planner.updateTarget(type: type, id: id, ifMatch: nil, position: 0)
        return try await plan(target, resource, planner)
    }

    /// Commits a few writes on a person's behalf and a command of this node, as a `JointCommit`.
    /// On a ledger without that rule the writes go first, and stay if the command is refused.
    ///
    /// - Returns: why the ledger refused the writes or the command; `nil` if it accepted both.
    package func commit(
        _ writes: [PlannedWrite], by caller: Caller, with command: [UInt8],
        to contract: Contracts.Name
    ) async throws -> RefusalReason? {
        try requireOnline()
        let engine = committer.engine
        let intent = committer.intentBytes(writes, WriteRequest(caller: caller, reader: nil))
        var joined: ReceivedIntent?
        if try JointCommit.isActive(state.overlay) {
            joined = try engine.ownIntent(
                contract, command, nonce: JointCommit.nonce(joining: Intent.id(of: intent)),
                nowMs: clock())
        }
        do {
            _ = try await committer.commit(
                writes, intentBytes: intent, stamps: [], caller: caller, idempotency: nil,
                joined: joined)
        } catch let refusal as LedgerRefusal {
            return RefusalReason(refusal.reason)
        }
        return joined == nil ? try await engine.act(contract, command, nowMs: clock()).refusal : nil
    }
}

extension PlannedWrite {
    /// The version as it will be read.
    package var stored: StoredVersion {
        StoredVersion(row: row, sidecar: sidecar, content: content)
    }
}
