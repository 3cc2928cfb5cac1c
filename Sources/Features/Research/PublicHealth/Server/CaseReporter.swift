import CairnKit
import FoundationEssentials
import Sharing

/// Files a report for each of this member's cases, shares it with the authority, and keeps it in
/// step with its source. Every step may be repeated, so a restart neither drops nor doubles one.
final class CaseReporter: Sendable {
    private enum Job: Hashable {
        /// Schedules the others for every authority.
        case everything
        case report(to: Identifier)
        case migrate(from: Identifier)
    }

    let reports: PatientRecordStore<FiledReport>
    let access: AccessControl
    private let duties: ReportingDuties
    private let questions: CaseQuestions
    let calls: MemberCalls
    private let disclosures: Disclosures
    private let queue: RetryQueue<Job>
    /// By authority, the records that changed since its last job. Without an entry all may have.
    private let changed = Mutex<[Identifier: Set<Identifier>]>([:])
    /// By authority, why its last job failed.
    private let problems = Mutex<[Identifier: String]>([:])
    /// By duty, when the texts of results were last searched.
    private let searchedMs = Mutex<[Digest: Int64]>([:])
    /// By authority, the substance-use records that were found to be possible cases.
    private let withheld = Mutex<[Identifier: Set<Identifier>]>([:])

    /// With more changes than this it is quicker to search the index.
    private static let changesMax = 5_000
    /// Between two full comparisons, which find what no block tells, such as a copied Patient.
    private static let comparisonInterval = Duration.hours(6)
    /// A duty's time is the ordering node's, and a record's is this node's.
    private static let skewMs = Duration.minutes(1).signedMs
    /// A search of texts goes back this far before the last, for writes that were under way.
    private static let overlapMs = Duration.days(1).signedMs

    init(_ context: NodeContext, _ duties: ReportingDuties, _ questions: CaseQuestions) {
        self.questions = questions
        access = context.access
        self.duties = duties
        reports = PatientRecordStore(context)
        calls = context.services[MemberCalls.self]
        disclosures = context.services[ShareExchange.self].disclosures
        queue = RetryQueue("case-reports", context.services)
    }

    /// Asks an authority how many reports it holds, and says why that is not all of them.
    func progress(with authority: Identifier) async throws -> (reported: Int?, problem: String?) {
        let filed = try reports.rows(withKey: "\(authority)").count
        let problem = problems.withLock { $0[authority] }
        do {
            let held: Int = try await calls.ask(authority, CaseMessage.received, true)
            let waiting = held < filed ? "the authority holds \(held) of \(filed)" : nil
            var records = self.withheld.withLock { $0[authority] ?? [] }
            for finder in try finders() where finder.duty.authority == authority {
                let found = try finder.candidates().compactMap(access.records.index.found(record:))
                records.formUnion(try found.filter(finder.isWithheld).map(\.row.record))
            }
            let withheld = try records.sorted().compactMap(access.records.index.found(record:))
            let consent =
                "withheld as substance-use records (42 CFR 2.54); with the patient's "
                + "consent, report these by hand: "
                + withheld.map(\.row.reference).joined(separator: ", ")
            return (held, problem ?? waiting ?? (withheld.isEmpty ? nil : consent))
        } catch let error as NodeError { return (nil, problem ?? error.message) }
    }

    /// One for each authority that this member has ever reported to.
    private func finders() throws -> [CaseFinder] {
        let own = try duties.all().filter {
            try $0.member == access.member && duties.takesPart($0.authority)
        }
        return try Dictionary(grouping: own, by: \.authority).values.compactMap { all in
            let current = try all.last(where: duties.isInForce)
            guard let duty = current ?? all.last else { return nil }
            // A duty that replaced another goes on where that one began.
            var sinceMs = duty.basis.sinceMs
            for earlier in all.reversed() where !earlier.basis.isOver(atMs: sinceMs - 1) {
                sinceMs = min(sinceMs, earlier.basis.sinceMs)
            }
            let conditions = try current.flatMap(duties.conditions)
            return CaseFinder(
                records: access.records, duty: duty, conditions: conditions,
                judge: conditions.map { ResultJudge($0) },
                sinceMs: Int64(clamping: sinceMs) - Self.skewMs)
        }
    }

    /// A record that fails does not block the others.
    ///
    /// - Parameter changed: `nil` compares everything.
    private func reconcile(_ finder: CaseFinder, changed: Set<Identifier>?) async throws {
        let authority = "\(finder.duty.authority)"
        var sources = Set(
            try changed?.flatMap(finder.candidates(changedBy:)) ?? finder.candidates())
        let startMs = Int64(clamping: access.clock())
        if changed == nil {
            let lastMs = searchedMs.withLock { $0[finder.duty.id] } ?? 0
            sources.formUnion(try finder.mentions(writtenSinceMs: lastMs - Self.overlapMs))
        }
        let erased = try changed?.filter { try access.state.erasure(of: $0) != nil }
        let keys = erased?.map { FiledReport.key(authority, "\($0)") } ?? [authority]
        var problem: (any Error)?
        for found in try keys.flatMap({ try reports.rows(withKey: $0) }) {
            do {
                if let filed = try await reports.open([found]).first?.value {
                    sources.formUnion(filed.filing.sources)
                } else {
                    // End the share, so that the authority's copy is destroyed even while a legal
                    // hold keeps this record.
                    try await disclosures.end(topic: found.row.record, because: "source-erased")
                }
            } catch { problem = problem ?? error }
        }
        for found in try changed == nil ? questions.store.rows(withKey: authority) : [] {
            do {
                let question = try await questions.store.open([found]).first?.value
                if let source = question?.filing.sources.first { sources.insert(source) }
            } catch { problem = problem ?? error }
        }
        for source in sources {
            try Task.checkCancellation()
            do { try await update(source, finder) } catch { problem = problem ?? error }
        }
        if let problem { throw problem }
        if changed == nil { searchedMs.withLock { $0[finder.duty.id] = startMs } }
    }

