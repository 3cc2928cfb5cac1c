import FoundationEssentials
package import LedgerCore
import Synchronization

/// Withdrawals and objections that are in effect at this node, and not on the ledger yet.
///
/// `LedgerState.basis` and `share` show them. Block execution never does.
package final class LocalBases: Sendable {
    /// Who ended one, when and why.
    package typealias Ending = (author: Identifier, atMs: UInt64, reason: String)

    private let endings = Mutex<[Digest: Ending]>([:])
    private let opened = Mutex<[Digest: WireBasisState]>([:])

    /// By the ids of their transactions.
    package var objections: [Digest: WireBasisState] { opened.withLock { $0 } }

    /// How many there are.
    package var count: Int { objections.count + endings.withLock { $0.count } }

    /// Adds an objection, or removes it.
    package func setObjection(_ entry: WireBasisState?, _ id: Digest) {
        opened.withLock { $0[id] = entry }
    }

    /// By the consent's id.
    package subscript(id: Digest) -> Ending? {
        get { endings.withLock { $0[id] } }
        set { endings.withLock { $0[id] = newValue } }
    }

    /// An entry with its local ending, which is looked up first because it is removed once the
    /// ledger has it.
    func applied<Entry: EndableEntry>(_ id: Digest, to read: () throws -> Entry?) rethrows -> Entry?
    {
        guard let ending = self[id] else { return try read() }
        guard var entry = try read() else { return nil }
        if entry.endedBy.isEmpty {
            entry.endedBy = ending.author.bytes.field
            entry.endedMs = ending.atMs
            entry.endedBecause = ending.reason
        }
        return entry
    }
}

protocol EndableEntry {
    var endedBy: Data { get set }
    var endedMs: UInt64 { get set }
    var endedBecause: String { get set }
}

extension WireBasisState: EndableEntry {}
extension WireShareState: EndableEntry {}
