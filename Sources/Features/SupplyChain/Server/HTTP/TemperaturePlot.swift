import ConsoleKit
import FHIR

extension HTML {
    /// Temperatures over time, with the storage range as a band and readings outside it as dots.
    ///
    /// Positions across are percentages, so that text and dots keep their size at any width.
    mutating func temperaturePlot(_ readings: [Journey.Reading], of product: Product?) {
        let range = product?.range.map { "Storage range: \($0)." } ?? "No storage range is known."
        guard let plot = TemperaturePlot(readings, product) else {
            return element("p", [("class", "quiet")], "No temperatures were recorded. \(range)")
        }
        let outside = readings.count { product?.isOutside($0.celsius) == true }
        let words =
            "\(readings.count) reading\(readings.count == 1 ? "" : "s") from \(plot.lowest) to "
            + "\(plot.highest) °C\(outside > 0 ? ", \(outside) outside the range" : ""). \(range)"
        element("p", words)
        element(
            "svg",
            [
                ("class", "plot"), ("height", "\(TemperaturePlot.height)"), ("role", "img"),
                ("aria-label", words),
            ]
        ) { plot.write(&$0) }
        element("p", [("class", "plot-times quiet")]) { html in
            html.time(ms: plot.startMs)
            if plot.endMs > plot.startMs { html.time(ms: plot.endMs) }
        }
    }
}

private struct TemperaturePlot {
    typealias Point = (ms: Int64, value: Temperature)

    static let height = 200
    /// Steps across. Each keeps its lowest and highest reading, so no excursion is thinned away.
    private static let width = 1_000
    private static let margin = 16

    let product: Product?
    let points: [Point]
    let startMs, endMs: Int64
    let lowest, highest: Temperature

    init?(_ readings: [Journey.Reading], _ product: Product?) {
        points = readings.compactMap { reading in
            Instant.parse(reading.time).map { ($0, reading.celsius) }
        }
        let (times, values) = (points.map(\.ms), points.map(\.value))
        guard let start = times.min(), let end = times.max(), let lowest = values.min(),
            let highest = values.max()
        else { return nil }
        (self.product, startMs, endMs, self.lowest, self.highest) = (
            product, start, end, lowest, highest
        )
    }

    private var bottom: Temperature { min(lowest, product?.minCelsius ?? lowest) }
    private var top: Temperature { max(highest, product?.maxCelsius ?? highest) }

    private func x(_ ms: Int64) -> Int {
        endMs == startMs
            ? Self.width / 2 : Int((ms - startMs) * Int64(Self.width) / (endMs - startMs))
    }

    private func y(_ value: Temperature) -> Int {
        guard top > bottom else { return Self.height / 2 }
        return Self.margin
            + (top.milli - value.milli) * (Self.height - 2 * Self.margin)
            / (top.milli - bottom.milli)
    }

    private var thinned: [Point] {
        Dictionary(grouping: points) { x($0.ms) }.sorted { $0.key < $1.key }.flatMap { _, column in
            guard column.count > 2 else { return column }
            return [column.min { $0.value < $1.value }, column.max { $0.value < $1.value }]
                .compactMap { $0 }
        }
    }

    func write(_ html: inout HTML) {
        if let product, product.hasRange {
            let (upper, lower) = (product.maxCelsius.map(y) ?? 0, product.minCelsius.map(y))
            let size = "\((lower ?? Self.height) - upper)"
            html.element(
                "rect",
                [("class", "band"), ("y", "\(upper)"), ("width", "100%"), ("height", size)], "")
        }
        var labelled: [Int] = []
        for case let value? in [product?.maxCelsius, product?.minCelsius, top, bottom]
        where labelled.allSatisfy({ abs($0 - y(value)) >= Self.margin }) {
            labelled.append(y(value))
            html.element("text", [("x", "-8"), ("y", "\(y(value))")], "\(value) °C")
        }
        let shown = thinned
        let box = "0 0 \(Self.width) \(Self.height)"
        html.element("svg", [("viewBox", box), ("preserveAspectRatio", "none")]) { html in
            let line = shown.map { "\(x($0.ms)),\(y($0.value))" }.joined(separator: " ")
            html.element("polyline", [("points", line)], "")
        }
        for point in shown {
            let isOutside = product?.isOutside(point.value) == true
            guard isOutside || shown.count == 1 else { continue }
            let across = "\(x(point.ms) / 10).\(x(point.ms) % 10)%"
            html.element(
                "circle",
                [
                    ("class", isOutside ? "out" : "in"), ("cx", across),
                    ("cy", "\(y(point.value))"),
                    ("r", "4"),
                ]
            ) { $0.element("title", "\(point.value) °C, \(FHIRTime.minute(point.ms))") }
        }
    }
}
