import CairnKit
import Formulary

extension Notice.Kind {
    /// The `Type/id` of the medicine.
    static let allergyConflict = Notice.Kind(
        "allergy-conflict", isAwaited: true,
        headline: "A new allergy conflicts with a current medicine"
    ) { "a new allergy conflicts with a current medicine: cairn get \($0)" }
    /// The `Type/id` of the medicine.
    static let medicineHeld = Notice.Kind(
        "medicine-held", isAwaited: true, headline: "A prescription is on hold for a safety alert"
    ) { "a prescription is on hold for a safety alert: cairn get \($0)" }
    /// The `Type/id` of the medicine.
    static let medicineStopped = Notice.Kind(
        "medicine-reported-stopped", isAwaited: true,
        headline: "Another member reports a medicine as stopped"
    ) { "another member reports a medicine as stopped: cairn get \($0)" }
}

/// Notifies the doctor responsible for one of this member's current medicines of a later allergy,
/// or of another member's report that the medicine was stopped.
///
/// Notices are computed when an inbox is read, so writes cost nothing. The scan reads as the node,
/// and notifies only those who may read all the records concerned.
final class MedicineNotices: RecordNoticeSource {
    private struct Finding: Sendable {
        let notice: Notice
        let records: [Identifier]
        /// `nil` if no doctor here prescribed or recorded the medicine. Then all of them are told.
        let doctor: Identifier?
    }

    private struct Snapshot: Sendable {
        var findings: [Finding] = []
        /// Allergies without a conflict, and the subjects whose medicines were compared.
        var harmless: [VersionRow: [Identifier]] = [:]
        /// Prescriptions that were found not to be on hold.
        var cleared: Set<VersionRow> = []
        var freshUntil = ContinuousClock.now
    }

    /// How long after its cause a notice stays. The medication list goes on showing it.
    static let shownMs = Duration.days(30).signedMs
    /// The newest that are compared: an import may bring any number.
    private static let allergiesMax = 2_000
    /// The most new prescriptions that one scan checks. The next scan continues with the rest.
    private static let ordersMax = 20
    /// A scan's result is reused for this multiple of its duration, which bounds its CPU share.
    private static let reuseFactor = 10

    private let issuer: Issuer
    private let last = Mutex(Snapshot())
    private let turns = KeyedMutex()

    init(_ issuer: Issuer) { self.issuer = issuer }

