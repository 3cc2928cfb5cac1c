package import LedgerCore
package import SwiftProtobuf

/// The key-value state that a contract reads and writes: the applied ledger state, overlaid with
/// the current block's writes.
///
/// Writes stay in memory until the block is committed, and later reads in the block see them.
/// Values are usually Protocol Buffers messages.
///
/// ```swift
/// let key = StateKey.release(id)
/// guard var entry = try state.value(key, as: WireReleaseState.self) else {
///     throw Refusal(.unknownRelease)
/// }
/// entry.standing = .refused
/// state.set(key, entry)
/// ```
///
/// The ledger runs each transaction inside ``attempt(_:)``, which rolls back its writes if the
/// contract throws. Attempts do not nest, so a contract must not start one itself. Make new keys
/// with `StateKey(contract:_:)`, which keeps contracts from colliding.
package struct StateOverlay {
    private let base: ([UInt8]) throws -> [UInt8]?
    private let baseMembers: () throws -> [Identifier]
    private var written: [ByteKey: Written] = [:]
    /// The undo log of the current attempt, oldest first.
    private var undo: [(key: ByteKey, before: Written?)] = []
    let memo = BlockMemo()
    /// The contracts that this program runs.
    package let contracts: ContractRegistry

    /// An entry that the block wrote.
    private struct Written {
        /// `nil`: removed.
        let value: [UInt8]?
        /// The applied state's value, if already read; `.some(nil)` means absent.
        let applied: [UInt8]??
    }

    /// - Parameters:
    ///   - base: reads the applied state, which must stay as it is while this overlay lives.
    ///   - members: all members that have an entry there, in any order.
    package init(
        contracts: ContractRegistry, base: @escaping ([UInt8]) throws -> [UInt8]?,
        members: @escaping () throws -> [Identifier]
    ) {
        self.contracts = contracts
        self.base = base
        baseMembers = members
    }

    /// A state without entries.
    package init(emptyWith contracts: ContractRegistry) {
        self.init(contracts: contracts, base: { _ in nil }, members: { [] })
    }

    /// The fuel that programs have used in this block, by account. A refusal does not undo it.
    package var blockFuel: [[Identifier]: Int] {
        get { memo.fuel }
        nonmutating set { memo.fuel = newValue }
    }

    /// All members, sorted.
    func members() throws -> [Identifier] {
        let here = written.keys.compactMap { StateKey.memberID(inKey: $0.bytes) }
        return Set(try baseMembers() + here).sorted()
    }

    /// The value of a key, `nil` where there is none.
    package func value(_ key: StateKey) throws -> [UInt8]? {
        if let written = written[key.key] { return written.value }
        let bytes = try base(key.bytes)
        if !key.isShared { memo.applied[key.key] = .some(bytes) }
        return bytes
    }

    /// The decoded value of a key, or `nil` if there is none. Only contracts write the state, so a
    /// value that does not decode is corrupt.
    package func value<Message: SwiftProtobuf.Message>(
        _ key: StateKey, as type: Message.Type
    ) throws -> Message? {
        if !key.isShared || memo.hasWrittenShared, let written = written[key.key] {
            return try written.value.map { try Wire.entry(type, from: $0) }
        }
        if key.isShared {
            if let known = memo.entries[key.key] as? Message { return known }
            if memo.absent.contains(key.key) { return nil }
        }
        let applied = try base(key.bytes)
        memo.applied[key.key] = .some(applied)
        guard let bytes = applied else {
            if key == .contracts || key == .authorities { memo.absent.insert(key.key) }
            return nil
        }
        let message: Message =
            if let decoder = memo.decoder { try decoder.decode(bytes, of: key) } else {
                try Wire.entry(type, from: bytes)
            }
        if key.isShared { memo.entries[key.key] = message }
        return message
    }

    /// The decoded value, given the prefetched `applied` bytes.
    func value<Message: SwiftProtobuf.Message>(
        _ key: StateKey, as type: Message.Type, applied: [UInt8]?
    ) throws -> Message? {
        if let written = written[key.key] {
            return try written.value.map { try Wire.entry(type, from: $0) }
        }
        return try applied.map { try Wire.entry(type, from: $0) }
    }

    /// Writes an entry.
    package mutating func set(_ key: StateKey, _ message: some SwiftProtobuf.Message) {
        write(key, Written(value: Wire.encode(message), applied: nil))
    }

    /// Writes an entry that is already encoded.
    package mutating func set(_ key: StateKey, encoded value: [UInt8]) {
        write(key, Written(value: value, applied: nil))
    }

    /// Whether this is the state of a private channel, and not of main.
    package func isChannel() throws -> Bool { try value(.salt) != nil }

    /// Writes an entry whose value in the applied state, `applied`, has already been read.
    mutating func set(
        _ key: StateKey, _ message: some SwiftProtobuf.Message, applied: [UInt8]?
    ) {
        write(key, Written(value: Wire.encode(message), applied: .some(applied)))
    }

    /// Removes an entry.
    package mutating func remove(_ key: StateKey) {
        write(key, Written(value: nil, applied: nil))
    }

    private mutating func write(_ key: StateKey, _ entry: Written) {
        undo.append((key.key, written.updateValue(entry, forKey: key.key)))
        if key.isShared { memo.sharedChanged() }
    }

    /// Runs `body`, and rolls back its writes if it throws.
    package mutating func attempt(_ body: (inout StateOverlay) throws -> Void) throws {
        undo.removeAll(keepingCapacity: true)
        do {
            try body(&self)
        } catch {
            for (key, before) in undo.reversed() { written[key] = before }
            memo.undone()
            throw error
        }
    }

    /// Runs a further attempt; if it returns a refusal, the attempt before it is undone too.
    mutating func continueAttempt(_ body: (inout StateOverlay) throws -> RefusalReason?) rethrows
        -> RefusalReason?
    {
        let earlier = undo
        guard let refusal = try body(&self) else { return nil }
        for (key, before) in earlier.reversed() { written[key] = before }
        memo.undone()
        return refusal
    }

    /// The block's writes, sorted by key. The digest in the block header covers them.
    package var writes: [StateWrite] {
        sorted.map { StateWrite(key: $0.key, value: $0.entry.value) }
    }

    /// Everything written, sorted by key, with what the applied state has there.
    func changes() throws -> [(write: StateWrite, applied: [UInt8]?)] {
        try sorted.map { _, key, entry in
            (StateWrite(key: key, value: entry.value), try applied(key, entry))
        }
    }

    /// An entry's value in the applied state. Contracts read nearly every entry before they write
    /// it, so this rarely has to read the store.
    private func applied(_ key: [UInt8], _ entry: Written) throws -> [UInt8]? {
        if let known = entry.applied { return known }
        if let known = memo.applied[ByteKey(key)] { return known }
        return try base(key)
    }

    /// The entries sorted by key, comparing an eight-byte prefix first for speed.
    private var sorted: [(start: UInt64, key: [UInt8], entry: Written)] {
        written.map { (StateOverlay.start(of: $0.key.bytes), $0.key.bytes, $0.value) }.sorted {
            $0.start == $1.start ? $0.key.lexicographicallyPrecedes($1.key) : $0.start < $1.start
        }
    }

    /// The first eight bytes as a number; a shorter key ends with zeros.
    private static func start(of key: [UInt8]) -> UInt64 {
        var start: UInt64 = 0
        for place in 0..<8 { start = start << 8 | UInt64(place < key.count ? key[place] : 0) }
        return start
    }
}
