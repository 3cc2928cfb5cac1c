package import LedgerCore

extension AccessLog {
    /// Visits one group of a patient's audit events, newest first, until `visit` returns `false`.
    /// Blocking.
    package func forEach(
        _ group: EventGroup, of subject: Identifier, sinceMs: UInt64,
        _ visit: (WireAccessReceipt) throws -> Bool
    ) throws {
        guard try journal.last != nil else { return }
        let map = try folded { $0 }
        let key = AccessChain.key(of: subject.bytes)
        var reader = Reader(journal: try journal, map: map)
        var before = UInt64.max
        while group != .ordinary, let place = try map.place(of: key, in: group, before: before) {
            let event = try reader.read(at: place).receipt
            guard event.atMs >= sinceMs, try visit(event) else { return }
            before = event.number
        }
        // The map does not list ordinary events, nor those that an earlier release folded.
        let unlisted = try group == .ordinary ? map.access(of: key).count : map.ungrouped(of: key)
        for ordinal in (0..<unlisted).reversed() {
            let event = try reader.read(key, ordinal + 1).receipt
            guard event.atMs >= sinceMs, try EventGroup(event) != group || visit(event) else {
                return
            }
        }
    }
}
