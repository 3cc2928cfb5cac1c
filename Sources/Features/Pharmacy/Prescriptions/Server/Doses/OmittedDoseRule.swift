import CairnKit

/// Lists each stay, and each other visit that owes a dose, with whom to tell of its omitted doses.
/// It runs no safety check, so that an inbox does not wait for the charts of the round.
struct OmittedDoseRule: WorklistRule {
    /// The omitted doses of one prescription.
    struct Finding: Sendable {
        let order: FoundRecord
        /// When the first counted as omitted.
        let atMs: Int64
        /// Its prescriber and the stay's doctors. If it is empty, every doctor is told.
        let doctors: Set<Identifier>
    }

    struct Item: Sendable {
        /// `Patient/id`.
        let patient: String
        /// The oldest first.
        let findings: [Finding]
        /// False for a stay on the round whose doses may all be recorded elsewhere.
        let needsOwnLine: Bool
        /// Whether its omitted doses may only seem so, because another system records them.
        let isDoubtful: Bool
        /// The prescriptions whose omitted doses cannot be told without the clinic's time zone.
        let untimed: [FoundRecord]
        /// When time alone may change it.
        let untilMs: Int64
        /// `PatientChanges.sequence` before an ended stay was read, since no write affects it.
        let sequence: UInt64?
    }

    static let name = "omitted-doses"
    /// A doctor who leaves, or loses access, is replaced after this long at the latest.
    private static let lifeMs = Duration.hours(1).signedMs

    /// The same for visits that have ended, which may be many.
    private static let endedLifeMs = Duration.days(1).signedMs
    /// A visit without a bed is first read only if something was prescribed this recently, so that
    /// visits which nobody has closed raise nothing.
    private static let recentMs = Duration.days(7).signedMs
    /// How long a doubtful stay is listed after its end. A hospital that records all doses
    /// elsewhere would otherwise have every past stay in its doctors' inboxes.
    private static let doubtMs = Duration.days(7).signedMs

    let inpatients: Inpatients

    private var access: AccessControl { inpatients.access }
    private var changes: PatientChanges { access.records.committer.indexer.changes }
    private var nowMs: Int64 { Int64(clamping: access.clock()) }

    var revision: String { inpatients.zone?.name ?? "" }

    func candidates() -> [IndexQuery] { inpatients.candidates() }

    func follows(_ change: FoundRecord) -> Bool {
        inpatients.follows(change)
            && !["AllergyIntolerance", "Condition"].contains(change.row.type)
    }

    func affected(by change: FoundRecord) throws -> [Identifier] {
        try inpatients.affected(by: change)
    }

    /// A stay that ends remains only if it was listed, so that old stays raise nothing.
    func item(for found: FoundRecord, wasListed: Bool) async throws -> Item? {
        let sequence = changes.sequence
        let states = RecordReader.openVisitStates + (wasListed ? ["finished"] : [])
        guard let (stay, json, patient) = try await inpatients.stay(found, in: states),
            try stay.isOnWard || wasListed || hasNewOrder(found, during: stay),
            try !access.isDeceased(patient.record)
        else { return nil }
        let nowMs = self.nowMs
        let (lines, untimed) = try await Local.$zone.withValue(inpatients.zone) {
            () async throws -> ([RoundLine], [RoundLine]) in
            let lines = try await RoundLine.all(of: patient.record, during: stay, access)
            return (
                lines, lines.filter { $0.state != nil && $0.prescribed.lacksZone(nowMs: nowMs) }
            )
        }
        let isOnRound = stay.isOnWard && stay.endMs == nil
        let hasRecordedDoses = lines.contains { $0.doses.contains { $0.atMs >= stay.startMs } }
        let findings = try lines.compactMap { try finding(about: $0, during: json) }
        let awaitsDose =
            stay.endMs == nil && lines.contains { $0.regimen.isSingle && $0.state != .done }
        guard isOnRound || awaitsDose || !findings.isEmpty else { return nil }
        let isDoubtful =
            !hasRecordedDoses && !lines.contains { !$0.omitted.isEmpty && isGivenHere($0) }
        if isDoubtful, let endMs = stay.endMs, endMs < nowMs - Self.doubtMs { return nil }
        let nextMs = lines.compactMap(nextOmissionMs).reduce(nowMs + Self.lifeMs, min)
        return Item(
            patient: patient.reference, findings: findings.sorted { $0.atMs < $1.atMs },
            needsOwnLine: hasRecordedDoses || !isOnRound, isDoubtful: isDoubtful,
            untimed: isOnRound ? untimed.map(\.prescribed.found) : [],
            untilMs: stay.endMs == nil ? nextMs : nowMs + Self.endedLifeMs,
            sequence: stay.endMs == nil ? nil : sequence)
    }

    private func hasNewOrder(_ visit: FoundRecord, during stay: WardStay) throws -> Bool {
        guard let subject = visit.data.subject else { return false }
        let sinceMs = max(stay.startMs, nowMs - Self.recentMs)
        let clauses: [IndexClause] = [
            .subject(anyOf: try access.subjects(ofPersonWith: subject)), CopyMark.absent,
            .lastUpdated(anyOf: [DateMatch(.greaterOrEqual, lowMs: sinceMs, highMs: sinceMs)]),
        ]
        return try !access.records.index.matching("MedicationRequest", clauses).isEmpty
    }

    /// False for the regular doses that another system ordered, and may have recorded itself.
    private func isGivenHere(_ line: RoundLine) -> Bool {
        let requester = line.order.json.reference("requester")
        return line.regimen.isSingle
            || requester?.identifier?.value(in: Records.personSystem) != nil
    }

    func isStale(_ item: Item, of found: FoundRecord) -> Bool {
        guard let sequence = item.sequence, let subject = found.data.subject else {
            return nowMs >= item.untilMs
        }
        return nowMs >= item.untilMs || changes.newest(of: subject) > sequence
    }

    /// When a line without omitted doses gets its first, unless somebody records that dose.
    private func nextOmissionMs(_ line: RoundLine) -> Int64? {
        guard line.omitted.isEmpty, let dueMs = line.dueMs else { return nil }
        let ms = RoundOrder.omissionMs(ofDoseAt: dueMs, line.regimen)
        return ms >= nowMs ? ms : nil
    }

    private func finding(about line: RoundLine, during stay: JSONView) throws -> Finding? {
        guard let firstMs = line.omitted.first else { return nil }
        let order = line.prescribed.found
        let withheld = line.doses.last { !$0.wasGiven && $0.atMs == firstMs }
        let regimen = line.prescribed.spells.last?.version.regimen ?? line.regimen
        let atMs =
            withheld?.found.row.lastUpdatedMs ?? RoundOrder.omissionMs(ofDoseAt: firstMs, regimen)
        let present = stay.items("participant").filter {
            $0["period"]?["end"] == nil && $0["type"]?.hasCode(["ENT", "ADM"]) != true
        }
        let references =
            line.order.json.references("requester")
            + present.flatMap { $0.references("individual") }
        var people = references.compactMap { $0.identifier?.value(in: Records.personSystem) }
            .compactMap { Identifier(hex: $0) }
        for literal in references.compactMap(\.literal) {
            people += try access.records.index.people(behind: literal)
        }
        let doctors = try Set(people).filter { person in
            guard let reader = try access.listener(person, .treat) else { return false }
            return try reader.request.caller.holds(.practitioner)
                && reader.forRound().mayRead(order)
        }
        return Finding(order: order, atMs: min(atMs, nowMs), doctors: doctors)
    }
}
