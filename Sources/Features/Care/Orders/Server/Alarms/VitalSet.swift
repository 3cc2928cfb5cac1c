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
    static let spanMs = Duration.minutes(15).signedMs

    /// The earliest first.
    var members: [Member]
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

/// What the vital signs in recent use contribute, so that each version is opened once.
final class SignCache: Sendable {
    private struct Entry {
        let locator: Identifier
        /// The Patient whose age and sex were used.
        let patientID: String?
        var patientVersion: UInt32?
        let sexAndBirth: [String?]
        let catalogue: Digest
        let signs: VitalSet.Signs
    }

    /// This many entries take a few tens of megabytes.
    private static let entriesMax = 200_000

    /// By record.
    private let entries = Mutex<[Identifier: Entry]>([:])
    private let failed = Mutex(0)

    /// How often a record could not be read. Sets that were formed meanwhile may lack a part.
    var failures: Int { failed.withLock { $0 } }

    func forget(_ record: Identifier) { entries.withLock { $0[record] = nil } }

    func open(_ row: VersionRow, _ access: AccessControl) async -> StoredVersion? {
        let stored = await access.openedOrLogged(row)
        if stored == nil { failed.withLock { $0 += 1 } }
        return stored
    }

    /// `nil` for a version that cannot be read.
    func signs(of row: VersionRow, _ parser: inout ResultParser, _ access: AccessControl)
        async throws -> VitalSet.Signs?
    {
        if var known = entries.withLock({ $0[row.record] }), known.locator == row.locator,
            known.catalogue == parser.catalogue.digest
        {
            let patient = try parser.row(ofPatient: known.patientID)
            if patient?.version == known.patientVersion { return known.signs }
            await parser.open(patient: patient)
            if parser.sexAndBirth(of: patient) == known.sexAndBirth {
                known.patientVersion = patient?.version
                entries.withLock { [known] in $0[row.record] = known }
                return known.signs
            }
        }
        guard let stored = await open(row, access) else { return nil }
        let part = try await parser.part(stored)
        let patient = try parser.row(ofPatient: part.patientID)
        let entry = Entry(
            locator: row.locator, patientID: part.patientID, patientVersion: patient?.version,
            sexAndBirth: parser.sexAndBirth(of: patient),
            catalogue: parser.catalogue.digest, signs: VitalSet.Signs(part, parser.catalogue))
        entries.withLock { entries in
            if entries.count >= Self.entriesMax { entries = [:] }
            entries[row.record] = entry
        }
        return entry.signs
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

    private var recentTime: DateMatch { .within(days: Self.recentDays, of: access.clock()) }

    /// This member's vital signs that were taken lately.
    var recentlyTakenSigns: [IndexClause] {
        [
            .taken(withinDays: Self.recentDays, of: access.clock()), Self.anyVitalSign,
            CopyMark.absent, .not(Self.monitored),
        ]
    }

    /// Those of them that were also written lately.
    var recentSigns: [IndexClause] { [.lastUpdated(anyOf: [recentTime])] + recentlyTakenSigns }

    /// A patient's matching Observations, found without reading the rest of a long chart.
    func observations(of subject: Identifier, _ clauses: [IndexClause], isRecent: Bool) throws
        -> [FoundRecord]
    {
        let index = access.records.index
        guard try index.hasSeries(of: "Observation", about: [subject]) else {
            return try index.all("Observation", clauses + [.subject(anyOf: [subject])])
        }
        let query = SeriesQuery(types: ["Observation"], subjects: [subject], clauses: clauses)
        let sinceMs = isRecent ? recentTime.lowMs : .min
        return try index.ask { try $0.newest(query, sinceMs: sinceMs, limit: .max, in: .whole) }
            .map { try index.found($0) }
    }

    /// Those of some Observations that contribute to a set.
    func members(_ found: [FoundRecord]) async throws -> [VitalSet.Member] {
        var parser = ResultParser(access)
        var members = [VitalSet.Member]()
        for one in found {
            guard let signs = try await signs.signs(of: one.row, &parser, access),
                signs.isFlagged || !signs.values.isEmpty
            else { continue }
            members.append((one, signs))
        }
        return members
    }

    /// One patient's recent sets, the oldest first.
    func vitalSets(of subject: Identifier?) async throws -> [VitalSet] {
        guard let subject else { return [] }
        let found = try observations(of: subject, recentSigns, isRecent: true)
        var sets = VitalSet.all(try await members(found))
        var history: [JSONView]?
        for (place, set) in sets.enumerated() where set.isUrgent || set.isUrgentInPregnancy {
            let open = try set.members.filter { try !acknowledgements.has($0.found.row) }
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
        let index = access.records.index
        let codes = IndexClause.codes("code", Pregnancy.observationCodes)
        let found =
            try index.all("Condition", [about]) + index.all("Procedure", [about])
            + observations(of: subject, [codes], isRecent: false)
        var all = [JSONView]()
        for one in found {
            if let stored = await signs.open(one.row, access) { all.append(try stored.parsed()) }
        }
        return all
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
