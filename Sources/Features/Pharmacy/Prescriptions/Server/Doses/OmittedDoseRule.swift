import CairnKit

/// Lists each stay with whom to tell of its omitted doses. It runs no safety check, so that an
/// inbox does not wait for the charts of the round.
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
        /// False for a stay whose doses may all be recorded elsewhere.
        let hasRecordedDoses: Bool
        /// When time alone may change it.
        let untilMs: Int64
        /// `PatientChanges.sequence` before an ended stay was read, since no write affects it.
        let sequence: UInt64?
    }

    static let name = "omitted-doses"
    /// A doctor who leaves, or loses access, is replaced after this long at the latest.
    private static let lifeMs = Duration.hours(1).signedMs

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
            try !access.isDeceased(patient.record)
        else { return nil }
        let lines = try await Local.$zone.withValue(inpatients.zone) {
            try await RoundLine.all(of: patient.record, during: stay, access)
        }
        let findings = try lines.compactMap { try finding(about: $0, during: json) }
        let hasRecordedDoses = lines.contains { $0.doses.contains { $0.atMs >= stay.startMs } }
        var untilMs = lines.compactMap(nextOmissionMs).reduce(nowMs + Self.lifeMs, min)
        if let endMs = stay.endMs {
            let hasSingle = lines.contains { $0.regimen.isSingle && !$0.omitted.isEmpty }
            untilMs = endMs + OmittedDoses.afterDischargeMs
            guard !findings.isEmpty, hasRecordedDoses || hasSingle, nowMs < untilMs else {
                return nil
            }
        }
        return Item(
            patient: patient.reference, findings: findings.sorted { $0.atMs < $1.atMs },
            hasRecordedDoses: hasRecordedDoses, untilMs: untilMs,
            sequence: stay.endMs == nil ? nil : sequence)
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
