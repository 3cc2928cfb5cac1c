package import LedgerCore
import NodeSupport

/// Lists that show by themselves that nothing is left out.
extension AccessLog {
    /// All receipts that a patient had under the root that a proof shows; `nil` where that root is
    /// older than so many receipts. Blocking.
    ///
    /// - Parameters:
    ///   - toldBytes: of what other members told. Beyond that there are hashes, of the oldest.
    ///   - showsReaders: whether it says who read; it has a hash for that otherwise.
    ///   - withheld: why a receipt is not shown; it counts all the same.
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
            var (room, toldRoom) = (AccessListFile.bytesMax / 2, toldBytes)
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
                // What was told has room of its own.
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

    /// Reads receipts one by one; neighbours lie in one batch.
    struct Reader {
        let journal: AccessJournal
        let map: AccessMap
        var last: AccessJournal.Batch?

        mutating func read(
            _ key: [UInt8], _ ordinal: UInt64
        ) throws -> (bytes: [UInt8], receipt: WireAccessReceipt) {
            let place = try map.place(of: key, ordinal)
            let batch = try last?.position == place.batch ? last : journal.batch(at: place.batch)
            last = batch
            guard let batch, place.index < batch.receipts.count else {
                throw NodeError(
                    .damaged, "an audit event is missing from its place in the audit log")
            }
            return batch.receipts[place.index]
        }
    }
}
