import CairnKit
import ClaimRules

/// A month's visits, diagnoses and takings. It names no patient. Visits and takings are whole, and
/// diagnoses are those that the caller may read.
struct MonthlyReport {
    private typealias Count = (name: String, code: String?, count: Int)

    /// A Condition with its index entries.
    private typealias Indexed = (found: FoundRecord, entries: [SearchEntry])

    /// What Conditions with the same diagnosis have in common in the index.
    private struct Wording: Hashable {
        let entries: [SearchEntry]
        /// A title must come from a record that the caller may read.
        let isReadable: Bool
    }

    private let book: CashBook
    private let month: String
    private var entries: [CashEntry] = []
    /// The days with entries or a close.
    private var days: [(day: String, takings: [Takings], state: String)] = []
    private var visits: [String: Count] = [:]
    private var diagnoses: [String: Count] = [:]
    /// The one Condition that was opened for each wording.
    private var examples: [Wording: CareRecord] = [:]
    private var withheld = 0
    private var warnings: [String] = []

    private var care: CareReader { book.care }
    private var index: RecordIndex { care.records.index }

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
        let since = DateMatch(.greaterOrEqual, lowMs: near.lowMs, highMs: near.lowMs)
        // `near` passes the keys of all earlier visits, which costs more than a few later rows.
        let isRecent = care.nowMs - span.highMs < Duration.days(31).signedMs
        let dates = isRecent ? [since] : [near, since]
        let clauses =
            dates.map { IndexClause.date(parameter: "date", anyOf: [$0]) }
            + IndexClause.counted("Encounter")
        var all = [FoundRecord]()
        for visit in try index.ownRecords("Encounter", clauses) {
            if try await begins(visit, in: span.lowMs...span.highMs) { all.append(visit) }
        }
        var kinds = [Identifier: String]()
        for (code, name) in Visit.classes.shown {
            let isOfKind = IndexClause.token(parameter: "class", anyOf: [.anySystem(code: code)])
            for visit in try encounters(matching: clauses + [isOfKind]) { kinds[visit] = name }
        }
        let naming = try encounters(matching: clauses + [.missing(parameter: "diagnosis", false)])
        let recorded = try conditions(in: all.map(\.row))
        let other = localized("Other visit")
        for visit in all {
            let name = kinds[visit.row.record] ?? other
            visits[name, default: (name, nil, 0)].count += 1
            var stated = recorded[visit.row.fhirID] ?? []
            if naming.contains(visit.row.record) { stated += try conditions(namedBy: visit.row) }
            try await count(stated, of: visit)
        }
    }

    private func encounters(matching clauses: [IndexClause]) throws -> Set<Identifier> {
        var records = Set<Identifier>()
        try index.scan(IndexQuery(type: "Encounter", clauses: clauses), chains: .whole) {
            records.insert($0.record)
        }
        return records
    }

    /// Whether a visit is of this month, which is `span` in UTC. A time counts in the clinic's zone
    /// and a date as it is written, so a visit is opened only where that makes a difference.
    private func begins(_ found: FoundRecord, in span: ClosedRange<Int64>) async throws -> Bool {
        let ms = found.data.dataMs
        let isInZone = book.day(ms).hasPrefix(month)
        if isInZone == span.contains(ms), ms != span.lowerBound, ms != span.upperBound {
            return isInZone
        }
        guard
            let visit = try await care.unaudited("Encounter", [.record(anyOf: [found.row.record])])
                .first
        else { return false }
        let start = visit.reading.time.start ?? ""
        return (start.contains("T") ? book.day(visit.startMs) : start).hasPrefix(month)
    }

    /// The Conditions that were recorded in some visits, by the visit's id.
    private func conditions(in visits: [VersionRow]) throws -> [String: [Indexed]] {
        var conditions = [String: [Indexed]]()
        for batch in visits.inBatches {
            let targets = batch.map { ReferenceMatch(type: $0.type, id: $0.fhirID) }
            let clause = IndexClause.reference(parameter: "encounter", anyOf: targets)
            for condition in try index.ownRecords("Condition", [clause]).map(indexed) {
                for entry in condition.entries where entry.parameter == "encounter" {
                    guard case .reference(_, let id) = entry.value else { continue }
                    conditions[id, default: []].append(condition)
                }
            }
        }
        return conditions
    }

    private func conditions(namedBy visit: VersionRow) throws -> [Indexed] {
        let ids = try index.references("diagnosis", of: visit.record)
            .filter { $0.type == "Condition" }.map { $0.id }
        return try index.ownRecords("Condition", [.fhirId(anyOf: ids)]).map(indexed)
    }

    private func indexed(_ found: FoundRecord) throws -> Indexed {
        (found: found, entries: try index.ask { try $0.entries(found.row.record) })
    }

    /// Each diagnosis counts once in a visit, whether it is new or was on the problem list.
    private mutating func count(_ conditions: [Indexed], of visit: FoundRecord) async throws {
        var seen = Set<String>()
        for (found, entries) in conditions {
            let subject = found.data.subject
            guard
                try subject == visit.data.subject || index.subjects(of: visit.row).contains(subject)
            else { continue }
            let isReadable = try care.reader.mayRead(found)
            let condition = try await example(like: found, entries, isReadable: isReadable)
            let code = condition.json.codes("code").first
            let certainty = condition.json["verificationStatus"]?.code ?? "confirmed"
            let key = line(code ?? condition.reading.title.lowercased(), certainty)
            guard condition.reading.mistake == nil, seen.insert(key).inserted else { continue }
            guard isReadable, try care.reader.authorize(.listing, found) else {
                withheld += 1
                continue
            }
            diagnoses[key, default: (condition.reading.diagnosisTitle, code, 0)].count += 1
        }
    }

    /// A Condition with the same diagnosis and certainty.
    private mutating func example(
        like found: FoundRecord, _ entries: [SearchEntry], isReadable: Bool
    ) async throws -> CareRecord {
        let names = entries.filter { ["code", "code:text"].contains($0.parameter) }
        let wording = Wording(
            entries: names + entries.filter { $0.parameter == "verification-status" },
            isReadable: isReadable)
        if let known = examples[wording] { return known }
        let stored = try await care.records.open(found.row, for: .decided, isDecided: true)
        let condition = try CareRecord(stored)
        // An earlier release did not index the text of a code.
        if !names.isEmpty { examples[wording] = condition }
        return condition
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
