import CairnKit

extension HTML {
    /// What a query will cost, with the button that pays for it.
    ///
    /// - Parameter query: the form's values, which the button sends again.
    mutating func cost(_ cost: CohortCost, of request: CohortRequest, query: String) {
        element("div", [("class", "cohort-total"), ("id", "cost"), ("role", "status")]) { html in
            html.element("strong", cost.headline)
            for sentence in cost.sentences { html.element("p", sentence) }
            html.facts([
                ("Criteria", request.criteria?.joined(separator: " and ")),
                ("Exclusions", request.exclude?.joined(separator: " or ")),
                ("Broken down by", request.by?.joined(separator: ", ")),
                ("Mean and histogram of", request.measure),
            ])
            guard cost.isAffordable else { return }
            html.postButton(
                "Count patients", action: CohortsFeature.pagePath,
                values: ["query": query, "cost": "\(cost.epsilon)"], isPrimary: true)
        }
    }

    fileprivate static func mark(_ withinNoise: Bool?) -> String {
        withinNoise == true ? ", " + CohortResult.noiseMark : ""
    }

    /// The answer first, then its groups and its distribution.
    mutating func result(_ result: CohortResult) {
        if !result.missing.isEmpty {
            element(
                "p", [("class", "alert"), ("role", "alert")],
                "No answer from \(result.missing.joined(separator: ", ")). "
                    + "Patients there are not counted.")
        }
        if let names = result.notAsked?.joined(separator: ", ") {
            paragraph(
                "Not asked, because they have not approved the study: \(names).", style: "quiet")
        }
        guard let total = result.total, let interval = result.interval else { return }
        element("div", [("class", "cohort-total"), ("id", "result"), ("role", "status")]) { html in
            let about = "About \(total) \(total == 1 ? "patient" : "patients")"
            html.element("strong", about + Self.mark(result.withinNoise))
            html.element(
                "p",
                "95% interval: \(interval.words). Counted at "
                    + "\(result.members.joined(separator: ", ")).")
            if result.members.count > 1 { html.element("p", CohortResult.overlapMeaning) }
            if result.hasNoiseMarks { html.element("p", CohortResult.noiseMeaning) }
            let spent = result.privacy.epsilonSpent
            let left = result.privacy.epsilonLeft
            html.paragraph(
                "All figures contain random noise that protects patients. "
                    + (spent == 0 ? "This repeated query was free" : "This cost \(spent.short)")
                    + "; \(left.short) of the privacy budget is left.", style: "quiet")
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
            let noisy = bins.filter { $0.withinNoise == true }.map(\.range)
            guard !noisy.isEmpty else { return }
            html.paragraph("* Within the noise: \(noisy.joined(separator: ", ")).", style: "quiet")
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
                html.element("li", group.withinNoise == true ? [("class", "noise")] : []) { html in
                    let names = group.labels.map { $0.by.words(for: $0.name) }
                    html.element("span", names.joined(separator: " · "))
                    html.bar(
                        Double(group.count), from: Double(group.interval.low),
                        to: Double(group.interval.high), of: Double(most))
                    html.element("span", [("class", "figures")]) { html in
                        html.element("strong", "\(group.count)")
                        html.element("span", [("class", "quiet")], " (\(group.interval.words))")
                        guard group.withinNoise == true else { return }
                        html.element("span", [("class", "quiet doubt")], CohortResult.noiseMark)
                    }
                    guard let mean = result.mean(of: group) else { return }
                    html.element("span", [("class", "quiet mean")], "Mean: \(mean.words)")
                }
            }
        }
        let hidden = groups.count - shown.count
        paragraph(
            "Lines and brackets show 95% intervals."
                + (hidden == 0 ? "" : " Not shown: \(hidden) groups estimated at 0."),
            style: "quiet")
    }

    private mutating func histogram(_ bins: [CohortResult.Bin]) {
        let most = Double(max(1, bins.map(\.interval.high).max() ?? 1))
        let label = bins.map(\.words).joined(separator: "; ")
        chart(label, x: 0...Double(bins.count), y: 0...most) { chart in
            for (place, bin) in bins.enumerated() {
                let left = Double(place)
                let high = Double(bin.interval.high)
                chart.column(from: left, to: left + 1, value: Double(bin.count), title: bin.words)
                chart.interval(x: left + 0.5, from: Double(bin.interval.low), to: high)
                let hasRoom = bins.count <= Self.barsUsual
                let note = "\(bin.count)" + (bin.withinNoise == true ? "*" : "")
                if hasRoom { chart.note(note, x: left + 0.25, y: Double(bin.count)) }
                if hasRoom || place == 0 { chart.xLabel(bin.from.short, at: left) }
            }
            if let last = bins.last { chart.xLabel(last.to.short, at: Double(bins.count)) }
        }
    }
}

extension CohortResult.Bin {
    fileprivate var range: String { "\(from.short) to \(to.short)" }
    fileprivate var words: String {
        "\(range): \(count) (\(interval.words))" + HTML.mark(withinNoise)
    }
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
