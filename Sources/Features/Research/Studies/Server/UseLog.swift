import AuditReports
import CairnKit
import StudiesContract

/// Which queries used which patients' data at this member.
///
/// A query writes one encrypted file, with the patients who joined or left since the study's last
/// query, and one audit event that names no patient and has the file's digest. A patient's own
/// audit events are derived from the files when their access log is opened.
final class UseLog: Sendable {

    private struct Contents {
        /// Of the files.
        var revision: UInt64
        /// By study, the oldest first.
        var uses: [Identifier: [WireStudyUse]] = [:]
        var newestMs: UInt64 = 0
        /// The patients of each study's last use, by `Selection.version`.
        var versions: [Identifier: Digest] = [:]
    }

    private let access: AccessControl
    let files: UseFiles
    let gate = MigrationGate()
    /// Read when it is first needed.
    private let contents = Mutex<Contents?>(nil)
    private let turns = KeyedMutex()

    init(_ context: NodeContext) throws {
        access = context.access
        files = try UseFiles(context)
    }

    func record(_ participants: Participants, query: Digest, isExport: Bool) async throws {
        try await gate.pass()
        let study = participants.study
        var use = WireStudyUse()
        use.study = study.id.bytes.field
        use.query = query.bytes.field
        use.isExport = isExport
        let bytes = try withContents { contents in
            use.atMs = max(access.clock(), contents.newestMs + 1)
            if contents.versions[study.id] != participants.version {
                var before = Set<UInt64>()
                for earlier in contents.uses[study.id] ?? [] {
                    before.subtract(earlier.removed)
                    before.formUnion(earlier.added)
                }
                use.added = participants.selection.marks.filter { before.remove($0) == nil }
                use.removed = before.sorted()
            }
            try files.write(use)
            contents.revision = files.revision
            contents.uses[study.id, default: []].append(use)
            contents.newestMs = use.atMs
            contents.versions[study.id] = participants.version
            return Wire.encode(use)
        }
        var receipt = receipt(of: study.id, study.entry, isExport: isExport)
        receipt.evidence = Digest.sha256(bytes).bytes.field
        try await access.log.keep([receipt])
    }

    /// When each study used a patient's data, the oldest use first.
    func uses(of subject: Identifier) throws -> [Identifier: [(atMs: UInt64, isExport: Bool)]] {
        try withContents { $0.uses }.reduce(into: [:]) { found, study in
            let mark = ResearchToken.mark(try ResearchToken.choice(subject, study.key))
            var isIn = false
            for use in study.value {
                isIn = isIn ? !use.removed.hasSorted(mark) : use.added.hasSorted(mark)
                if isIn, !use.isPart {
                    found[study.key, default: []].append((use.atMs, use.isExport))
                }
            }
        }
    }

    private func receipt(of id: Identifier, _ study: WireStudyState, isExport: Bool)
        -> WireAccessReceipt
    {
        var receipt = WireAccessReceipt()
        receipt.atMs = access.clock()
        receipt.salt = WireAccessReceipt.freshSalt()
        receipt.person = study.researcher
        receipt.member = study.sponsor
        receipt.roles = [Role.researcher.rawValue]
        receipt.purpose = PurposeOfUse.hresch.rawValue
        receipt.kind = (isExport ? AccessNote.Kind.export : .listing).rawValue
        receipt.rule = StudyQueries.rule
        receipt.basis = id.bytes.field
        return receipt
    }

    // MARK: Files

    private func withContents<Result>(_ body: (inout Contents) throws -> Result) throws -> Result {
        try gate.requireOpen()
        return try contents.withLock { kept in
            if kept?.revision != files.revision { kept = nil }
            // After a failed write, only the disk knows whether the file is there.
            var contents = try kept.take() ?? read()
            let result = try body(&contents)
            kept = contents
            return result
        }
    }

    private func read() throws -> Contents {
        var contents = Contents(revision: files.revision)
        for use in try files.all() {
            contents.uses[try Identifier(field: use.study, of: "study"), default: []].append(use)
            contents.newestMs = use.atMs
        }
        return contents
    }
}

extension UseLog: ErasureParticipant {
    /// Takes erased Patients out of all uses.
    func erase(_ records: [Identifier], for erasure: Digest) throws {
        let index = access.records.index
        let subjects = try records.filter { try index.current(record: $0)?.type == "Patient" }
            .compactMap(index.subject(of:))
        guard !subjects.isEmpty else { return }
        func withoutThem(_ use: WireStudyUse) throws -> WireStudyUse {
            let study = try Identifier(field: use.study, of: "study")
            let marks = try subjects.map { ResearchToken.mark(try ResearchToken.choice($0, study)) }
            var use = use
            use.added.removeAll(where: marks.contains)
            use.removed.removeAll(where: marks.contains)
            return use
        }
        // A replica gets today's files from its primary.
        guard access.services.all((any NodeRole).self).allSatisfy(\.isPrimary) else {
            return try Self.rewriteUnconverted(at: access, withoutThem)
        }
        try gate.requireOpen()
        try contents.withLock { kept in
            kept = nil
            try files.rewrite(withoutThem)
        }
    }
}

extension UseLog: DeferredAuditSource {
    /// One event for each study, day and kind of use, so that research buries no other read.
    func enterEvents(of subject: Identifier) async throws {
        try await gate.pass()
        let turn = await turns.take(["\(subject)"])
        defer { turn.end() }
        let all = try uses(of: subject)
        guard let firstMs = all.values.compactMap(\.first?.atMs).min() else { return }
        var entered: [Identifier: UInt64] = [:]
        // A clock may have been set back since the first use.
        _ = try access.log.receipts(of: subject, newest: 1) {
            entered.count >= all.count || $0.atMs + Duration.days(1).ms < firstMs
        } where: { receipt in
            if let queries = StudyQueries(receipt), let study = Identifier(receipt.basis),
                all[study] != nil
            {
                entered[study] = entered[study] ?? queries.lastMs
            }
            return false
        }
        var receipts: [(lastMs: UInt64, receipt: WireAccessReceipt)] = []
        for (id, uses) in all {
            guard let study = try access.state.overlay.study(id) else { continue }
            let days = Dictionary(grouping: uses.filter { $0.atMs > entered[id] ?? 0 }) {
                [CivilDate.dayNumber(ms: $0.atMs), $0.isExport ? 1 : 0]
            }
            for day in days.values {
                guard let first = day.first, let last = day.last else { continue }
                var receipt = receipt(of: id, study, isExport: last.isExport)
                receipt.subject = subject.bytes.field
                receipt.evidence =
                    StudyQueries(firstMs: first.atMs, lastMs: last.atMs, count: UInt64(day.count))
                    .evidence.field
                receipts.append((last.atMs, receipt))
            }
        }
        try await access.log.keep(receipts.sorted { $0.lastMs < $1.lastMs }.map(\.receipt))
    }
}

extension [UInt64] {
    /// Binary search.
    fileprivate func hasSorted(_ value: UInt64) -> Bool {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if self[middle] < value { low = middle + 1 } else { high = middle }
        }
        return low < count && self[low] == value
    }
}
