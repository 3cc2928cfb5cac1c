import CairnKit
import Insurance

/// A month's visits, diagnoses and takings. It names no patient. Visits and takings are whole, and
/// diagnoses are those that the caller may read.
struct MonthlyReport {
    private typealias Count = (name: String, code: String?, count: Int)

    /// The visits that one query names.
    private static let visitsMax = 500

    private let book: CashBook
    private let month: String
    private var entries: [CashEntry] = []
    /// The days with entries or a close.
    private var days: [(day: String, takings: [Takings], state: String)] = []
    private var visits: [String: Count] = [:]
    private var diagnoses: [String: Count] = [:]
    private var withheld = 0
    private var warnings: [String] = []

    private var care: CareReader { book.care }

    init(_ book: CashBook) async throws {
        try book.parameters.requireOnly(["month"])
        self.book = book
        month = try book.period("month")
        let bills = try await book.bills(in: month)
        entries = bills.flatMap(\.entries)
        warnings = bills.compactMap(\.warning)
        let byDay = Dictionary(grouping: entries) { book.day(of: $0) }
        for number in 1...31 {
            let day = month + (number < 10 ? "-0" : "-") + "\(number)"
            let entries = byDay[day] ?? []
            let close = try await book.closes(of: day).last
            let warning = close?.warning(entries)
            if let warning { warnings.append(line(Local.date(day), warning)) }
            guard close != nil || !entries.isEmpty else { continue }
            let closed =
                warning == nil ? localized("Day closed") : localized("Changed after the close")
            days.append((day, Takings.of(entries), close == nil ? localized("Not closed") : closed))
        }
        try await countVisits()
    }

    private mutating func countVisits() async throws {
        guard let span = FHIRTime.range(month) else { return }
        let near = DateMatch(
            .approximately, lowMs: span.lowMs - CashBook.zoneMs,
            highMs: span.highMs + CashBook.zoneMs)
        // With `near` alone, the index would look at all earlier visits.
        let since = DateMatch(.greaterOrEqual, lowMs: near.lowMs, highMs: near.lowMs)
        let clauses =
            [near, since].map { IndexClause.date(parameter: "date", anyOf: [$0]) }
            + IndexClause.counted("Encounter")
        let all = try await care.unaudited("Encounter", clauses)
        let recorded = try conditions(in: all.map(\.stored.row))
        for visit in all {
            let start = visit.reading.time.start ?? ""
            guard (start.contains("T") ? book.day(visit.startMs) : start).hasPrefix(month) else {
                continue
            }
            let kind = Visit.classes.shown.label(of: visit.json["class"]?["code"]?.string)
            let name = kind ?? localized("Other visit")
            visits[name, default: (name, nil, 0)].count += 1
            try await countDiagnoses(of: visit, recorded[visit.stored.row.fhirID] ?? [])
        }
    }

    /// The Conditions that were recorded in some visits, by the visit's id.
    private func conditions(in visits: [VersionRow]) throws -> [String: [FoundRecord]] {
        let index = care.records.index
        var conditions = [String: [FoundRecord]]()
        for start in stride(from: 0, to: visits.count, by: Self.visitsMax) {
            let targets = visits[start...].prefix(Self.visitsMax).map {
                ReferenceMatch(type: $0.type, id: $0.fhirID)
            }
            let clause = IndexClause.reference(parameter: "encounter", anyOf: targets)
            for found in try index.ownRecords("Condition", [clause]) {
                let entries = try index.ask { try $0.entries(found.row.record) }
                for entry in entries where entry.parameter == "encounter" {
                    guard case .reference(_, let id) = entry.value else { continue }
                    conditions[id, default: []].append(found)
                }
            }
        }
        return conditions
    }

    /// Each diagnosis counts once in a visit, whether it is new or was on the problem list.
    private mutating func countDiagnoses(of visit: CareRecord, _ recorded: [FoundRecord])
        async throws
    {
        let named = visit.json.items("diagnosis").compactMap {
            $0.reference("condition")?.id(ofType: "Condition")
        }
        let index = care.records.index
        let all =
            try recorded
            + (named.isEmpty ? [] : index.ownRecords("Condition", [.fhirId(anyOf: named)]))
        var seen = Set<String>()
        let subjects = all.isEmpty ? [] : try index.subjects(of: visit.stored.row)
        for found in all where subjects.contains(found.data.subject) {
            let condition = try CareRecord(
                await care.records.open(found.row, for: .decided, isDecided: true))
            let code = condition.json.codes("code").first
            let certainty = condition.json["verificationStatus"]?.code ?? "confirmed"
            let key = line(code ?? condition.reading.title.lowercased(), certainty)
            guard condition.reading.mistake == nil, seen.insert(key).inserted else { continue }
            guard try care.reader.mayRead(found), try care.reader.authorize(.listing, found) else {
                withheld += 1
                continue
            }
            diagnoses[key, default: (condition.reading.diagnosisTitle, code, 0)].count += 1
        }
    }

