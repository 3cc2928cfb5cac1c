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

    /// Its value must not be shown.
    var isWithdrawn: Bool { RecordStatus.void("Observation").contains(status) }
    var isChanged: Bool { isWithdrawn || ["amended", "appended", "corrected"].contains(status) }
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
    private(set) var hasOlder = false

    private let account: Account
    private let reader: RecordReader
    private let cultures: Cultures
    private let interpret: (JSONView) -> Interpretation

    /// Years of panels, and few enough to open while somebody waits.
    private static let recordsMax = 500

    private init(_ account: Account, _ patient: JSONView, _ handler: HomeHandler) throws {
        let interpreter = handler.services.all((any ResultSource).self).first?.interpreter
        self.account = account
        reader = try handler.reader
        cultures = Cultures(reader.access.services)
        interpret = { interpreter?.interpret($0, patient: patient) ?? Interpretation() }
    }

    /// All tests and reports.
    init(
        of account: Account, _ patient: JSONView, _ handler: HomeHandler,
        storedSinceMs: Int64 = .min
    ) async throws {
        try self.init(account, patient, handler)
        let others = ["vital-signs", "survey", "social-history", "activity"]
        let versions = try await read(
            ["Observation", "DiagnosticReport"], .codes("category", others, negated: true),
            storedSinceMs)
        all = try (values(in: versions) + versions.compactMap(report)).sorted {
            $0.timeMs > $1.timeMs
        }
    }

    /// The values with the code of one Observation.
    init(
        like stored: StoredVersion, of account: Account, _ patient: JSONView, _ handler: HomeHandler
    ) async throws {
        try self.init(account, patient, handler)
        let codes = try stored.parsed().codes("code")
        let filter: CodeFilter =
            codes.isEmpty
            ? .codes("category", ["vital-signs"], negated: true) : .codes("code", codes)
        let others = try await read(["Observation"], filter, .min).filter {
            $0.row.record != stored.row.record
        }
        all = try values(in: [stored] + others)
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

    private mutating func read(_ types: [String], _ filter: CodeFilter, _ sinceMs: Int64)
        async throws -> [StoredVersion]
    {
        let found = try reader.compartment(account.row.record).latest(
            types: types, where: [filter], atMost: Self.recordsMax)
        let (versions, unread) = try await reader.readable(
            found.rows.filter { $0.lastUpdatedMs >= sinceMs })
        hasOlder = found.hasOlder
        hasUnread = unread > 0
        return versions
    }

    private func values(in versions: [StoredVersion]) throws -> [TestResult] {
        try Measurement.all(
            in: versions.filter { $0.row.type == "Observation" }, cultures, interpret
        ).map {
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
