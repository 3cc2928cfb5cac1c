import ChainStore
package import LedgerCore
import NodeSupport

/// Lists of audit events with a proof of completeness.
extension AccessLog {
    /// All of a patient's audit events under the root in a proof; `nil` if that root covers fewer
    /// than `receipts` events. Blocking.
    ///
    /// - Parameters:
    ///   - toldBytes: size limit for forwarded events; older ones are reduced to hashes.
    ///   - showsReaders: whether readers are named or only hashed.
    ///   - withheld: why an event is not shown; it still counts.
    package func list(
        of subject: Identifier, proof: [UInt8], covering receipts: UInt64,
        toldBytes: Int = AccessListFile.bytesMax / 4, showsReaders: Bool,
        withheld: (WireAccessReceipt) throws -> String?
    ) throws -> WireAccessList? {
        let entry = try ProofFile.read(proof).state
        guard entry.present else { return nil }
        let state = try Wire.decode(
            WireAccessRootState.self, from: [UInt8](entry.value), what: "audit log root",
            limitBytes: WireLimit.headerBytes)
        guard state.receipts >= receipts, let root = Digest(state.root) else { return nil }
        let key = AccessChain.key(of: subject.bytes)
        return try folded { map in
            guard let (path, count) = try map.proof(of: key, under: root) else { return nil }
            var list = WireAccessList()
            list.version = AccessListFile.version
            list.subject = subject.bytes.field
            list.path = path.siblings.map { $0.bytes.field }
            if case .other(let other, let value) = path.place {
                list.otherPath = other.bytes.field
                list.otherValue = value.field
            }
            list.proof = proof.field
            var reader = Reader(journal: try journal, map: map)
            var room = AccessListFile.bytesMax / 2
            var toldRoom = toldBytes
            for ordinal in (0..<count).reversed() {
                var listed = WireListedAccess()
                let (bytes, receipt) = try reader.read(key, ordinal + 1)
                if receipt.hasTold { toldRoom -= bytes.count }
                let isTooMuch = receipt.hasTold && toldRoom < 0
                if let because = try withheld(receipt) ?? (isTooMuch ? "room" : nil) {
                    listed.digest = AccessChain.digest(of: receipt).bytes.field
                    listed.because = because
                } else if showsReaders {
                    listed.receipt = bytes.field
                } else {
                    let (rest, reader) = receipt.withoutReader
                    listed.receipt = Wire.encode(rest).field
                    listed.reader = reader.bytes.field
                }
                // Forwarded events have their own size limit.
                let shown = receipt.hasTold ? 0 : listed.receipt.count
                room -= shown + listed.digest.count + listed.reader.count
                guard room > 0 else {
                    throw NodeError(
                        .tooLarge, "this patient's audit events do not fit into one list")
                }
                list.entries.append(listed)
            }
            list.entries.reverse()
            return list
        }
    }

    /// Reads events one by one, caching the last batch.
    struct Reader {
        let journal: AccessJournal
        let map: AccessMap
        var last: AccessJournal.Batch?

        mutating func read(
            _ key: [UInt8], _ ordinal: UInt64
        ) throws -> (bytes: [UInt8], receipt: WireAccessReceipt) {
            let place = try map.place(of: key, ordinal)
            return try read(at: place)
        }

        mutating func read(
            at place: (batch: ChainPosition, index: Int)
        ) throws -> (bytes: [UInt8], receipt: WireAccessReceipt) {
            let batch = try last?.position == place.batch ? last : journal.batch(at: place.batch)
            last = batch
            guard let batch, place.index < batch.receipts.count else {
                throw NodeError(
                    .damaged, "an audit event is missing from its place in the audit log")
            }
            let event = batch.receipts[place.index]
            return (event.bytes, try event.receipt)
        }
    }
}
