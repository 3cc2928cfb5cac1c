import Contracts
package import LedgerRuntime
import NodeSupport

extension LedgerState {
    /// Refuses to read a copy whose share is over, or whose record was erased.
    package func requireShared(_ sidecar: Sidecar, nowMs: UInt64) throws {
        guard let origin = sidecar.origin else { return }
        if let erasure = try erasure(of: sidecar.record) { throw NodeError(erased: erasure) }
        guard let share = try share(origin.share), !share.isOver(atMs: nowMs) else {
            throw NodeError(
                .gone, "member \(origin.custodian) no longer shares this record",
                hint: "ask that member")
        }
    }
}
