import ConsoleKit
import FHIR

extension HTML {
    /// Charts of one syndrome: all regions, those with alerts, then the largest.
    private static let chartsMax = 12

    /// The alerts first, then a small chart for each syndrome and region.
    mutating func dashboard(_ dashboard: Dashboard) {
        if !dashboard.missing.isEmpty {
            element(
                "p", [("class", "alert"), ("role", "alert")],
                "No answer from \(dashboard.missing.joined(separator: ", ")). Patients there are "
                    + "not counted, so an outbreak among them would not show.")
        } else if dashboard.members.isEmpty {
            element(
                "p", [("class", "quiet")],
                "Counts appear here once a member's privacy officer starts reporting to yours.")
        }
        guard !dashboard.members.isEmpty else { return }
        section("Alerts", id: "alerts") { html in
            html.worklist(
                dashboard.current.map { $0.item(on: "") }, empty: "None in the last seven days.")
            html.element(
                "p", [("class", "quiet")],
                "Patients per day at \(dashboard.members.joined(separator: ", ")). The line is "
                    + "the expected count, and ▼ marks a CUSUM alert. Today is incomplete.")
        }
        let alerted = Set(dashboard.current.map(\.syndrome))
        let all = Syndrome.allCases
        for syndrome in all.filter(alerted.contains) + all.filter({ !alerted.contains($0) }) {
            section(syndrome.title, id: syndrome.rawValue) { $0.charts(syndrome, dashboard) }
        }
    }

    private mutating func charts(_ syndrome: Syndrome, _ dashboard: Dashboard) {
        let alerts = Dictionary(
            grouping: dashboard.alerts.filter { $0.syndrome == syndrome }, by: \.region)
        func rank(_ series: Dashboard.Series) -> (Int, Int) {
            (series.region == nil ? 2 : alerts[series.region] == nil ? 0 : 1, series.total)
        }
        let all = dashboard.series.filter { $0.syndrome == syndrome && $0.total > 0 }
            .sorted { rank($0) > rank($1) }
        guard !all.isEmpty else {
            return element("p", [("class", "quiet")], "No patients in the last six weeks.")
        }
        element("div", [("class", "epi-charts")]) { html in
            for series in all.prefix(Self.chartsMax) {
                html.chart(series, dashboard.dates, Set(alerts[series.region]?.map(\.date) ?? []))
            }
        }
        guard all.count > Self.chartsMax else { return }
        element(
            "p", [("class", "quiet")],
            "Regions not shown: \(all.count - Self.chartsMax). They are monitored too.")
    }

    private mutating func chart(
        _ series: Dashboard.Series, _ dates: [String], _ alerts: Set<String>
    ) {
        // In the units of the view box: a day's width, and the plot's left, base and height.
        let (step, left, base, height) = (7, 24, 96, 80.0)
        let most = max(5, series.counts.max() ?? 0, Int(series.expected.max() ?? 0) + 1)
        func y(_ value: Double) -> Int { base - Int((height * value / Double(most)).rounded()) }
        let (name, right) = (series.region ?? "All regions", left + step * dates.count)
        let frame: [Attribute] = [
            ("viewBox", "0 0 \(right) \(base + 18)"), ("role", "img"),
            ("aria-label", "\(name): \(series.total) patients, \(alerts.count) days with alerts"),
        ]
        element("figure") { html in
            html.element("figcaption", name)
            html.element("svg", frame) { html in
                for (day, count) in series.counts.enumerated() where count > 0 {
                    let (x, top) = (left + step * day, y(Double(count)))
                    let isAlert = alerts.contains(dates[day])
                    let column: [Attribute] = [
                        ("class", isAlert ? "alarm" : "usual"), ("x", "\(x)"), ("y", "\(top)"),
                        ("width", "\(step - 1)"), ("height", "\(base - top)"),
                    ]
                    html.element("rect", column) {
                        $0.element("title", "\(FHIRTime.words(dates[day])): \(count)")
                    }
                    guard isAlert else { continue }
                    html.element(
                        "path", [("class", "alarm"), ("d", "M\(x) \(top - 9)h6l-3 6z")], "")
                }
                let line = series.expected.enumerated().map { "\(left + step * $0 + 3),\(y($1))" }
                html.element("polyline", [("points", line.joined(separator: " "))], "")
                html.element("path", [("class", "axis"), ("d", "M\(left) \(base)H\(right)")], "")
                html.label("\(most)", left - 4, y(Double(most)) + 4, "end")
                html.label("0", left - 4, base, "end")
                html.label(FHIRTime.words(dates[0]), left, base + 14, "start")
                html.label("Today", right, base + 14, "end")
            }
        }
    }

    private mutating func label(_ text: String, _ x: Int, _ y: Int, _ anchor: String) {
        element("text", [("x", "\(x)"), ("y", "\(y)"), ("text-anchor", anchor)], text)
    }
}

extension Dashboard.Alert {
    /// A line that leads to its charts.
    func item(on page: String) -> WorkItem {
        WorkItem(
            title, path: "\(page)#\(syndrome.rawValue)", detail: figures, badge: "alert",
            isUrgent: true)
    }
}

extension Dashboard.Series {
    var total: Int { counts.reduce(0, +) }
}
