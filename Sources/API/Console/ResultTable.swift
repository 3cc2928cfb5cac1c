import ClinicalModel
import ConsoleKit
import FHIR
import Localization

/// Recent results: a row for each test and unit, and a column for each day, newest first.
struct ResultTable {
    /// Newest first.
    let values: [Measurement]
    let hasOlder: Bool

    /// What fits a laptop's screen. A last column has each row's latest value before those days.
    private static let daysMax = 5
    /// Further tests are collapsed, unless their latest value is abnormal.
    private static let testsShownMax = 12
    /// The fraction by which one value can differ from itself once it is rounded in two units.
    private static let roundingMax = 0.005

    func write(to html: inout HTML) {
        guard !values.isEmpty else { return }
        let tests = Dictionary(grouping: values, by: \.test).values.sorted {
            let left = $0[0]
            let right = $1[0]
            return (left.day, left.interpretation.level, right.title, right.test)
                > (right.day, right.interpretation.level, left.title, left.test)
        }
        var shown = [[Measurement]]()
        var rest = [[Measurement]]()
        for test in tests {
            let level = test.first { !$0.isCancelled }?.interpretation.level ?? .unknown
            let isShown = shown.count < Self.testsShownMax || level > .normal
            if isShown { shown.append(test) } else { rest.append(test) }
        }
        html.section(localized("Results"), id: "result-table") { html in
            table(shown, &html)
            if !rest.isEmpty {
                html.element("details") { html in
                    html.element("summary", localized("\(rest.count) more"))
                    table(rest, &html)
                }
            }
            if hasOlder {
                html.paragraph(localized("Older results are in the timeline."), style: "quiet")
            }
        }
    }

    private func table(_ tests: [[Measurement]], _ html: inout HTML) {
        let all = Set(tests.joined().map(\.day))
        // Undated results keep a column, because they may be the newest.
        let days =
            all.filter { !$0.isEmpty }.sorted(by: >).prefix(Self.daysMax) + all.filter(\.isEmpty)
        let hasEarlier = all.count > days.count
        let dates = days.map { $0.isEmpty ? localized("Undated") : Local.date($0) }
        let columns =
            [localized("Test and range"), localized("Trend")] + dates
            + (hasEarlier ? [localized("Earlier")] : [])
        html.element("div", [("class", "scrolls"), ("tabindex", "0")]) { html in
            html.table([], columns: columns) { html in
                for test in tests {
                    // A value without a number, such as "Cancelled", needs no row of its own.
                    let usual = test.first { $0.bounds != nil }?.unit ?? ""
                    let units = test.map { $0.bounds == nil && $0.unit.isEmpty ? usual : $0.unit }
                    var seen = Set<String>()
                    for unit in units where seen.insert(unit).inserted {
                        let row = zip(test, units).filter { $1 == unit }.map(\.0)
                        html.element("tr") { html in
                            heading(row, unit: unit, &html)
                            html.element("td") { trend(of: test, in: unit, &$0) }
                            cells(row, days: Array(days), hasEarlier: hasEarlier, &html)
                        }
                    }
                }
            }
        }
    }

    private func range(of row: [Measurement]) -> String? {
        row.first { !$0.isCancelled }?.interpretation.range
    }

    private func heading(_ row: [Measurement], unit: String, _ html: inout HTML) {
        html.element("th", [("scope", "row")]) { html in
            html.text(translatedTerm(row[0].title))
            let facts = [unit, range(of: row) ?? localized("no range")].filter { !$0.isEmpty }
            html.element("small", Local.joined(facts, separator: " · "))
        }
    }

    private func cells(_ row: [Measurement], days: [String], hasEarlier: Bool, _ html: inout HTML) {
        let byDay = Dictionary(grouping: row, by: \.day)
        var cells = days.map { byDay[$0] ?? [] }
        let earlier = row.filter { !days.contains($0.day) && !$0.isCancelled }
        if hasEarlier { cells.append(Array(earlier.prefix(1))) }
        for (place, cell) in cells.enumerated() {
            html.element("td") { html in
                for value in cell {
                    let meaning = value.interpretation
                    var notes = [value.remark]
                    if meaning.range != range(of: row), !value.isCancelled {
                        notes.append(
                            meaning.range.map { localized("range \($0)") } ?? localized("no range"))
                    } else if meaning.level == .unknown, meaning.range != nil {
                        notes.append(localized("not compared"))
                    }
                    if cell.count > 1 { notes.append(value.when) }
                    if place == days.count { notes.append(Local.date(value.day)) }
                    html.recordLink(value.reference, level: meaning.level) { html in
                        html.element("b", Local.isolated(value.value))
                        // Also the sender's own word, such as "Positive".
                        if !["Normal", "No range", "Not interpreted"].contains(meaning.word) {
                            let word = CodeNames.interpretation(meaning.word)
                            html.element(
                                "span",
                                " "
                                    + (word == meaning.word
                                        ? translated(word) : translatedTerm(word)))
                        }
                        for case let note? in notes { html.element("small", note) }
                    }
                }
            }
        }
    }

    /// Compares a test's two latest values, if their units, times and comparators allow it.
    private func trend(of test: [Measurement], in unit: String, _ html: inout HTML) {
        let series = test.filter { !$0.isCancelled && $0.time != nil }
        guard series.count > 1, series[0].unit == unit, let last = series[0].bounds,
            series[1].bounds != nil
        else { return }
        guard let before = series[1].bounds(in: unit) else {
            return html.element("small", localized("Units differ"))
        }
        var word = localized("Not comparable")
        if series[1].time.flatMap(FHIRTime.range)?.highMs ?? .max < series[0].timeMs {
            let slack = series[1].unit == unit ? 0 : Self.roundingMax
            let isExact = [last, before].allSatisfy { $0.lowerBound == $0.upperBound }
            if last.lowerBound > before.upperBound { word = localized("↑ Higher") }
            if last.upperBound < before.lowerBound { word = localized("↓ Lower") }
            if isExact, abs(last.lowerBound - before.lowerBound) <= slack * abs(last.lowerBound) {
                word = localized("Unchanged")
            }
        }
        html.element("small", word)
        let exact = series.map { (timeMs: $0.timeMs, bounds: $0.bounds(in: unit)) }
            .prefix { $0.bounds.map { $0.lowerBound == $0.upperBound } == true }
        let points = exact.map { (x: Double($0.timeMs), y: $0.bounds?.lowerBound ?? 0) }
        guard points.count > 2, let oldest = points.last, let low = points.map(\.y).min(),
            let high = points.map(\.y).max()
        else { return }
        let label = localized("The last \(points.count) values, between \(low) and \(high)")
        // Without a margin, a change of 1% would look as steep as a doubling.
        let scale = (low - abs(low) / 10)...(high + abs(high) / 10)
        html.chart(label, x: oldest.x...points[0].x, y: scale, height: 14) { chart in
            chart.line(points)
            chart.dot(x: points[0].x, y: points[0].y, title: localized("Latest"))
        }
    }
}
