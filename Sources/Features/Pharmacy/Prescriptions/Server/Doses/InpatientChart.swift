package import CairnKit

/// An inpatient's prescriptions, doses and alerts, whoever may read them. It is kept between
/// requests, so `lines` decides what a caller gets.
package struct InpatientChart: Sendable {
    /// An alert or a wait that time alone has ended goes after this long at the latest.
    static let lifeMs = Duration.minutes(10).signedMs
    /// By then the last dose of a course that has just ended was given or omitted.
    private static let settledMs = Duration.days(1).signedMs

    package let alerts: OrderAlerts
    /// Whether nobody has reviewed her home medicines.
    package let awaitsReconciliation: Bool
    /// As in `PatientRound`. Only a caller who gets `lines` may read them.
    package let unprescribed: [MedicationEntry]
    let readMs: Int64
    private let patient: Identifier
    private let stay: WardStay
    private let subjects: [Identifier]
    private let orders: [RoundOrder]
    /// What a caller must be able to read, to have the same `orders`; `nil` if that is not known.
    private let sources: [FoundRecord]?
    /// Other members' records in it, whose removal is no change of this patient.
    private let copies: [VersionRow]
    /// `PatientChanges.sequence` before anything was read.
    private let sequence: UInt64
    /// When a course begins or ends, or its life is over.
    private let untilMs: Int64

    init(of patient: Identifier, during stay: WardStay, sequence: UInt64, _ access: AccessControl)
        async throws
    {
        let reader = try stay.unrestrictedReader(access)
        let nowMs = Int64(clamping: access.records.clock())
        let subjects = try reader.combined(patient).subjects
        let list = try await MedicationList(of: patient, in: reader, withPast: true)
        guard list.unread.isEmpty else { throw PatientRound.unreadable }
        let doses = try await RecordedDose.all(of: subjects, in: list, access)
        let others = try await OtherMedicine.all(in: list, access)
        // An ended prescription matters only for omitted doses, which may depend on a page's zone.
        let orders = try await RoundOrder.all(
            in: list, doses: doses, during: stay, beside: others, access
        ).filter {
            RoundLine($0, during: stay, nowMs: nowMs + Self.settledMs) != nil || Local.zone == nil
        }
        let current = orders.filter(\.entry.state.isCurrent)
        let sources = try Self.sources(of: current, subjects, reader).map { own in
            own + others.map(\.found)
        }
        let dayBeginsMs = Duration.hours(14).signedMs
        let turns = list.current.flatMap { [$0.endMs, $0.startMs.map { $0 - dayBeginsMs }] }
        alerts = try await OrderAlerts(
            of: current.map(\.entry.stored.row), about: subjects, access)
        awaitsReconciliation = try stay.awaitsReconciliation(access.records.index)
        unprescribed = try OtherMedicine.unprescribed(among: others, current, during: stay, access)
        readMs = nowMs
        self.patient = patient
        self.stay = stay
        self.subjects = subjects
        self.orders = orders
        self.sources = sources
        self.sequence = sequence
        copies = (doses.map(\.found) + (sources ?? [])).filter { $0.data.share != nil }.map(\.row)
        untilMs = turns.compactMap(\.self).filter { $0 >= nowMs }.reduce(nowMs + Self.lifeMs, min)
    }

    /// The open prescriptions, their dispenses, and each prescription with its Medication's labels.
    private static func sources(
        of orders: [RoundOrder], _ subjects: [Identifier], _ reader: RecordReader
    ) throws -> [FoundRecord]? {
        let records = reader.records
        func find(_ type: String, _ clause: IndexClause) throws -> [FoundRecord] {
            try records.index.matching(type, [.subject(anyOf: subjects), clause])
        }
        let named = orders.map { ReferenceMatch(type: $0.found.row.type, id: $0.found.row.fhirID) }
        var all = try find("MedicationRequest", .status(RecordStatus.openOrder))
        all += try find("MedicationDispense", .reference(parameter: "prescription", anyOf: named))
        all += orders.map(\.found).filter { !$0.data.sensitivity.isEmpty }
        let reports = try StopReport.all(about: orders.map(\.found.row.record), in: records)
        guard reports.isEmpty, orders.allSatisfy({ $0.entry.reportedStop == nil }),
            reader.withheldCopies == nil, try all.allSatisfy(reader.mayRead)
        else { return nil }
        return all
    }

    func isStale(_ access: AccessControl) throws -> Bool {
        let records = access.records
        let changes = records.committer.indexer.changes
        return try !(readMs..<untilMs).contains(Int64(clamping: records.clock()))
            || subjects.contains { changes.newest(of: $0) > sequence } || alerts.isOutdated(access)
            || copies.contains { try records.index.current(record: $0.record) != $0 }
    }

    /// Whether `alerts` covers these prescriptions, and the records of all linked Patients.
    package func hasChecked(_ rows: [VersionRow], _ reader: RecordReader) throws -> Bool {
        try Set(orders.map(\.entry.stored.row)).isSuperset(of: rows)
            && reader.combined(patient).subjects == subjects
    }

    /// The caller's lines, and whether any dose of one is hidden. Nothing is audited.
    ///
    /// - Returns: `nil` if the caller has other prescriptions than the chart, or may have.
    package func lines(for reader: RecordReader, nowMs: Int64) throws -> ([RoundLine], Bool)? {
        guard let sources, reader.request.unseen.isEmpty,
            try reader.combined(patient).subjects == subjects,
            try sources.allSatisfy(reader.mayRead),
            try orders.allSatisfy({ try $0.entry.state.isCurrent || reader.mayRead($0.found) })
        else { return nil }
        let hasRules = try subjects.contains {
            try !reader.access.rules.rules(of: $0, for: reader.caller).isEmpty
        }
        // The subjects whose ordinary doses the caller reads without exception.
        var open = Set<Identifier?>()
        // A dose of another prescription may be hidden together with that prescription.
        var requests = Set<String?>(orders.map { $0.reference })
        func mayRead(_ dose: RecordedDose) throws -> Bool {
            guard !hasRules, dose.isOrdinary else { return try reader.mayRead(dose.found) }
            if requests.contains(dose.request) {
                if open.contains(dose.found.data.subject) { return true }
                if try reader.mayReadAll(like: dose.found) { open.insert(dose.found.data.subject) }
            }
            guard try reader.mayRead(dose.found) else { return false }
            requests.insert(dose.request)
            return true
        }
        var hasHidden = false
        var lines = [RoundLine]()
        for var order in orders {
            let hidden = try order.doses.filter { try !mayRead($0) }
            if !hidden.isEmpty {
                let records = Set(hidden.map(\.found.row.record))
                order.doses.removeAll { records.contains($0.found.row.record) }
                hasHidden = hasHidden || hidden.contains { $0.request == order.reference }
            }
            if let line = RoundLine(order, during: stay, nowMs: nowMs) { lines.append(line) }
        }
        return (lines, hasHidden && stay.isInpatient)
    }
}