    private var records: Records { issuer.records }
    private var nowMs: Int64 { Int64(clamping: issuer.access.clock()) }

    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        let caller = reader.request.caller
        guard caller.holds(.practitioner) else { return [] }
        let own = try await findings().filter { finding in
            try finding.doctor ?? caller.person == caller.person
                && finding.records.allSatisfy { record in
                    try records.index.found(record: record)
                        .map { try reader.judge($0, .read).decision.isPermitted } == true
                }
        }
        return Array(Set(own.map(\.notice)))
    }

    func address(of notice: Notice) -> String? {
        guard [.allergyConflict, .medicineStopped, .medicineHeld].contains(notice.kind) else {
            return nil
        }
        return FailureLog.attempt("finding a medicine's patient") {
            try records.index.subject(of: records.row(named: notice.about, type: nil).record)
                .flatMap { try records.index.records(ofSubject: $0, type: "Patient").first }
                .map { "/care/patients/\($0.fhirID)/medicines" }
        }
    }

    private func findings() async throws -> [Finding] {
        let turn = await turns.take(["look"])
        defer { turn.end() }
        let before = last.withLock { $0 }
        let start = ContinuousClock.now
        guard start >= before.freshUntil else { return before.findings }
        var next = Snapshot()
        let sinceMs = nowMs - Self.shownMs
        for (report, medicine) in try StopReport.all(sinceMs: sinceMs, in: records)
        where medicine.data.share == nil {
            await FailureLog.attempt("reading a stopped medicine") {
                guard let entry = try await current(medicine) else { return }
                next.findings.append(try finding(.medicineStopped, entry, report))
            }
        }
        let recent = DateMatch(.greaterOrEqual, lowMs: sinceMs, highMs: sinceMs)
        let query = IndexQuery(
            type: "AllergyIntolerance", clauses: [.lastUpdated(anyOf: [recent])],
            sort: .lastUpdatedDescending, limit: Self.allergiesMax)
        for allergy in try records.index.rows(query, in: .whole) {
            await FailureLog.attempt("comparing an allergy with medicines") {
                let subjects = try issuer.subjects(of: allergy)
                let isKnown = subjects.isEmpty || before.harmless[allergy.row] == subjects
                let found = isKnown ? [] : try await conflicts(with: allergy, of: subjects)
                if found.isEmpty { next.harmless[allergy.row] = subjects }
                next.findings += found
            }
        }
        try await findHolds(since: recent, before, &next)
        next.freshUntil = .now + (ContinuousClock.now - start) * Self.reuseFactor
        last.withLock { [next] in $0 = next }
        return next.findings
    }

    private func findHolds(since: DateMatch, _ before: Snapshot, _ next: inout Snapshot)
        async throws
    {
        let clauses: [IndexClause] = [
            .lastUpdated(anyOf: [since]), CopyMark.absent,
            .token(parameter: "status", anyOf: [.anySystem(code: "active")]),
        ]
        let orders = try records.index.rows(
            IndexQuery(
                type: "MedicationRequest", clauses: clauses, sort: .lastUpdatedDescending,
                limit: Self.allergiesMax), in: .whole)
        next.cleared = before.cleared.intersection(orders.map(\.row))
        let known = Set(before.findings.map(\.notice.about))
        let open = orders.filter { !before.cleared.contains($0.row) }
        for order in open.filter({ known.contains($0.row.reference) })
            + open.filter({ !known.contains($0.row.reference) }).prefix(Self.ordersMax)
        {
            await FailureLog.attempt("checking a prescription") {
                guard let entry = try await current(order),
                    let source = try await issuer.source(order.row.record),
                    try await issuer.isHeld(source)
                else {
                    next.cleared.insert(order.row)
                    return
                }
                next.findings.append(try finding(.medicineHeld, entry, order))
            }
        }
    }

    private func conflicts(with allergy: FoundRecord, of subjects: [Identifier]) async throws
        -> [Finding]
    {
        let over = ["cancelled", "completed", "stopped"].map(TokenMatch.anySystem)
        let clauses: [IndexClause] = [
            .subject(anyOf: subjects), .token(parameter: "status", anyOf: over, negated: true),
        ]
        var findings = [Finding]()
        for medicine in try MedicationList.types.flatMap({ try find($0, clauses) }) {
            guard medicine.data.share == nil,
                let first = try records.index.version(record: medicine.row.record, 1),
                first.lastUpdatedMs < allergy.row.lastUpdatedMs,
                let entry = try await current(medicine),
                try find("DetectedIssue", [medicine, allergy].map { naming($0, "implicated") })
                    .isEmpty
            else { continue }
            let stored = try await records.open(allergy.row, isDecided: true)
            for taken in [entry.stored] + entry.dispenses.filter(\.isSubstitute).map(\.stored) {
                let named = try await records.medicine(of: taken).map {
                    ProposedMedicine(text: $0.name)
                }
                let item = try named ?? ProposedMedicine(resource: taken.parsed())
                guard try item.conflicts(with: stored, issuer.access.services) else { continue }
                findings.append(try finding(.allergyConflict, entry, allergy, [taken.row.record]))
            }
        }
        return findings
    }

    private func current(_ medicine: FoundRecord) async throws -> MedicationEntry? {
        let rows = try find(DispenseRecord.type, [naming(medicine, "prescription")]).map(\.row)
        let dispenses = try await Dispense.byPrescription(records.open(rows, isDecided: true))
        let entry = try await MedicationEntry(
            records.open(medicine.row), nowMs: nowMs,
            dispenses: dispenses[medicine.row.reference] ?? [])
        return entry.state.isCurrent ? entry : nil
    }

    private func finding(
        _ kind: Notice.Kind, _ entry: MedicationEntry, _ cause: FoundRecord,
        _ others: [Identifier] = []
    ) throws -> Finding {
        let row = entry.stored.row
        let atMs = UInt64(clamping: cause.row.lastUpdatedMs)
        let requesters = try entry.json.reference("requester")?.literal
            .map { try records.index.people(behind: $0) }
        let doctor = try ((requesters ?? []) + [entry.stored.sidecar.author]).first {
            try issuer.access.listener($0, .treat)?.request.caller.holds(.practitioner) == true
        }
        return Finding(
            notice: Notice(kind: kind, atMs: atMs, about: row.reference),
            records: [row.record, cause.row.record] + others, doctor: doctor)
    }

    private func naming(_ found: FoundRecord, _ parameter: String) -> IndexClause {
        .reference(
            parameter: parameter,
            anyOf: [ReferenceMatch(type: found.row.type, id: found.row.fhirID)])
    }

    private func find(_ type: String, _ clauses: [IndexClause]) throws -> [FoundRecord] {
        try records.index.rows(IndexQuery(type: type, clauses: clauses, limit: .max), in: .whole)
    }
}
