import CairnKit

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
            paragraph(
                "Counts appear here once a member's privacy officer starts reporting to yours.",
                style: "quiet")
        }
        guard !dashboard.members.isEmpty else { return }
        section("Alerts", id: "alerts") { html in
            html.worklist(
                dashboard.current.map { $0.item(on: "") }, empty: "None in the last seven days.")
            html.paragraph(
                "Patients per day at \(dashboard.members.joined(separator: ", ")). The line is "
                    + "the expected count, and ▼ marks a CUSUM alert. Today is incomplete.",
                style: "quiet")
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
            return paragraph("No patients in the last six weeks.", style: "quiet")
        }
        element("div", [("class", "epi-charts")]) { html in
            for series in all.prefix(Self.chartsMax) {
                html.figure(series, dashboard.dates, Set(alerts[series.region]?.map(\.date) ?? []))
            }
        }
        guard all.count > Self.chartsMax else { return }
        paragraph(
            "Regions not shown: \(all.count - Self.chartsMax). They are monitored too.",
            style: "quiet")
    }

    private mutating func figure(
        _ series: Dashboard.Series, _ dates: [String], _ alerts: Set<String>
    ) {
        let most = max(5, series.counts.max() ?? 0, Int(series.expected.max() ?? 0) + 1)
        let name = series.region ?? "All regions"
        let end = Double(dates.count)
        let label = "\(name): \(series.total) patients, \(alerts.count) days with alerts"
        element("figure") { html in
            html.element("figcaption", name)
            html.chart(label, x: 0...end, y: 0...Double(most), height: 80) { chart in
                for (day, count) in series.counts.enumerated() where count > 0 {
                    let x = Double(day)
                    let y = Double(count)
                    let isAlert = alerts.contains(dates[day])
                    let title = "\(FHIRTime.words(dates[day])): \(count)"
                    chart.column(from: x, to: x + 1, value: y, title: title, isAlarm: isAlert)
                    if isAlert { chart.note("▼", x: x + 0.5, y: y, isAlarm: true) }
                }
                chart.line(series.expected.enumerated().map { (Double($0) + 0.5, $1) })
                chart.yLabel("\(most)", at: Double(most))
                chart.yLabel("0", at: 0)
                chart.xLabel(FHIRTime.words(dates[0]), at: 0, anchor: .start)
                chart.xLabel("Today", at: end, anchor: .end)
            }
        }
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