    private static func sorted(_ counts: [String: Count]) -> [Count] {
        counts.values.sorted { ($1.count, $0.name) < ($0.count, $1.name) }
    }

    private var withheldLine: String? {
        withheld == 0
            ? nil : localized("Diagnoses withheld because you may not read them: \(withheld)")
    }

    /// GET /care/cash-book?month=
    func page() async -> Response {
        func table(_ name: String, _ counts: [String: Count], _ html: inout HTML) {
            html.table(
                [name, localized("Visits")],
                rows: Self.sorted(counts).map { [.text($0.name), .text("\($0.count)")] })
        }
        let rows = days.flatMap { day, takings, state in
            takings.map { sums -> [Cell] in
                [.link(Local.date(day), "?day=\(day)"), .text(state)] + sums.cells.dropFirst()
            }
        }
        return await book.page(title: localized("Monthly report")) { html in
            html.periodChoice("month", month)
            html.paragraph(Local.date(month), style: "lead")
            for warning in warnings { html.paragraph(warning, style: "alert") }
            html.takings(Takings.of(entries) { $0.shownMethod })
            html.element("div", [("class", "amounts sums")]) { html in
                html.table(
                    [
                        localized("Date"), localized("Status"), localized("Received"),
                        localized("Refunded"), localized("Takings"),
                    ], rows: rows)
            }
            html.section(localized("Visits"), id: "visits") { html in
                table(localized("Type"), visits, &html)
                let total = visits.values.map(\.count).reduce(0, +)
                html.paragraph(localized("Total: \(total)"), style: "verdict")
            }
            guard withheld + diagnoses.count > 0 else { return }
            html.section(localized("Diagnoses"), id: "diagnoses") { html in
                if let withheldLine { html.paragraph(withheldLine, style: "alert") }
                table(localized("Diagnosis"), diagnoses, &html)
            }
        }
    }

    /// GET /care/cash-book.csv (RFC 4180)
    func file() -> Response {
        var lines = ["section,period,item,code,count,currency,received,refunded,net"]
        func add(_ section: String, _ count: Count) {
            let item = "\(Self.field(count.name)),\(Self.field(count.code))"
            lines.append("\(section),\(month),\(item),\(count.count),,,,")
        }
        for count in Self.sorted(visits) { add("visits", count) }
        for count in Self.sorted(diagnoses) { add("diagnoses", count) }
        if withheld > 0 { add("diagnoses", ("Withheld: you may not read these", nil, withheld)) }
        for (day, entries) in Dictionary(grouping: entries, by: { book.day(of: $0) }).sorted(by: {
            $0.key < $1.key
        }) {
            lines += Takings.of(entries) { $0.shownMethod }.map { sums in
                let amounts = [sums.received, sums.refunded, sums.net].map(\.decimalText)
                return
                    "takings,\(day),\(Self.field(sums.label)),,,\(Self.field(sums.net.currency)),"
                    + amounts.joined(separator: ",")
            }
        }
        lines += warnings.map { "warning,\(month),\(Self.field($0)),,,,,," }
        // Excel reads UTF-8 only after a byte order mark.
        return Response.bytes(
            Array(("\u{feff}" + lines.map { $0 + "\r\n" }.joined()).utf8),
            mediaType: "text/csv; charset=utf-8",
            headers: [.contentDisposition: #"attachment; filename="report-\#(month).csv""#])
    }

    /// Without semicolons and tabs, at which some spreadsheets split even between quotes.
    private static func field(_ text: String?) -> String {
        let parts = text?.unicodeScalars.map { scalar -> String in
            scalar == ";" ? "," : scalar.value < 0x20 ? " " : "\(scalar)"
        }
        return CSVText.field(parts?.joined(), .label)
    }
}
