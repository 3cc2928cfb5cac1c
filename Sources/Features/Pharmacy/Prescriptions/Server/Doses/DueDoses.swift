package import CairnKit

extension Notice.Kind {
    /// The `Type/id` of the Patient.
    static let doseOmitted = Notice.Kind(
        "dose-omitted", isAwaited: true, headline: "A dose was omitted"
    ) { "a dose was omitted for \($0): see the ward round in the console" }
    /// Stands for the patients who get no line of their own.
    static let dosesUnrecorded = Notice.Kind(
        "doses-unrecorded", isAwaited: true,
        headline: "Many inpatients have doses that were omitted or not recorded"
    ) { _ in "many inpatients have doses that were omitted or not recorded: see the ward round" }
    /// For all the patients whom it concerns.
    static let dosesUntimed = Notice.Kind(
        "doses-untimed", isAwaited: true,
        headline: "Omitted doses may go unreported until the clinic's profile has a time zone"
    ) { _ in "omitted doses may go unreported: have an administrator set the clinic's time zone" }
}

/// The inpatients' charts for the ward round, and the doctors' notices of omitted doses. It renews
/// the charts before they expire, so that a nurse does not wait for the safety checks of all beds.
package struct DueDoses: BackgroundWorker, RecordNoticeSource {
    /// The kinds of its notices.
    package static let noticeKinds: [Notice.Kind] = [.doseOmitted, .dosesUnrecorded, .dosesUntimed]

    private static let pause = Duration.seconds(30)
    /// More patients than a doctor has on a ward. Beyond that, the cause is not a single dose.
    static let noticesMax = 30

    private let list: Worklist<Inpatients>
    private let omissions: Worklist<OmittedDoseRule>

    package init(_ context: NodeContext) {
        let inpatients = Inpatients(access: context.access)
        list = Worklist(inpatients, context)
        omissions = Worklist(OmittedDoseRule(inpatients: inpatients), context)
    }

    /// By the record of the stay. A chart that cannot be renewed now is left out.
    package func charts() async throws -> [Identifier: InpatientChart] {
        var entries = try await list.entries()
        if !list.isComplete { try entries.removeAll { try $0.item.isStale(list.rule.access) } }
        return Dictionary(uniqueKeysWithValues: entries.map { ($0.found.row.record, $0.item) })
    }

    /// The FHIR ids of a person's visits whose omitted doses the doctors are told of.
    package func visitsWithOmissions(of subjects: [Identifier]) async throws -> [String] {
        let entries = try await omissions.entries { entry in
            subjects.contains { $0 == entry.found.data.subject }
        }
        return entries.filter { !$0.item.findings.isEmpty }.map { $0.found.row.fhirID }
    }

    /// One for each patient. If they are too many, those whose doses nobody records here, and then
    /// the oldest, share one.
    package func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        let caller = reader.request.caller
        guard caller.holds(.practitioner) else { return [] }
        let onRound = reader.forRound()
        var patients = Set<String>()
        var all = [(notice: Notice, item: OmittedDoseRule.Item)]()
        var untimed = [Notice]()
        for (_, item) in try await omissions.entries() {
            if untimed.isEmpty, let order = try item.untimed.first(where: onRound.mayRead) {
                let atMs = UInt64(clamping: order.row.lastUpdatedMs)
                untimed = [Notice(kind: .dosesUntimed, atMs: atMs, about: "ward-round")]
            }
            let first = try item.findings.first {
                try ($0.doctors.isEmpty || $0.doctors.contains(caller.person))
                    && onRound.mayRead($0.order)
            }
            guard let first, patients.insert(item.patient).inserted else { continue }
            let notice = Notice(
                kind: .doseOmitted, atMs: UInt64(clamping: first.atMs), about: item.patient)
            all.append((notice, item))
        }
        guard all.count > Self.noticesMax else { return untimed + all.map { $0.notice } }
        let newest = all.filter { $0.item.needsOwnLine }.sorted { $0.notice.atMs > $1.notice.atMs }
        let certain: [Notice] = newest.filter { !$0.item.isDoubtful }.map { $0.notice }
        let doubtful: [Notice] = newest.filter { $0.item.isDoubtful }.map { $0.notice }
        let own = certain + doubtful
        let sinceMs = all.map { $0.notice.atMs }.min() ?? nowMs
        return untimed + Array(own.prefix(Self.noticesMax))
            + [Notice(kind: .dosesUnrecorded, atMs: sinceMs, about: "ward-round")]
    }

    /// The page on which a doctor decides, or the round.
    package func address(of notice: Notice) -> String? {
        if notice.kind == .dosesUnrecorded || notice.kind == .dosesUntimed { return "/care/round" }
        guard notice.kind == .doseOmitted else { return nil }
        return "/care/patients/\(notice.about.trimmingPrefix("Patient/"))/omitted"
    }

    /// Renews what time has outdated.
    package func run(_ environment: WorkerEnvironment) async {
        while (try? await Task.sleep(for: Self.pause)) != nil {
            await FailureLog.attempt("renewing the ward round") {
                _ = try await omissions.entries()
                let oldMs =
                    Int64(clamping: list.rule.access.records.clock()) - InpatientChart.lifeMs / 2
                // One at a time, so that a request waits for one at most.
                for (stay, chart) in try await charts() where chart.readMs < oldMs {
                    list.review([stay])
                    _ = try await list.entries { _ in false }
                }
            }
        }
    }
}
