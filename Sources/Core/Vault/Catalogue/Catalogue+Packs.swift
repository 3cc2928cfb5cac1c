import LedgerCore
import Synchronization

/// Catalogue support for rewriting packs: finding candidates and recording replacements.
extension Catalogue {
    /// Replaces packs with a merged one, durably and atomically. Does nothing and returns `false`
    /// if one of them has left the catalogue. Blocking.
    func merge(_ packs: [Identifier], into record: PackRecord) throws -> Bool {
        // Read before locking: verifying hundreds of records would stall writes.
        var old = try packs.compactMap(newest)
        return try order.withLock { _ in
            guard old.count == packs.count else { return false }
            for index in packs.indices {
                guard let row = try locations.row(of: packs[index]) else { return false }
                // The pack's fragments have moved since its record was read, so read it again.
                if row.offset != old[index].row.offset || row.file != old[index].row.file {
                    old[index] = (row, try self.record(of: packs[index]))
                }
            }
            let position = try log.append(record, merging: packs)
            try take(record, replacing: old.map(\.record), at: position)
            small.withLock { small in
                for pack in packs { small.remove(pack) }
            }
            hasReplaced.store(true, ordering: .releasing)
            note(record, at: position)
            return true
        }
    }

    /// A pack's row and record; `nil` where it is not kept.
    private func newest(_ pack: Identifier) throws -> (row: PackRow, record: PackRecord)? {
        guard let row = try locations.row(of: pack) else { return nil }
        return (row, try log.record(file: row.file, offset: row.offset))
    }

    /// The current location of a version's segment; `nil` if it is not in the catalogue.
    func location(of part: PackEntry) throws -> Location? { try locations.location(of: part) }

    /// Registers a pack as a merge candidate if it is small and not cold.
    func note(_ record: PackRecord, at position: CataloguePosition) {
        guard !locations.isCold(record) else { return }
        small.withLock {
            $0.note(record.pack, weight: record.weight, at: (position.file, position.offset))
        }
        arrangeWakeup.signal()
    }

    /// Scans the catalogue for small packs and fills in weights that older releases did not store.
    /// Blocking; writes continue meanwhile.
    func findSmall() throws {
        small.withLock { $0 = SmallPacks() }
        var last: Identifier?
        repeat {
            last = try order.withLock { _ in try findSmall(after: last) }
        } while last != nil
    }

    /// Scans one batch of rows; returns the cursor for the next.
    private func findSmall(after pack: Identifier?) throws -> Identifier? {
        var rows: [(pack: Identifier, row: PackRow)] = []
        try locations.rows(after: pack) {
            rows.append(($0, $1))
            return rows.count < Limits.packRows
        }
        var weighed: [(pack: Identifier, row: PackRow)] = []
        for (pack, row) in rows {
            var row = row
            if row.state == nil {
                let record = try record(of: pack)
                row.state = PackRow.State(
                    weight: record.weight, usedDay: locations.today(),
                    isCold: locations.isCold(record))
                weighed.append((pack, row))
            }
            guard let state = row.state, !state.isCold else { continue }
            small.withLock { $0.note(pack, weight: state.weight, at: (row.file, row.offset)) }
        }
        try locations.put(weighed)
        return rows.count < Limits.packRows ? nil : rows.last?.pack
    }

    /// At most `limit` matching packs, oldest first. Blocking.
    func packs(
        limit: Int, where isOne: (PackRow.State) -> Bool
    ) throws -> [MergePlan.Candidate] {
        var found: [(row: PackRow, candidate: MergePlan.Candidate)] = []
        try locations.rows { pack, row in
            if let state = row.state, isOne(state) {
                found.append((row, MergePlan.Candidate(pack: pack, weight: state.weight)))
            }
            return found.count < limit
        }
        return found.sorted {
            ($0.row.file, $0.row.offset) < ($1.row.file, $1.row.offset)
        }.map(\.candidate)
    }

    /// Notes that packs were read today. Blocking.
    func noteUse(of packs: Set<Identifier>) throws {
        let today = locations.today()
        for pack in packs {
            // One at a time: writes wait meanwhile.
            try order.withLock { _ in
                guard var row = try locations.row(of: pack), let state = row.state,
                    state.usedDay < today
                else { return }
                row.state?.usedDay = today
                try locations.put([(pack, row)])
            }
        }
    }

    /// Up to `limit` replaced packs, without entries, that await deletion from a backend. An empty
    /// name selects those whose deletion has not been attempted.
    func replaced(at provider: String, limit: Int) throws -> [PackRecord] {
        var records: [PackRecord] = []
        try locations.replaced(at: provider) {
            records.append($0.withoutEntries)
            return records.count < limit
        }
        return records
    }

    /// Queues for deletion the fragments of a pack that never entered the catalogue.
    func leave(_ record: PackRecord) throws {
        try locations.leave(record)
        hasReplaced.store(true, ordering: .releasing)
    }
}

/// Packs that are small enough to be merged. Rows that a crash lost are found by `findSmall`.
struct SmallPacks: Sendable {
    private struct Entry: Sendable {
        let weight: Int
        let place: (file: UInt64, offset: Int)
    }

    private var entries: [Identifier: Entry] = [:]
    /// Whether small packs were omitted because of `Limits.smallPacks`.
    private(set) var lacksSome = false

    /// `place` is the position of the catalogue record, which orders packs by age.
    mutating func note(_ pack: Identifier, weight: Int, at place: (file: UInt64, offset: Int)) {
        guard weight < Limits.smallPackBytes else { return }
        guard entries.count < Limits.smallPacks else {
            lacksSome = true
            return
        }
        entries[pack] = Entry(weight: weight, place: place)
    }

    mutating func remove(_ pack: Identifier) { entries[pack] = nil }

    /// The oldest first.
    var inOrder: [MergePlan.Candidate] {
        entries.sorted {
            let left = $0.value.place
            let right = $1.value.place
            return (left.file, left.offset) < (right.file, right.offset)
        }.map { MergePlan.Candidate(pack: $0.key, weight: $0.value.weight) }
    }

    /// Whether the packs' count or total weight is enough to plan a merge.
    var mayMerge: Bool {
        entries.count >= Limits.tinyPacks
            || entries.values.reduce(0) { $0 + $1.weight } >= Limits.mergedBytes
    }
}
