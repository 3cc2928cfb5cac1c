import CairnKit

extension HTML {
    private typealias Point = (ms: Int64, celsius: Temperature)

    /// Steps across. Each keeps its lowest and highest reading, so no excursion is thinned away.
    private static let plotSteps: Int64 = 1_000

    /// Temperatures over time, with the storage range as a band and readings outside it as dots.
    mutating func temperaturePlot(_ readings: [Journey.Reading], of product: Product?) {
        let range = product?.range.map { "Storage range: \($0)." } ?? "No storage range is known."
        let points: [Point] = readings.compactMap { one in
            Instant.parse(one.time).map { ($0, one.celsius) }
        }
        let times = points.map(\.ms)
        let values = points.map(\.celsius)
        guard let start = times.min(), let end = times.max(), let lowest = values.min(),
            let highest = values.max()
        else {
            return element("p", [("class", "quiet")], "No temperatures were recorded. \(range)")
        }
        let outside = readings.count { product?.isOutside($0.celsius) == true }
        let words =
            "\(readings.count) reading\(readings.count == 1 ? "" : "s") from \(lowest) to "
            + "\(highest) °C\(outside > 0 ? ", \(outside) outside the range" : ""). \(range)"
        element("p", words)
        let low = product?.minCelsius
        let high = product?.maxCelsius
        let bottom = min(lowest, low ?? lowest)
        let top = max(highest, high ?? highest)
        let shown = Self.thinned(points, from: start, to: end)
        chart(words, x: Double(start)...Double(end), y: bottom.degrees...top.degrees) { chart in
            if product?.hasRange == true {
                chart.band(
                    from: low.map { min($0, top).degrees }, to: high.map { max($0, bottom).degrees }
                )
            }
            for case let value? in [high, low, top, bottom] where (bottom...top).contains(value) {
                chart.yLabel("\(value) °C", at: value.degrees)
            }
            chart.line(shown.map { (Double($0.ms), $0.celsius.degrees) })
            for (ms, celsius) in shown {
                let isOutside = product?.isOutside(celsius) == true
                guard isOutside || shown.count == 1 else { continue }
                chart.dot(
                    x: Double(ms), y: celsius.degrees,
                    title: "\(celsius) °C, \(FHIRTime.minute(ms))",
                    isAlarm: isOutside)
            }
        }
        element("p", [("class", "plot-times quiet")]) { html in
            html.time(ms: start)
            if end > start { html.time(ms: end) }
        }
    }

    private static func thinned(_ points: [Point], from start: Int64, to end: Int64) -> [Point] {
        let steps = Dictionary(grouping: points) {
            ($0.ms - start) * plotSteps / max(end - start, 1)
        }
        return steps.sorted { $0.key < $1.key }.flatMap { _, step in
            guard step.count > 2 else { return step }
            return [step.min { $0.celsius < $1.celsius }, step.max { $0.celsius < $1.celsius }]
                .compactMap { $0 }
        }
    }
}
