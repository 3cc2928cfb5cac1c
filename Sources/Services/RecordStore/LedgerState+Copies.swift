import Contracts
package import LedgerCore
package import LedgerRuntime
import NodeSupport

extension LedgerState {
    /// Refuses to read a copy whose share has ended, or whose record was erased.
    ///
    /// - Parameter inForce: shares just found to be in force, which are not looked up again.
    package func requireShared(_ sidecar: Sidecar, nowMs: UInt64, inForce: Set<Digest> = []) throws
    {
        guard let origin = sidecar.origin else { return }
        if let erasure = try erasure(of: sidecar.record) { throw NodeError(erased: erasure) }
        if inForce.contains(origin.share) { return }
        guard let share = try share(origin.share), !share.isOver(atMs: nowMs) else {
            throw NodeError(
                .gone, "member \(origin.custodian) no longer shares this record",
                hint: "ask that member")
        }
    }
}
