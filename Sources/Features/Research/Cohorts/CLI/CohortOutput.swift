import CairnKit

extension CohortCost {
    var lines: [String] { [headline + "."] + sentences }
}

extension CohortResult {
    var lines: [String] {
        func mark(_ withinNoise: Bool?) -> [String] { withinNoise == true ? [Self.noiseMark] : [] }
        var lines = ["no member answered"]
        if let total, let interval {
            let about = "about \(total) patients (95% interval: \(interval.words))"
            lines = [([about] + mark(withinNoise)).joined(separator: ", ")]
        }
        if !missing.isEmpty { lines.append("not counted: " + missing.joined(separator: ", ")) }
        if let notAsked { lines.append("not asked: " + notAsked.joined(separator: ", ")) }
        if let first = groups.first {
            let head = first.labels.map(\.by.rawValue) + ["patients", "interval"]
            let rows = groups.map { group -> [String] in
                let means = mean == nil ? [] : [mean(of: group)?.words ?? "too few patients"]
                let figures = ["\(group.count)", group.interval.words]
                return group.labels.map(\.name) + figures + means + mark(group.withinNoise)
            }
            lines += [""] + TextTable.lines([head + (mean == nil ? [] : ["mean"])] + rows)
        }
        if let measure, let mean, let histogram {
            let unit = measure.unit.map { " in \($0)" } ?? ""
            let rows = histogram.map { bin -> [String] in
                [bin.from.short, bin.to.short, "\(bin.count)", bin.interval.words]
                    + mark(bin.withinNoise)
            }
            lines += ["", "mean of \(measure.code)\(unit): \(mean.words)", ""]
            lines += TextTable.lines([["from", "to", "patients", "interval"]] + rows)
        }
        if members.count > 1 { lines += ["", Self.overlapMeaning] }
        if hasNoiseMarks { lines += ["", Self.noiseMeaning] }
        return lines + [
            "", "members: \(members.isEmpty ? "none" : members.joined(separator: ", "))",
            "privacy budget: \(privacy.epsilonSpent.short) spent, "
                + "\(privacy.epsilonLeft.short) left",
        ]
    }

    /// RFC 4180. Every row names the members that are not counted.
    var csv: [String] {
        let breakdowns = groups.first?.labels.map(\.by.rawValue) ?? []
        let noLabels = breakdowns.map { _ in "" }
        func counted(_ count: Int64?, _ interval: Interval<Int64>?, _ withinNoise: Bool?)
            -> [String]
        {
            [count, interval?.low, interval?.high].map { $0?.description ?? "" }
                + [withinNoise?.description ?? ""]
        }
        func numbers(_ values: Double?...) -> [String] { values.map { $0?.description ?? "" } }
        func row(_ kind: String, _ labels: [String], _ bin: Bin?, _ counts: [String], _ mean: Mean?)
            -> String
        {
            let cells: [[String]] = [
                [kind], labels.map { CSVText.field($0, .label) },
                numbers(bin?.from, bin?.to), counts,
                numbers(mean?.value, mean?.interval.low, mean?.interval.high),
                [CSVText.field(missing.joined(separator: ", "), .label)],
            ]
            return cells.joined().joined(separator: ",")
        }
        let columns = "from,to,patients,low,high,withinNoise,mean,meanLow,meanHigh,missing"
        var lines = [(["row"] + breakdowns + [columns]).joined(separator: ",")]
        lines.append(row("total", noLabels, nil, counted(total, interval, withinNoise), mean))
        for group in groups {
            let counts = counted(group.count, group.interval, group.withinNoise)
            lines.append(row("group", group.labels.map(\.name), nil, counts, mean(of: group)))
        }
        for bin in histogram ?? [] {
            let counts = counted(bin.count, bin.interval, bin.withinNoise)
            lines.append(row("bin", noLabels, bin, counts, nil))
        }
        return lines
    }
}
