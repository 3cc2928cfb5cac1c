import ConsoleKit

extension HTML {
    /// The answer first, then its groups and its distribution.
    mutating func result(_ result: CohortResult) {
        if !result.missing.isEmpty {
            element(
                "p", [("class", "alert"), ("role", "alert")],
                "No answer from \(result.missing.joined(separator: ", ")). "
                    + "Patients there are not counted.")
        }
        guard let total = result.total, let interval = result.interval else { return }
        element("div", [("class", "cohort-total"), ("id", "result"), ("role", "status")]) { html in
            html.element("strong", "About \(total) \(total == 1 ? "patient" : "patients")")
            html.element(
                "p",
                "95% interval: \(interval.words). Counted at "
                    + "\(result.members.joined(separator: ", ")).")
            let (spent, left) = (result.privacy.epsilonSpent, result.privacy.epsilonLeft)
            html.element(
                "p", [("class", "quiet")],
                "All figures contain random noise that protects patients. "
                    + (spent == 0 ? "This repeated query was free" : "This cost \(spent.short)")
                    + "; \(left.short) of the privacy budget is left.")
        }
        if let first = result.groups.first {
            let title = first.labels.map { $0.by.title.lowercased() }.joined(separator: " and ")
            section("By \(title)", id: "groups") { $0.bars(result) }
        }
        guard let measure = result.measure, let mean = result.mean, let bins = result.histogram
        else { return }
        let name = Measure.known.first { $0.measure.code == measure.code }?.title ?? measure.code
        section(name + (measure.unit.map { " (\($0))" } ?? ""), id: "histogram") { html in
            html.element("p", "Mean of each patient's latest value: \(mean.words).")
            html.histogram(bins)
        }
    }

    /// Beyond this many groups, those without patients are left out.
    private static let barsUsual = 12

    private mutating func bars(_ result: CohortResult) {
        let groups = result.groups
        let shown = groups.filter { groups.count <= Self.barsUsual || $0.count > 0 }
        let most = shown.map(\.interval.high).max() ?? 1
        element("ul", [("class", "cohort-bars")]) { html in
            for group in shown {
                html.element("li") { html in
                    let names = group.labels.map { $0.by.words(for: $0.name) }
                    html.element("span", names.joined(separator: " · "))
                    html.bar(group.count, group.interval, of: most)
                    html.element("span", [("class", "figures")]) { html in
                        html.element("strong", "\(group.count)")
                        html.element("span", [("class", "quiet")], " (\(group.interval.words))")
                    }
                    guard let mean = result.mean(of: group) else { return }
                    html.element("span", [("class", "quiet mean")], "Mean: \(mean.words)")
                }
            }
        }
        let hidden = groups.count - shown.count
        element(
            "p", [("class", "quiet")],
            "Lines and brackets show 95% intervals."
                + (hidden == 0 ? "" : " Not shown: \(hidden) groups estimated at 0."))
    }

    private mutating func bar(
        _ count: Int64, _ interval: CohortResult.Interval<Int64>, of most: Int64
    ) {
        element("svg", [("class", "cohort-chart"), ("height", "20"), ("aria-hidden", "true")]) {
            $0.element("rect", [("y", "2"), ("height", "16"), ("width", share(count, most))], "")
            let ends: [Attribute] = [
                ("x1", share(interval.low, most)), ("x2", share(interval.high, most)),
            ]
            $0.element("line", ends + [("y1", "10"), ("y2", "10")], "")
        }
    }

    private mutating func histogram(_ bins: [CohortResult.Bin]) {
        let (most, steps) = (bins.map(\.interval.high).max() ?? 1, Int64(20 * bins.count))
        let frame: [Attribute] = [
            ("class", "cohort-chart columns"), ("height", "180"), ("role", "img"),
            ("aria-label", bins.map(\.words).joined(separator: "; ")),
        ]
        element("svg", frame) { html in
            for (place, bin) in bins.enumerated() {
                let (left, top) = (Int64(20 * place), share(most - bin.count, most))
                let column: [Attribute] = [
                    ("x", share(left + 1, steps)), ("width", share(18, steps)), ("y", top),
                    ("height", share(bin.count, most)),
                ]
                html.element("rect", column) { $0.element("title", bin.words) }
                let middle = share(left + 10, steps)
                let (low, high) = (most - bin.interval.low, most - bin.interval.high)
                html.element(
                    "line",
                    [
                        ("x1", middle), ("x2", middle), ("y1", share(low, most)),
                        ("y2", share(high, most)),
                    ], "")
                guard bins.count <= Self.barsUsual else { continue }
                html.element(
                    "text", [("x", middle), ("y", share(high, most)), ("dy", "-4")], "\(bin.count)")
                html.tick(bin.from, at: share(left, steps))
            }
            if bins.count > Self.barsUsual, let first = bins.first {
                html.tick(first.from, at: "0")
            }
            if let last = bins.last { html.tick(last.to, at: "100%") }
        }
    }

    private mutating func tick(_ value: Double, at place: String) {
        element(
            "text", [("class", "tick"), ("x", place), ("y", "100%"), ("dy", "16")], value.short)
    }
}

private func share(_ part: Int64, _ whole: Int64) -> String {
    (100 * Double(part) / Double(max(1, whole))).short + "%"
}

extension CohortResult.Bin {
    fileprivate var words: String { "\(from.short) to \(to.short): \(count) (\(interval.words))" }
}

extension Breakdown {
    fileprivate func words(for group: String) -> String {
        if self == .region { return group == "other" ? "Other regions" : group }
        if self == .ageBand { return "Age " + group.replacing("-", with: "–") }
        let words = group.replacing("-", with: " ")
        let isVague = ["other", "unknown", "multiple"].contains(group) || !conditionCodes.isEmpty
        return isVague ? "\(title): \(words)" : words.prefix(1).uppercased() + words.dropFirst()
    }
}
