import CairnKit
import Formulary

/// One of this member's current prescriptions, with the doses that were recorded of it.
struct RoundLine {
    let order: MedicationEntry
    /// MedicationAdministrations of this medicine, the newest first.
    let doses: [CareRecord]
    let schedule: DoseSchedule
    let standing: DoseSchedule.Standing

    var given: [CareRecord] { doses.filter(\.wasGiven) }

    /// Whether a dose is due, and when.
    var timing: (status: String, detail: String?) {
        let time = standing.dueMs.map { Local.minute($0) }
        if let caveat = order.caveat { return (localized("Not due"), translated(caveat)) }
        switch standing.state {
        case .late: return (localized("Late", context: "dose"), time)
        case .due: return (localized("Due", context: "dose"), time)
        case .later: return (localized("Next", context: "dose"), time)
        case .unscheduled: return (localized("No timetable"), localized("see the directions"))
        case .asNeeded: return (localized("As needed"), nil)
        case .done: return (localized("Done", context: "dose"), nil)
        }
    }

    /// The most urgent is the least. What was missed or waits for a prescriber stands with what is
    /// late.
    var rank: (DoseSchedule.Standing.State, Int64) {
        let isUrgent = missed != nil || order.wait != nil
        let state = isUrgent ? .late : order.caveat == nil ? standing.state : .done
        return (state, standing.dueMs ?? .max)
    }

    /// `nil` if no dose was missed, or none was to be given.
    var missed: String? {
        guard standing.missed > 0, order.caveat == nil else { return nil }
        return localized(
            "\(standing.missed) dose missed", plural: "\(standing.missed) doses missed",
            count: standing.missed)
    }
}

/// A patient's prescriptions on the ward, and all her recorded doses.
struct PatientRound {
    static var hiddenNotice: String {
        localized("You may not read all prescriptions and doses. Ask a doctor what else is due.")
    }
    private static let recorded = ["completed", "in-progress", "not-done", "stopped"]

    let lines: [RoundLine]
    /// Whether an inpatient has an active prescription that the reader may not see, or such a dose
    /// of a listed one.
    let hasHidden: Bool
    private let subjects: [Identifier]
    private let doses: [CareRecord]
    private let medicines: [MedicationEntry]

    /// - Parameter stay: her open visit, before which no dose was due here.
    init(of patient: CareRecord, stay: CareRecord?, _ care: CareReader) async throws {
        let list = try await MedicationList(
            of: patient.stored.row.record, in: care.reader, withPast: true)
        guard list.unread.isEmpty else { throw CareReader.unreadable }
        let doses = try await care.search(
            "MedicationAdministration",
            [
                ("patient", patient.id), ("status", Self.recorded.joined(separator: ",")),
                ("_sort", "-effective-time"),
            ], atMost: SearchQuery.countMax)
        let zone = care.zone
        let offset = zone.isKnown ? zone.local(LocalTime(ms: care.nowMs)).offsetMinutes : nil
        let current = Set(list.current.map(\.stored.row.reference))
        let orders = list.current.filter { $0.isPrescription && !$0.isCopy }
        let subjects = try care.reader.combined(patient.stored.row.record).subjects
        hasHidden = try stay?.isStay == true && Self.hides(besides: orders, of: subjects, care)
        self.subjects = subjects
        self.doses = doses
        medicines = list.current + list.past
        lines = orders.map { order in
            // A changed prescription is a new record, and its predecessor's doses still count.
            let requests = [
                order.stored.row.reference, order.json.reference("priorPrescription")?.literal,
            ].compactMap(\.self)
            let own = doses.filter { dose in
                let request = dose.json.reference("request")?.literal ?? ""
                return requests.contains(request)
                    || !current.contains(request)
                        && dose.reading.name?.lowercased() == order.name?.lowercased()
            }
            let schedule = DoseSchedule(order.json, offsetMinutes: offset)
            let startMs = order.startMs ?? order.stored.row.lastUpdatedMs
            let standing = schedule.standing(
                atMs: care.nowMs, recorded: own.map(\.startMs),
                sinceMs: max(startMs, stay?.startMs ?? startMs))
            return RoundLine(order: order, doses: own, schedule: schedule, standing: standing)
        }.sorted { $0.rank < $1.rank }
    }

    private static func hides(
        besides orders: [MedicationEntry], of subjects: [Identifier], _ care: CareReader
    ) throws -> Bool {
        guard !subjects.isEmpty else { return false }
        let active: [IndexClause] = [
            .subject(anyOf: subjects), CopyMark.absent, .status(RecordStatus.openOrder),
        ]
        guard try care.hidden("MedicationRequest", active).isEmpty else { return true }
        guard !orders.isEmpty else { return false }
        let requests = orders.map {
            ReferenceMatch(type: "MedicationRequest", id: $0.stored.row.fhirID)
        }
        let doses: [IndexClause] = [
            .subject(anyOf: subjects), .reference(parameter: "request", anyOf: requests),
            .status(recorded),
        ]
        return try !care.hidden("MedicationAdministration", doses).isEmpty
    }

    /// What she was given, of any medicine and under any prescription.
    var given: [GivenDose] { doses.filter(\.wasGiven).map(given) }

    /// The doses that the reader may not see. They MUST NOT be shown or named.
    func hiddenDoses(_ care: CareReader) async throws -> [GivenDose] {
        guard !subjects.isEmpty else { return [] }
        let rows = try care.hidden(
            "MedicationAdministration", [.subject(anyOf: subjects), .status(Self.recorded)])
        return try await care.records.open(rows, for: .rule, isDecided: true).map {
            try CareRecord($0)
        }
        .filter(\.wasGiven).map(given)
    }

    private func given(_ dose: CareRecord) -> GivenDose {
        let request = dose.json.reference("request")?.literal
        let order = medicines.first { $0.stored.row.reference == request }
        let dosage = dose.json["dosage"]
        return GivenDose(
            of: order?.json ?? dose.json,
            amount: dosage?.quantity("dose")?.displayText ?? dosage?["text"]?.filled,
            route: dosage?["route"], atMs: dose.startMs, order: request,
            record: dose.stored.row.record)
    }
}

extension CareReader {
    /// A copy that reads all that an inpatient is to be given, also in its safety checks.
    func forRound() throws -> CareReader {
        var context = context
        context.isForRound = true
        return try CareReader(context: context)
    }

    /// The matching records that the caller may not read.
    fileprivate func hidden(_ type: String, _ clauses: [IndexClause]) throws -> [VersionRow] {
        let query = IndexQuery(type: type, clauses: clauses, limit: .max)
        return try records.index.rows(query, in: .whole)
            .filter { try !reader.judge($0, .read).decision.isPermitted }.map(\.row)
    }
}

extension CareRecord {
    /// Whether the patient got any of a MedicationAdministration.
    var wasGiven: Bool { json["status"]?.string != "not-done" }
}
