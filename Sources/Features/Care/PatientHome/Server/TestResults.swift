import CairnKit
import Portal

/// A value or a report, in a patient's words.
struct TestResult {
    let title: String
    let path: String
    let status: String
    let timeMs: Int64
    let when: String
    /// `nil` for a report.
    let measurement: Measurement?

    static let changedStatuses =
        RecordStatus.void("Observation") + ["amended", "appended", "corrected"]

    /// Its value must not be shown.
    var isWithdrawn: Bool { RecordStatus.void("Observation").contains(status) }
    var isChanged: Bool { Self.changedStatuses.contains(status) }
    var level: Interpretation.Level {
        isWithdrawn ? .unknown : measurement?.interpretation.level ?? .unknown
    }
    var gravity: Int { level == .critical ? 3 : isChanged ? 2 : level == .abnormal ? 1 : 0 }
    var value: String? { isWithdrawn ? nil : measurement?.valueWithUnit }

    /// Such as "High". A value that had no range to be compared with is described as such.
    var flag: String {
        guard !isWithdrawn else { return localized("Withdrawn", context: "result") }
        return measurement.map { translated($0.interpretation.word) }
            ?? localized("Report", context: "document")
    }

    var remark: String? {
        guard !isWithdrawn else { return nil }
        if let remark = measurement?.remark { return remark }
        return isChanged ? localized("corrected") : status == "final" ? nil : localized("not final")
    }

    func item(titled title: String) -> WorkItem {
        WorkItem(
            title, path: path, detail: line(value, remark, when), badge: flag,
            isUrgent: level > .normal)
    }
}

/// An account's results, the newest first.
struct TestResults {
    private(set) var all: [TestResult] = []
    private(set) var hasUnread = false
    /// Whether there are more records than were read.
    private(set) var hasOlder = false
    /// Which part of a history this is.
    private(set) var page: ListPage?

    private let account: Account
    private let reader: RecordReader
    private let interpret: (JSONView) -> Interpretation

    /// The query parameter that asks for a page of a history.
    static let historyParameter = "page-history"
    /// The records of one page: several panels, and few enough to open while somebody waits.
    private static let recordsMax = 200
    /// The newest values, and the newest reports, that are read beside the latest of each test.
    private static let newestMax = 20
    private static let types = ["Observation", "DiagnosticReport"]
    private static let isTest = IndexClause.token(
        parameter: "category",
        anyOf: ["vital-signs", "survey", "social-history", "activity"].map(TokenMatch.anySystem),
        negated: true)

    private init(_ account: Account, _ patient: JSONView, _ handler: HomeHandler) throws {
        let interpreter = handler.services.all((any ResultSource).self).first?.interpreter
        self.account = account
        reader = try handler.reader
        interpret = { interpreter?.interpret($0, patient: patient) ?? Interpretation() }
    }

    /// The newest tests and reports, the latest of each kind however old, and all changed ones.
    init(
        of account: Account, _ patient: JSONView, _ handler: HomeHandler,
        storedSinceMs sinceMs: Int64 = 0
    ) async throws {
        try self.init(account, patient, handler)
        let chart = reader.compartment(account.row.record)
        let newest = try Self.types.map {
            try chart.latest(types: [$0], where: [CodeFilter(Self.isTest)], atMost: Self.newestMax)
        }
        var rows = newest.flatMap(\.rows)
        hasOlder = newest.contains(where: \.hasOlder)
        if hasOlder {
            let stored = DateMatch(.greaterOrEqual, lowMs: sinceMs, highMs: sinceMs)
            let changed: [IndexClause] = [
                Self.isTest, .status(TestResult.changedStatuses), .lastUpdated(anyOf: [stored]),
            ]
            rows += try chart.latest(
                types: Self.types, where: changed.map(CodeFilter.init), atMost: Int(Int32.max)
            ).rows
            rows += try Self.types.flatMap { try latestOfEach($0) }.filter {
                try $0.row.lastUpdatedMs >= sinceMs && reader.authorize(.opening, $0)
            }.map(\.row)
        }
        var seen = Set<Identifier>()
        func isNew(_ row: VersionRow) -> Bool {
            row.lastUpdatedMs >= sinceMs && seen.insert(row.record).inserted
        }
        var versions = try await read(rows.filter(isNew))
        // A drug's latest susceptibility is about only one of the organisms that it was tested on.
        let drugs = try versions.map { try $0.parsed() }.filter(Cultures.isSusceptibility)
            .flatMap { $0.codes("code") }
        if hasOlder, !drugs.isEmpty {
            let others = try chart.latest(
                types: ["Observation"], where: [.codes("code", Set(drugs).sorted())],
                atMost: Self.recordsMax)
            versions += try await read(others.rows.filter(isNew))
        }
        all = try await results(in: versions)
    }

