package import LedgerCore

/// What one block wrote that the state tree does not hold yet.
package struct Unsealed: Hashable, Sendable {
    package let height: UInt64
    /// One for each entry that the block wrote.
    package let changes: [StateTree.Change]

    package init(height: UInt64, changes: [StateTree.Change]) {
        self.height = height
        self.changes = changes
    }
}

/// A state root with what the store keeps of the tree that leads to it.
package struct SealedState: Sendable {
    package let root: Digest
    /// This version's pages. They MAY be stored at any time before `rows`, because nothing
    /// references them yet and recomputing gives the same bytes.
    package var pages: [StateTree.PageWrite]
    /// The rows that publish the root, stored with the block whose header carries it.
    package let rows: [StateTree.PageWrite]
}

/// A deferred state root computation, whose result a later header will carry.
///
/// The tree is updated concurrently with the following blocks, so that none of them waits for it
/// under full load.
package struct BegunSeal: Sendable {
    /// The block whose state it is.
    package let height: UInt64
    /// The changes since the previous root, up to this block, oldest first.
    package let blocks: [Unsealed]

    /// The root, and the pages that lead to it.
    ///
    /// - Parameters:
    ///   - page: reads stored pages.
    ///   - finished: where it is given, takes pages as soon as they are final; the result has the
    ///     others.
    package func sealed(
        page: @escaping ([UInt8]) throws -> [UInt8]?,
        finished: (([StateTree.PageWrite]) throws -> Void)? = nil
    ) throws -> SealedState {
        var update = StateTreeUpdate(version: height, read: page, finished: finished)
        let root = try update.apply(newest)
        return SealedState(root: root, pages: update.pages, rows: update.rootRows)
    }

    /// The newest change of each entry, by path.
    private var newest: [StateTree.Change] {
        if blocks.count <= 1 { return blocks.first?.changes ?? [] }
        let all = blocks.flatMap(\.changes)
        let order = all.indices.sorted {
            all[$0].path == all[$1].path ? $0 < $1 : all[$0].path < all[$1].path
        }
        return order.indices.compactMap { place in
            let change = all[order[place]]
            let isLast = place + 1 == order.count || all[order[place + 1]].path != change.path
            return isLast ? change : nil
        }
    }
}

/// A header's state root and the pages to store with it.
struct HeaderState {
    var root: Digest?
    /// The age of `root` in blocks.
    var lag: UInt64 = 0
    var pages: [StateTree.PageWrite]
}

extension LedgerTip {
    /// Records a block's changes and computes a state root as its batch demands. Changes are kept
    /// in rows until a header carries their root, so that a restart needs no replay.
    mutating func seal(
        _ seal: Batch.Seal, height: UInt64, changes: [StateTree.Change], by execution: Execution
    ) throws -> HeaderState {
        if !changes.isEmpty { unsealed.append(Unsealed(height: height, changes: changes)) }
        let row = changes.isEmpty ? [] : [UnsealedRow.write(height: height, changes)]
        switch seal {
        case .none: return HeaderState(pages: row)
        case .now: return try sealNow(height, execution)
        case .begin:
            let before = begun
            begun = BegunSeal(height: height, blocks: unsealed)
            unsealed = []
            guard let before else { return HeaderState(pages: row) }
            let done = try execution.sealed(before)
            let rows = before.blocks.map { UnsealedRow.clear(height: $0.height) }
            return HeaderState(
                root: done.root, lag: height - before.height,
                pages: done.pages + done.rows + rows + row)
        }
    }

    /// The root of this very block's state.
    private mutating func sealNow(
        _ height: UInt64, _ execution: Execution
    ) throws -> HeaderState {
        // This block's row was never written.
        var rows = unsealed.map(\.height).filter { $0 != height }
        var pages = [StateTree.PageWrite]()
        var read = execution.page
        if let begun {
            let before = try execution.sealed(begun)
            rows += begun.blocks.map(\.height)
            let all = before.pages + before.rows
            let written = Dictionary(uniqueKeysWithValues: all.map { ($0.name, $0.bytes) })
            // Omit the newest-root row, which this block's root replaces.
            pages = all.filter { $0.name != PageName.root }
            read = { name in
                if let bytes = written[name] { return bytes }
                return try execution.page(name)
            }
        }
        let done = try BegunSeal(height: height, blocks: unsealed).sealed(page: read)
        unsealed = []
        begun = nil
        return HeaderState(
            root: done.root,
            pages: pages + done.pages + done.rows
                + rows.sorted().map { UnsealedRow.clear(height: $0) })
    }

    /// Restores a deferred root computation at `height` from the loaded rows up to it.
    package mutating func begunSeal(at height: UInt64) {
        let blocks = unsealed.filter { $0.height <= height }
        unsealed.removeAll { $0.height <= height }
        begun = BegunSeal(height: height, blocks: blocks)
    }
}

/// Rows stored with the state-tree pages, each with one block's changes since the last root.
package enum UnsealedRow {
    /// First byte of a row's name; no page's name starts with it.
    package static let prefix: UInt8 = 0xff

    static func name(_ height: UInt64) -> [UInt8] {
        [prefix] + withUnsafeBytes(of: height.bigEndian) { [UInt8]($0) }
    }

    static func clear(height: UInt64) -> StateTree.PageWrite {
        StateTree.PageWrite(name: name(height), bytes: nil)
    }

    static func write(height: UInt64, _ changes: [StateTree.Change]) -> StateTree.PageWrite {
        var bytes = [UInt8]()
        bytes.reserveCapacity(
            changes.reduce(0) { $0 + StateKeyCoding.size($1.key[...]) + Digest.size })
        for change in changes {
            StateKeyCoding.append(change.key[...], to: &bytes)
            (change.leaf ?? .zero).withUnsafeBytes { bytes.append(contentsOf: $0) }
        }
        return StateTree.PageWrite(name: name(height), bytes: bytes)
    }

    /// Adds a stored row to a tip that is being read back; rows come in order of height.
    package static func read(
        name: [UInt8], bytes: [UInt8], into tip: inout LedgerTip
    ) throws(MalformedBytes) {
        guard name.count == 9, name[0] == prefix else {
            throw MalformedBytes("unsealed row", .badField)
        }
        var changes = [StateTree.Change]()
        var position = 0
        while position < bytes.count {
            let key = Array(try StateKeyCoding.take(from: bytes, &position))
            guard let leaf = Digest(bytes[position...].prefix(Digest.size)) else {
                throw MalformedBytes("unsealed row", .badField)
            }
            position += Digest.size
            changes.append(
                StateTree.Change(
                    key: key, path: StateTree.path(of: key), leaf: leaf == .zero ? nil : leaf))
        }
        tip.unsealed.append(
            Unsealed(
                height: name.dropFirst().reduce(0) { $0 << 8 | UInt64($1) }, changes: changes))
    }
}
