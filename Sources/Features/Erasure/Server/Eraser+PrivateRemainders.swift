import CLIKit
import Contracts
import LedgerCore
import LedgerRuntime
import RecordStore

/// Names the private records that follow erased ones, and that this node cannot erase yet.
extension Eraser: RemainderSource {
    package func remainders(after erased: ErasedSet) throws -> [Remainder] {
        let state = reader.state
        let left = try index.privateRecords(following: erased.records.sorted()).map(\.row.record)
            .filter { try state.erasure(of: $0) == nil }
        guard !left.isEmpty else { return [] }
        let what = Counted.text(left.count, "dependent record")
        guard try NodeRecords.areActive(state.overlay) else {
            let reason =
                "nobody can read them, and they are erased once version 4 of the records "
                + "contract runs: cairn network activate"
            return [Remainder(what, because: reason)]
        }
        let isHeld = try left.map { try state.recordGuard($0) }
            .contains { !$0.holds.isEmpty || !$0.asked.isEmpty }
        return [Remainder(what, isHeld: isHeld)]
    }
}