    /// The requested page of all tests and reports.
    init(historyOf account: Account, _ patient: JSONView, _ handler: HomeHandler) async throws {
        try self.init(account, patient, handler)
        let rows = try history(Self.types, CodeFilter(Self.isTest), handler)
        let versions = try await read(rows)
        all = try await results(in: versions)
    }

    /// One Observation, and the requested page of the values with its code.
    init(
        like stored: StoredVersion, of account: Account, _ patient: JSONView, _ handler: HomeHandler
    ) async throws {
        try self.init(account, patient, handler)
        let codes = try stored.parsed().codes("code")
        let filter: CodeFilter =
            codes.isEmpty
            ? .codes("category", ["vital-signs"], negated: true) : .codes("code", codes)
        let rows = try history(["Observation"], filter, handler)
        let others = try await read(rows.filter { $0.record != stored.row.record })
        all = try await values(in: [stored] + others)
    }

    /// The latest value of each test, all reports, and what was corrected or withdrawn.
    var current: [TestResult] {
        var seen = Set<String>()
        let nowMs = Int64(clamping: reader.records.clock())
        return all.filter { result in
            // A value without a date, or dated in the future, supersedes no other.
            guard let value = result.measurement, !result.isWithdrawn, value.time != nil,
                value.timeMs <= nowMs
            else { return true }
            return seen.insert(value.test).inserted || result.isChanged
        }
    }

    /// Records among which is the latest one of each test that is not dated in the future.
    private func latestOfEach(_ type: String) throws -> [FoundRecord] {
        let person = try reader.combined(account.row.record)
        let nowMs = Int64(clamping: reader.records.clock())
        var count = 1
        while true {
            let found = try reader.list(type, of: person, latestOfEach: count).filter { found in
                try reader.records.index.ask { try $0.holds([Self.isTest], for: found.row.record) }
            }
            let future = found.count { $0.data.dataMs > nowMs }
            if future < count { return found }
            count = future + 1
        }
    }

    private mutating func history(_ types: [String], _ filter: CodeFilter, _ handler: HomeHandler)
        throws -> [VersionRow]
    {
        let chart = reader.compartment(account.row.record)
        let part = try handler.listPage(Self.historyParameter, size: Self.recordsMax) {
            (count: Int) -> [VersionRow] in
            var limit = count
            // A record that two linked Patients share counts twice towards the limit.
            while true {
                let (rows, hasOlder) = try chart.latest(
                    types: types, where: [filter], atMost: limit)
                if rows.count >= count || !hasOlder { return Array(rows.prefix(count)) }
                limit *= 2
            }
        }
        page = part.page
        return part.rows
    }

    private mutating func read(_ rows: [VersionRow]) async throws -> [StoredVersion] {
        let (versions, unread) = try await reader.readable(rows)
        if unread > 0 { hasUnread = true }
        return versions
    }

    private mutating func results(in versions: [StoredVersion]) async throws -> [TestResult] {
        let measured = try await values(in: versions)
        return try (measured + versions.compactMap(report)).sorted { $0.timeMs > $1.timeMs }
    }

    private mutating func values(in versions: [StoredVersion]) async throws -> [TestResult] {
        let measured = try await Measurement.all(
            in: versions.filter { $0.row.type == "Observation" }, reader, interpret)
        if measured.unread > 0 { hasUnread = true }
        return measured.values.map {
            TestResult(
                title: $0.title, path: "\(account.path)/test-results/\($0.reference)",
                status: $0.status, timeMs: $0.timeMs,
                when: Self.day($0.time), measurement: $0)
        }
    }

    /// `nil` for a report that only groups values.
    private func report(_ stored: StoredVersion) throws -> TestResult? {
        let reading = Reading(resource: try stored.parsed())
        guard reading.resource.statesFinding else { return nil }
        return TestResult(
            title: reading.title, path: "\(account.path)#\(stored.row.reference)",
            status: reading.state ?? "",
            timeMs: reading.time.start.flatMap(FHIRTime.range)?.lowMs ?? stored.row.lastUpdatedMs,
            when: Self.day(reading.time.start), measurement: nil)
    }

    static func day(_ time: String?) -> String {
        time.map { Local.day($0) } ?? localized("undated")
    }
}
