import CairnKit

/// Names the private records that follow erased ones, and that this node cannot erase yet.
extension Eraser: RemainderSource {
    package func remainders(after erased: ErasedSet) throws -> [Remainder] {
        let state = reader.state
        let left = try index.privateRecords(following: erased.records.sorted())
            .filter { try state.erasure(of: $0.row.record) == nil }
        guard !left.isEmpty else { return [] }
        let what = Counted.text(left.count, "dependent record")
        guard try NodeRecords.areActive(state.overlay) else {
            let reason =
                "NOT erased, only hidden, until the members run `cairn network activate` for "
                + "version 4 of the records contract"
            return [Remainder(what, because: reason)]
        }
        let isHeld = try services[PrivateRecordEraser.self].unguarded(left).count < left.count
        return [Remainder(what, isHeld: isHeld)]
    }
}
