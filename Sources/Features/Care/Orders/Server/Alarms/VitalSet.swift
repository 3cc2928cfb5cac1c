import CairnKit

/// One patient's vital signs that were taken together.
struct VitalSet: Sendable {
    /// What one version of an Observation contributes.
    struct Signs: Sendable {
        let values: [VitalValue]
        let points: [VitalParameter: Int]
        let isChild: Bool
        let isFlagged: Bool

        init(_ part: ResultPart, _ catalogue: Catalogue) {
            let counts = !part.isWithdrawn && !part.isPlaceholder && !part.isReport
            values = counts ? VitalValue.all(in: part.resource, catalogue) : []
            points = Dictionary(
                values.map { ($0.parameter, EarlyWarning.points($0, part.subject, catalogue)) },
                uniquingKeysWith: max)
            isChild = EarlyWarning.isChild(part.subject)
            isFlagged = counts && part.isCritical
        }

        var gravity: Int { isFlagged ? .max : points.values.max() ?? 0 }
    }

    typealias Member = (found: FoundRecord, signs: Signs)

    /// The longest time that one round of measurements takes.
    private static let spanMs = Duration.minutes(15).signedMs

    /// Never empty, the earliest first.
    private(set) var members: [Member]
    /// If the set is critical, the values that no doctor has acknowledged, the most severe first.
    var pending: [FoundRecord] = []

    /// Groups one patient's measurements. A repeated parameter starts the next set.
    static func all(_ members: [Member]) -> [VitalSet] {
        var sets = [VitalSet]()
        let byTime = Dictionary(grouping: members, by: \.found.data.dataMs)
        for (ms, group) in byTime.sorted(by: { $0.key < $1.key }) {
            let next = VitalSet(members: group.sorted { $0.found.row.record < $1.found.row.record })
            if let last = sets.last, ms <= last.takenMs + spanMs,
                Set(last.points.keys).isDisjoint(with: next.points.keys)
            {
                sets[sets.count - 1].members += next.members
            } else {
                sets.append(next)
            }
        }
        return sets
    }

    var records: [FoundRecord] { members.map(\.found) }
    var takenMs: Int64 { members[0].found.data.dataMs }
    var points: [VitalParameter: Int] {
        members.reduce(into: [:]) { $0.merge($1.signs.points, uniquingKeysWith: max) }
    }
    var total: Int { points.values.reduce(0, +) }
    var isUrgent: Bool {
        total >= EarlyWarning.urgentTotal
            || members.contains { $0.signs.gravity >= EarlyWarning.redPoints }
    }
    var isUrgentInPregnancy: Bool {
        EarlyWarning.isUrgentInPregnancy(members.flatMap(\.signs.values))
    }

    /// The score; `nil` for a child, or if the reader may not see all that it is made of.
    func score(for reader: RecordReader) throws -> String? {
        let count = points.keys.count { $0 != .diastolic }
        guard count > 0, !members[0].signs.isChild, try records.allSatisfy(reader.mayRead) else {
            return nil
        }
        return localized("NEWS2 \(total), from \(count) of 7 parameters")
    }
}

extension CriticalResults {
    /// HL7 v2 gives a vital sign no category.
    static let anyVitalSign = IndexClause.any([
        vitalSigns,
        .codes("code", VitalParameter.allCases.flatMap(\.codes) + Catalogue.pressureCodes),
    ])
    /// Readings of the monitors that are connected to this node, which raise their own alerts.
    private static let monitored = IndexClause.token(
        parameter: "code", anyOf: [.system("urn:cairn:senml")])

    /// This member's recent sets by patient, the oldest first, without `pending`.
    func vitalSets(where clauses: [IndexClause]) async throws -> [Identifier?: [VitalSet]] {
        let recent = DateMatch.within(days: Self.recentDays, of: access.clock())
        let common: [IndexClause] = [
            .lastUpdated(anyOf: [recent]), Self.anyVitalSign, CopyMark.absent, .not(Self.monitored),
            .not(.date(parameter: "date", anyOf: [.before(recent.lowMs)])),
        ]
        let found = try [true, false].flatMap {
            try newest("Observation", clauses + common + [.missing(parameter: "device", $0)], nil)
        }
        var parser = ResultParser(access)
        let facts = try await facts(of: found, &parser, access.openedOrLogged)
        let members = found.compactMap { one in facts[one.row.locator].map { (one, $0.signs) } }
            .filter { $1.isFlagged || !$1.values.isEmpty }
        return Dictionary(grouping: members, by: \.0.data.subject).mapValues { VitalSet.all($0) }
    }

    /// One patient's recent sets, the oldest first.
    func vitalSets(of subject: Identifier?) async throws -> [VitalSet] {
        guard let subject else { return [] }
        var sets = try await vitalSets(where: [.subject(anyOf: [subject])])[subject] ?? []
        var history: [JSONView]?
        for (place, set) in sets.enumerated() where set.isUrgent || set.isUrgentInPregnancy {
            let open = try set.members.filter {
                try acknowledgements.rows(withKey: ResultPart.key($0.found.row)).isEmpty
            }
            if !set.isUrgent, !open.isEmpty {
                if history == nil { history = try await pregnancyRecords(of: subject) }
                // A pregnancy may be recorded only after the measurement was taken.
                let isPregnant = [set.takenMs, Int64(clamping: access.clock())].contains {
                    Pregnancy.isCurrent(in: history ?? [], nowMs: $0)
                }
                guard isPregnant else { continue }
            }
            sets[place].pending = open.sorted { $0.signs.gravity > $1.signs.gravity }.map(\.found)
        }
        return sets
    }

    private func pregnancyRecords(of subject: Identifier) async throws -> [JSONView] {
        let about = IndexClause.subject(anyOf: [subject])
        return try await access.resources(
            newest("Condition", [about], nil) + newest("Procedure", [about], nil)
                + newest("Observation", [about, .codes("code", Pregnancy.observationCodes)], nil))
    }
}

extension AccessControl {
    /// Opens a record as the node. One that is damaged must not silence the alarms of others.
    func openedOrLogged(_ row: VersionRow) async -> StoredVersion? {
        await FailureLog.attempt("reading a record for an alarm") {
            try await records.open([row], for: .rule, isDecided: true).first
        }
    }

    func resources(_ found: [FoundRecord]) async throws -> [JSONView] {
        var all = [JSONView]()
        for one in found {
            if let stored = await openedOrLogged(one.row) { all.append(try stored.parsed()) }
        }
        return all
    }
}
