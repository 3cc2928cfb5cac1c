package import LedgerCore
package import LedgerRuntime
package import NodeSupport
import Synchronization

/// An erased record and the erasure that removed it.
package struct ErasedRecord: Hashable, Sendable {
    package let record: Identifier
    /// `Type/id`, as the caller named it.
    package let reference: String
    /// The certificate's id, which is the id of the requesting transaction.
    package let erasure: Digest
    /// The block time of the decision.
    package let decidedMs: UInt64
}

extension NodeError {
    /// The error for reading an erased record.
    package init(erased id: Digest) {
        self.init(
            .gone, "this record was permanently erased; its certificate is \(id)",
            hint: "GET /api/v1/erasures/\(id) shows the legal ground and who decided")
    }
}

extension LedgerState {
    /// The error for an unknown id: the record was erased, or never existed.
    ///
    /// A client-chosen id reads as never used after erasure, since its existence is revealing too.
    package func missing(_ type: String, _ id: String) throws -> NodeError {
        guard let record = Identifier(hex: id), let erasure = try erasure(of: record) else {
            return NodeError(.notFound, "there is no \(type) with this id")
        }
        return NodeError(erased: erasure)
    }

    /// Whether a record is an erased one with a server-assigned id, a removed copy or a deleted
    /// Medication. Its sensitivity is then unknown, so derived records keep their labels.
    ///
    /// - Parameter found: the record under this id, if any.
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
    /// The history of an erased record, which lists only the erasure.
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
