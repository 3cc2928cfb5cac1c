package import CairnKit
package import Formulary

/// A patient's prescriptions on the ward, and all her recorded doses.
package struct PatientRound: Sendable {
    /// For `hasHidden`.
    package static var hiddenNotice: String {
        localized("You may not read all prescriptions and doses. Ask a doctor what else is due.")
    }

    /// For each of `unprescribed`.
    package static var unprescribedNotice: String { localized("Continued, not prescribed") }

    /// An incomplete round would be mistaken for a complete one.
    static let unreadable = NodeError(
        .unavailable, "some records cannot be read at the moment",
        hint: "try again; if it persists, ask the node's operator to check the storage")

    /// Doses of prescriptions that run side by side, such as a morning's and an evening's, are
    /// taken to be meant so if they are this far apart.
    private static let apartMs = Duration.hours(6).signedMs
    private static let dayMs = Duration.days(1).signedMs

    package let lines: [RoundLine]
    /// The medicines that an inpatient's review has continued, and that nobody has prescribed here.
    package private(set) var unprescribed: [MedicationEntry] = []
    /// Whether an inpatient has an active prescription, a hold or an omitted dose that the reader
    /// may not see, or such a dose of a listed one.
    package private(set) var hasHidden = false
    package let subjects: [Identifier]
    package let stay: WardStay?
    private let doses: [StoredVersion]
    private let list: MedicationList

    /// - Parameters:
    ///   - patient: the record of the Patient.
    ///   - stay: her visit, before which no dose was due here.
    package init(of patient: Identifier, stay visit: StoredVersion?, _ reader: RecordReader)
        async throws
    {
        let access = reader.access
        let nowMs = Int64(clamping: access.clock())
        let list = try await MedicationList(of: patient, in: reader, withPast: true)
        guard list.unread.isEmpty else { throw Self.unreadable }
        let subjects = try reader.combined(patient).subjects
        let found = try reader.find(RecordedDose.type, RecordedDose.clauses(subjects), limit: .max)
        let opened = try await reader.opened(all: found)
        let stay: WardStay? =
            if let visit { try await WardStay(visit, reader.records) } else { nil }
        let others = try await OtherMedicine.all(in: list, access)
        var orders = try await RoundOrder.all(
            in: list, doses: RecordedDose.all(found, opened: opened, in: list, access),
            during: stay, beside: others, access)
        let isDeceased = try access.isDeceased(patient)
        for place in orders.indices {
            guard let decided = orders[place].decision?.found else { continue }
            let mayRead = try reader.mayRead(decided) && reader.authorize(.opening, decided)
            if !mayRead { orders[place].decision?.text = nil }
        }
        self.subjects = subjects
        self.stay = stay
        self.list = list
        doses = opened
        // Without a stay no dose counts as omitted.
        lines = orders.compactMap { RoundLine($0, during: isDeceased ? nil : stay, nowMs: nowMs) }
            .sorted { $0.rank < $1.rank }
        if let stay, stay.isInpatient, !subjects.isEmpty, !isDeceased {
            unprescribed = try OtherMedicine.unprescribed(
                among: others, orders, during: stay, access)
            hasHidden = try await hides(of: patient, during: stay, reader)
        }
    }

    private func hides(of patient: Identifier, during stay: WardStay, _ reader: RecordReader)
        async throws -> Bool
    {
        let own: [IndexClause] = [.subject(anyOf: subjects), CopyMark.absent]
        let requests = lines.map {
            ReferenceMatch(type: "MedicationRequest", id: $0.order.stored.row.fhirID)
        }
        let listed =
            RecordedDose.clauses(subjects) + [.reference(parameter: "request", anyOf: requests)]
        guard
            try reader.hidden("MedicationRequest", own + [.status(RecordStatus.openOrder)]).isEmpty,
            try reader.hidden("MedicationStatement", own + [.status(["on-hold"])]).isEmpty,
            try lines.isEmpty || reader.hidden(RecordedDose.type, listed).isEmpty
        else { return true }
        let since = DateMatch(.greaterOrEqual, lowMs: stay.startMs, highMs: stay.startMs)
        let ended = try reader.hidden("MedicationRequest", own + [.lastUpdated(anyOf: [since])])
        guard !ended.isEmpty else { return false }
        return try await RoundLine.all(of: patient, during: stay, reader.access).contains { line in
            !line.omitted.isEmpty && ended.contains { $0.row == line.order.stored.row }
        }
    }

    /// All the medicines that the reader may see, also those that have ended.
    package var medicines: [MedicationEntry] { list.current + list.past }

    /// What she was given, of any medicine and under any prescription.
    package func given() throws -> [GivenDose] { try given(among: doses) }

    /// The doses that the reader may not see. They MUST NOT be shown or named.
    package func hiddenDoses(_ reader: RecordReader) async throws
        -> (given: [GivenDose], recorded: [RecordedDose])
    {
        guard !subjects.isEmpty else { return ([], []) }
        let found = try reader.hidden(RecordedDose.type, RecordedDose.clauses(subjects))
        let opened = try await reader.records.open(found.map(\.row), for: .rule, isDecided: true)
        let recorded = try await RecordedDose.all(found, opened: opened, in: list, reader.access)
        return (try given(among: opened), recorded)
    }

    private func given(among doses: [StoredVersion]) throws -> [GivenDose] {
        try doses.compactMap { stored -> GivenDose? in
            let dose = try stored.parsed()
            guard dose["status"]?.string != "not-done" else { return nil }
            let request = dose.reference("request")?.literal
            let dosage = dose["dosage"]
            return GivenDose(
                of: order(request)?.json ?? dose,
                amount: dosage?.quantity("dose")?.displayText ?? dosage?["text"]?.filled,
                route: dosage?["route"], atMs: dose.statedStartMs ?? stored.row.lastUpdatedMs,
                order: request, record: stored.row.record)
        }.sorted { $0.atMs > $1.atMs }
    }

    private func order(_ reference: String?) -> MedicationEntry? {
        func isNamed(_ entry: MedicationEntry) -> Bool { entry.stored.row.reference == reference }
        return list.current.first(where: isNamed) ?? list.past.first(where: isNamed)
    }

    /// The dose of a line's ingredients, among some, that makes another at this time too soon: by
    /// the line's interval, or by that of the prescription under which it was given.
    package func dose(
        tooCloseTo ms: Int64, for line: RoundLine, among doses: [RecordedDose]
    ) -> RecordedDose? {
        let prescribed = line.prescribed
        let given = doses.filter { $0.wasGiven && prescribed.concerns($0) }
            .sorted { abs(ms - $0.atMs) < abs(ms - $1.atMs) }
        let counted = given.filter(prescribed.counts)
        let recorded = counted.map { Regimen.Dose(atMs: $0.atMs, isOwn: prescribed.isOwn($0)) }
        // Without a frequency, any earlier dose of its own is questioned.
        if line.regimen.isSoon(atMs: ms, recorded: recorded)
            ?? counted.contains(where: prescribed.isOwn), let nearest = counted.first
        {
            return nearest
        }
        var asked = Set<String?>()
        return given.first { dose in
            guard !prescribed.isOwn(dose), asked.insert(dose.request).inserted else { return false }
            var gapMs = abs(ms - dose.atMs)
            if dose.origin == .running, gapMs >= Self.apartMs { gapMs = max(gapMs, Self.dayMs) }
            let own = line.regimen.isSoon(
                atMs: ms, recorded: [Regimen.Dose(atMs: ms - gapMs, isOwn: false)])
            let former = order(dose.request)?.wardRegimen().isSoon(
                atMs: dose.atMs, recorded: [Regimen.Dose(atMs: dose.atMs - gapMs, isOwn: false)])
            let answers: [Bool] = [own, former].compactMap(\.self)
            return answers.isEmpty ? gapMs < Self.dayMs : answers.contains(true)
        }
    }
}

extension RoundLine {
    /// A stay's lines, whoever may read them. Nothing is audited.
    static func all(of patient: Identifier, during stay: WardStay, _ access: AccessControl)
        async throws -> [RoundLine]
    {
        let reader = try stay.unrestrictedReader(access)
        let list = try await MedicationList(asRecordedFor: patient, in: reader, withPast: true)
        guard list.unread.isEmpty else { throw PatientRound.unreadable }
        let subjects = try reader.combined(patient).subjects
        let doses = try await RecordedDose.all(of: subjects, in: list, access)
        let nowMs = Int64(clamping: access.clock())
        return try await RoundOrder.all(in: list, doses: doses, during: stay, access).compactMap {
            RoundLine($0, during: stay, nowMs: nowMs)
        }
    }
}

extension RecordReader {
    /// The matching records that the caller may not read.
    fileprivate func hidden(_ type: String, _ clauses: [IndexClause]) throws -> [FoundRecord] {
        try records.index.matching(type, clauses).filter {
            try !judge($0, .read).decision.isPermitted
        }
    }
}