    /// Reports what somebody has decided.
    func follow(_ question: CaseQuestion) {
        guard let authority = Identifier(hex: question.authority) else { return }
        changed.withLock { $0[authority]?.formUnion(question.filing.sources) }
        queue.add(.report(to: authority))
    }

    /// - Parameter unshared: the report that only the authority has.
    func update(_ source: Identifier, _ finder: CaseFinder, unshared: FiledReport? = nil)
        async throws
    {
        let authority = finder.duty.authority
        let key = FiledReport.key("\(authority)", "\(source)")
        let entry = try await reports.get(key)
        let asked = try await questions.store.all(withKey: key).map(\.value)
        var remarks = CaseFinder.Remarks()
        let finding = try await finder.finding(
            source, known: entry?.value ?? unshared, asked: asked, remarks: &remarks)
        try await questions.replace(asked, with: remarks.questions)
        withheld.withLock { [remarks] all in
            all[authority]?.remove(source)
            if remarks.isWithheld { all[authority, default: []].insert(source) }
        }
        switch finding {
        case nil: return
        case .report(let filed):
            if let entry, entry.value.report != filed.report, let subject = entry.found.data.subject
            {
                // A share's hand-over is logged once, and an amendment is a further disclosure.
                let receipt = finder.duty.receipt(
                    .export, of: subject, [source], atMs: access.clock())
                try await access.log.keep([receipt])
            }
            let record =
                if let entry, entry.value == filed { entry.row.record } else {
                    try await reports.put(filed).record
                }
            // The audience is no person's id, so no rule opens the copy: `CaseRegister` alone does.
            try await disclosures.open(
                Disclosure(
                    [record], to: .person(authority), at: authority, for: .pubhlth, on: .required,
                    topic: record, duty: Digest(hex: filed.duty)))
        case .retraction(let reason):
            try await announceRetraction(of: "\(source)", to: authority, because: reason)
            guard let entry else { return }
            try await disclosures.end(topic: entry.row.record, because: "retracted")
            try await reports.remove(entry.value.filing.name)
            // It may be another patient's case now.
            try await update(source, finder)
        }
    }

    func announceRetraction(
        of source: String, to authority: Identifier, because reason: String
    )
        async throws
    {
        let retraction = CaseMessage.Retraction(source: source, reason: reason)
        let _: Bool = try await calls.ask(authority, CaseMessage.retract, retraction)
    }

    private func perform(_ job: Job) async throws {
        switch job {
        case .everything:
            changed.withLock { $0 = [:] }
            for authority in try finders().map(\.duty.authority) {
                queue.add(.report(to: authority))
                queue.add(.migrate(from: authority))
            }
            queue.add(.everything, after: Self.comparisonInterval)
        case .migrate(let authority):
            for finder in try finders() where finder.duty.authority == authority {
                try await migrate(finder)
            }
        case .report(let authority):
            let records = changed.withLock { $0.updateValue([], forKey: authority) }
            do {
                for finder in try finders() where finder.duty.authority == authority {
                    try await reconcile(finder, changed: records)
                }
                problems.withLock { $0[authority] = nil }
            } catch {
                changed.withLock { $0[authority] = nil }
                let problem = (error as? NodeError)?.message ?? "the node failed"
                problems.withLock { $0[authority] = problem }
                throw error
            }
        }
    }
}

extension CaseReporter: PrimaryWorker {
    func run(_ environment: WorkerEnvironment) async {
        await queue.run(startingWith: [.everything]) { job in
            guard job == .everything || environment.servesRecords() else {
                throw NodeError(.unavailable, "the node has not caught up with the ledger yet")
            }
            try await perform(job)
        }
    }
}

extension CaseReporter: BlockObserver {
    var stage: BlockStage { .workers }

    func note(_ blocks: [ExecutedBlock]) throws {
        let own = try duties.all().filter { $0.member == access.member }
        guard !own.isEmpty else { return }
        var records = Set<Identifier>()
        var isEverything = false
        for outcome in blocks.lazy.flatMap(\.outcomes) where outcome.refusal == nil {
            let intent = outcome.transaction.intent
            if intent.contract == Contracts.Name.records.rawValue {
                records.formUnion(try RecordsCommand.writes(intent.command).map(\.record))
            } else if let id = try ShareTable.changed(outcome.transaction) {
                isEverything = isEverything || own.contains { $0.id == id }
            }
        }
        for key in blocks.lazy.flatMap(\.writes).map(\.key)
        where key.starts(with: StateKey.erasurePrefix) {
            let erasure = try Digest(key.dropFirst()).flatMap { try access.state.erasure($0) }
            records.formUnion(erasure?.records.compactMap { Identifier($0) } ?? [])
        }
        guard isEverything || !records.isEmpty else { return }
        for authority in Set(own.map(\.authority)) {
            changed.withLock { [records, isEverything] all in
                all[authority]?.formUnion(records)
                if isEverything || all[authority]?.count ?? 0 > Self.changesMax {
                    all[authority] = nil
                }
            }
            queue.add(.report(to: authority))
        }
    }
}
