import CairnKit
import Erasure
import FoundationEssentials

/// Files that their custodian has replaced or deleted. Nobody hands a new version over unasked: a
/// file comes because a shared record names it, and that need not change with it.
extension ShareReceiver {
    /// Records that are remembered; what is beyond is found at the next start.
    private static let replacedMax = 65_536

    /// Takes note of applied blocks.
    func note(_ blocks: [ExecutedBlock]) throws {
        guard table.mayHaveCopies else { return }
        for outcome in blocks.flatMap(\.outcomes)
        where outcome.refusal == nil && outcome.node != identity.node
            && outcome.transaction.intent.contract == Contracts.Name.records.rawValue
        {
            let writes = try RecordsCommand.writes(outcome.transaction.intent.command)
            note(writes.filter { $0.previous > 0 }.map(\.record))
        }
    }

    /// Takes note of all copies of files: blocks may have come that nobody looked at.
    func noteFiles() throws {
        try vault.keystore.forEachCopy { if $0.namedBy != nil { note([$0.record]) } }
    }

    private func note(_ records: [Identifier]) {
        replaced.withLock { replaced in
            replaced.formUnion(records.prefix(max(0, ShareReceiver.replacedMax - replaced.count)))
        }
    }

    /// Asks again for files that were replaced.
    func renewFiles() async throws {
        // Taken out first: what is replaced once more meanwhile is noted again.
        let noted = replaced.withLock { replaced in
            defer { replaced = [] }
            return replaced
        }
        guard !noted.isEmpty else { return }
        do { try await renew(noted) } catch {
            replaced.withLock { $0.formUnion(noted) }
            throw error
        }
    }

    private func renew(_ noted: Set<Identifier>) async throws {
        let files = try noted.filter(isOlderFile)
        guard !files.isEmpty else { return }
        let turn = await turns.take(Eraser.copies)
        defer { turn.end() }
        for (share, wanted) in try wanted(files) { try want(wanted, of: share) }
    }

    /// Whether there is a copy of a file, and the ledger knows a newer version.
    private func isOlderFile(_ record: Identifier) throws -> Bool {
        guard let row = try index.current(record: record), row.type == "Binary" else {
            return false
        }
        return try state.record(record)?.version ?? 0 > row.version
    }

    private func wanted(_ files: Set<Identifier>) throws -> [Digest: [WireWantedFile]] {
        var wanted: [Digest: [WireWantedFile]] = [:]
        func add(_ record: Identifier, _ namedBy: Identifier, _ share: Digest) {
            var file = WireWantedFile()
            file.record = record.bytes.field
            file.namedBy = namedBy.bytes.field
            wanted[share, default: []].append(file)
        }
        // These go first: the record with which a file came may name another one by now.
        for file in try files.compactMap({ try index.current(record: $0) }) {
            for naming in try index.found(naming: file) {
                if let share = naming.data.share { add(file.record, naming.row.record, share) }
            }
        }
        for copy in try vault.keystore.copies(where: { files.contains($0.record) }) {
            if let namedBy = copy.namedBy { add(copy.record, namedBy, copy.share) }
        }
        return wanted
    }

    /// For whoever has the turn.
    private func want(_ files: [WireWantedFile], of share: Digest) throws {
        guard var kept = try vault.keystore.kept(share) else { return }
        kept.progress.files = ShareReceiver.joined(kept.progress.files, files)
        try vault.keystore.keep(kept, of: share)
    }

    /// Files that are asked for, each once, and no more than there is room for.
    static func joined(
        _ known: [WireWantedFile], _ more: [WireWantedFile]
    ) -> [WireWantedFile] {
        var files = known
        var records = Set(known.map(\.record))
        for file in more where files.count < filesMax && records.insert(file.record).inserted {
            files.append(file)
        }
        return files
    }
}
