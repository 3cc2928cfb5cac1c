package import LedgerCore
package import LedgerRuntime
package import NodeSupport
import Synchronization

/// What is said of a record that was erased: that it was, and by which act.
package struct ErasedRecord: Hashable, Sendable {
    package let record: Identifier
    /// Type and id, as whoever asks names it.
    package let reference: String
    /// The certificate's id: that of the transaction that asked.
    package let erasure: Digest
    /// When it was decided, block time.
    package let decidedMs: UInt64
}

extension NodeError {
    /// Why there is nothing to read.
    package init(erased id: Digest) {
        self.init(
            .gone, "this record was permanently erased; its certificate is \(id)",
            hint: "GET /api/v1/erasures/\(id) shows the legal ground and who decided")
    }
}

extension LedgerState {
    /// Why there is nothing under an id: the record was erased, or there never was one.
    ///
    /// An id that a client chose is gone with the record: that it was there says something, too.
    package func missing(_ type: String, _ id: String) throws -> NodeError {
        guard let record = Identifier(hex: id), let erasure = try erasure(of: record) else {
            return NodeError(.notFound, "there is no \(type) with this id")
        }
        return NodeError(erased: erasure)
    }

    /// Whether a record was erased that had an id of the server's, or was a copy that had to go, or
    /// a medicine that was deleted. Nobody can say any more how sensitive it was: what is derived
    /// from it stays as it is.
    ///
    /// - Parameter found: what is here under the id.
    package func isGone(_ id: String, _ found: FoundRecord?) throws -> Bool {
        if let found { return found.row.deleted && found.row.type == "Medication" }
        guard let record = Identifier(hex: id) else { return false }
        return try erasure(of: record) != nil || self.record(record) != nil
    }

    /// What is known of an erased record.
    ///
    /// - Throws: `notFound` where no such record was erased.
    package func erased(_ type: String, _ id: String) throws -> ErasedRecord {
        guard let record = Identifier(hex: id), let id = try erasure(of: record),
            let erasure = try erasure(id)
        else { throw NodeError(.notFound, "there is no \(type) with this id") }
        return ErasedRecord(
            record: record, reference: "\(type)/\(record)", erasure: id,
            decidedMs: erasure.decidedMs)
    }
}

extension HistoryPage {
    /// The history of an erased record: its end.
    package init(erased record: ErasedRecord) {
        self.init(versions: [], total: 1, nextCursor: nil, erasure: record)
    }
}

extension WireErasureState {
    /// Whether a member has yet to report that it holds nothing of the records.
    package func awaits(_ member: Identifier) -> Bool {
        standing == .approved
            && holders.contains { Identifier($0.member) == member && $0.receipt.isEmpty }
    }
}
