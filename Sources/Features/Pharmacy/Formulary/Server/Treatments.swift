package import CairnKit

/// The entries of a medication list that have the same ingredients are of one treatment, such as
/// a home medicine and its order on the ward.
package struct Treatments: TreatmentMatching {
    private let services: FeatureServices

    package init(_ services: FeatureServices) { self.services = services }

    /// An entry without a name is a treatment of its own.
    package func treatment(of entry: MedicationEntry) throws -> Set<String> {
        let names = try ProposedMedicine(resource: entry.json).ingredients(services)
        return names.isEmpty ? [entry.stored.row.reference] : names
    }

    package func agree(_ one: MedicationEntry, _ other: MedicationEntry) throws -> Bool {
        let medicine = ProposedMedicine(resource: one.json)
        return try SafetyCheck(medicine, MedicationProfile(nowMs: 0), services)
            .agree(medicine, ProposedMedicine(resource: other.json))
    }

    /// The other entries of the treatments of some.
    package func others(beside chosen: [MedicationEntry], among all: [MedicationEntry]) throws
        -> [MedicationEntry]
    {
        let records = Set(chosen.map(\.stored.row.record))
        let named = Set(try chosen.map { try treatment(of: $0) })
        return try all.filter {
            try !records.contains($0.stored.row.record) && named.contains(treatment(of: $0))
        }
    }

    /// What somebody who holds or changes some entries must know of the others.
    package func notices(beside chosen: [MedicationEntry], among all: [MedicationEntry]) throws
        -> [String]
    {
        try others(beside: chosen, among: all).map {
            localized("Another entry for this medicine stays as it is: \($0.titleAndDetail)")
        }
    }
}

extension MedicationEntry {
    /// Tells it from the other entries of its treatment.
    package var titleAndDetail: String { Local.joined([title, detail].compactMap(\.self)) }
}

extension SafetyCheck {
    /// Whether two entries say to take the same amount of the same, equally often. False in doubt.
    func agree(_ one: ProposedMedicine, _ other: ProposedMedicine) -> Bool {
        let differences = resolve(one).differences(from: resolve(other))
        guard differences.allSatisfy({ $0 == .strength }) else { return false }
        if differences.isEmpty, one.dose == other.dose { return true }
        let first = Directions(Tokens(one.dose ?? ""))
        let second = Directions(Tokens(other.dose ?? ""))
        guard first.parts.count == 1, second.parts.count == 1,
            first.isAsNeeded == second.isAsNeeded, first.isSingle == second.isSingle,
            first.routes.isEmpty || second.routes.isEmpty || first.routes == second.routes
        else { return false }
        let mine = first.parts[0]
        let theirs = second.parts[0]
        guard let amount = mine.amounts.first, let compared = theirs.amounts.first,
            amount.measure.isSubstance || differences.isEmpty
        else { return false }
        return amount.measure.unit == compared.measure.unit
            && !amount.measure.value.differs(from: compared.measure.value)
            && amount.isPerKg == compared.isPerKg && amount.isPerDay == compared.isPerDay
            && mine.timesPerDay == theirs.timesPerDay && mine.daysPerWeek == theirs.daysPerWeek
            && mine.unread == theirs.unread
    }

    /// Whether an order gives, during a stay, the very home medicine that a doctor continued.
    func isWardOrder(_ order: ProposedMedicine, for home: ProposedMedicine) -> Bool {
        guard let untilMs = home.continuedUntilMs, !order.isFromHome,
            order.startMs ?? patient.nowMs <= untilMs
        else { return false }
        return resolve(order).hasSubstances(of: resolve(home)) && agree(order, home)
    }
}

extension MedicationProfile {
    /// For each stay of a person, when its medicines were last reconciled and when it ended.
    static func reconciliations(of subjects: [Identifier], _ index: RecordIndex) throws
        -> [(atMs: Int64, untilMs: Int64)]
    {
        func rows(_ type: String, _ clauses: [IndexClause]) throws -> [VersionRow] {
            let query = IndexQuery(type: type, clauses: clauses + [CopyMark.absent], limit: .max)
            return try index.rows(query, in: .whole).map(\.row)
        }
        let admitted: [IndexClause] = [
            .subject(anyOf: subjects), .token(parameter: "class", anyOf: [.anySystem(code: "IMP")]),
        ]
        let isOpen = IndexClause.status(RecordReader.openVisitStates)
        let current = try rows("Encounter", admitted + [isOpen])
        var all = [(atMs: Int64, untilMs: Int64)]()
        for stay in try rows("Encounter", admitted) {
            let match = ReferenceMatch(type: stay.type, id: stay.fhirID)
            let clauses: [IndexClause] = [
                .reference(parameter: "encounter", anyOf: [match]), .status(["completed"]),
                .token(parameter: "code", anyOf: [.anySystem(code: "430193006")]),
            ]
            guard let atMs = try rows("Procedure", clauses).map(\.lastUpdatedMs).max() else {
                continue
            }
            all.append((atMs: atMs, untilMs: current.contains(stay) ? .max : stay.lastUpdatedMs))
        }
        return all
    }
}
