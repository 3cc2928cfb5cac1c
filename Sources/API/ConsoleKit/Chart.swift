/// The marks of an SVG chart, placed by data values. Make one with `HTML.chart`.
///
/// Horizontal positions are percentages, so text and dots keep their size at any page width.
/// The styles are `.plot` in console.css.
package struct Chart {
    /// The part of a label that lies at its position.
    package enum Anchor: String {
        case start, middle, end
    }

    /// The least distance in pixels between two labels of the vertical axis.
    private static let labelHeight = 16.0

    fileprivate var html: HTML
    fileprivate let xRange, yRange: ClosedRange<Double>
    fileprivate let height: Double
    fileprivate var labelled: [Double] = []

    /// Shades the values between two limits. A missing limit extends it to the edge.
    package mutating func band(from low: Double?, to high: Double?) {
        let top = high.map(pixels) ?? 0
        let bottom = low.map(pixels) ?? height
        let size: [HTML.Attribute] = [("width", "100%"), ("height", number(bottom - top))]
        html.element("rect", [("class", "band"), ("y", number(top))] + size, "")
    }

    /// A column from the bottom edge, with a gap to its neighbours and `title` as its tooltip.
    package mutating func column(
        from left: Double, to right: Double, value: Double, title: String, isAlarm: Bool = false
    ) {
        let width = fraction(right, of: xRange) - fraction(left, of: xRange)
        let attributes: [HTML.Attribute] = [
            ("class", isAlarm ? "alarm" : "usual"),
            ("x", percent(fraction(left, of: xRange) + width * 0.05)),
            ("width", percent(width * 0.9)), ("y", number(pixels(value))),
            ("height", number(height - pixels(value))),
        ]
        html.element("rect", attributes) { $0.element("title", title) }
    }

    /// A vertical line, such as a confidence interval.
    package mutating func interval(x: Double, from low: Double, to high: Double) {
        let ends: [HTML.Attribute] = [("y1", number(pixels(low))), ("y2", number(pixels(high)))]
        html.element("line", [("x1", across(x)), ("x2", across(x))] + ends, "")
    }

    /// A line through points, in their order.
    package mutating func line(_ points: [(x: Double, y: Double)]) {
        // A polyline takes no percentages, so it gets a view box that stretches.
        let list = points.map {
            "\(number(100 * fraction($0.x, of: xRange))),\(number(pixels($0.y)))"
        }
        let box = "0 0 100 \(number(height))"
        html.element("svg", [("viewBox", box), ("preserveAspectRatio", "none")]) {
            $0.element("polyline", [("points", list.joined(separator: " "))], "")
        }
    }

    /// A dot with `title` as its tooltip.
    package mutating func dot(x: Double, y: Double, title: String, isAlarm: Bool = false) {
        let attributes: [HTML.Attribute] = [
            ("class", isAlarm ? "alarm" : "usual"), ("cx", across(x)), ("cy", number(pixels(y))),
            ("r", "4"),
        ]
        html.element("circle", attributes) { $0.element("title", title) }
    }

    /// Text just above a point.
    package mutating func note(_ text: String, x: Double, y: Double, isAlarm: Bool = false) {
        label(text, isAlarm ? "alarm" : "value", across(x), pixels(y) - 4, .middle)
    }

    /// A label of the horizontal axis.
    package mutating func xLabel(_ text: String, at x: Double, anchor: Anchor = .middle) {
        label(text, "x", across(x), height + Self.labelHeight, anchor)
    }

    /// A label of the vertical axis. It is left out if it would overlap an earlier one.
    package mutating func yLabel(_ text: String, at y: Double) {
        guard labelled.allSatisfy({ abs($0 - pixels(y)) >= Self.labelHeight }) else { return }
        labelled.append(pixels(y))
        label(text, "y", "-8", pixels(y), .end)
    }

    private mutating func label(
        _ text: String, _ style: String, _ x: String, _ y: Double, _ anchor: Anchor
    ) {
        let place: [HTML.Attribute] = [
            ("x", x), ("y", number(y)), ("text-anchor", anchor.rawValue),
        ]
        html.element("text", [("class", style)] + place, text)
    }

    private func across(_ x: Double) -> String { percent(fraction(x, of: xRange)) }

    private func pixels(_ y: Double) -> Double { height * (1 - fraction(y, of: yRange)) }
}

extension HTML {
    /// A chart as wide as its container and `height` pixels high. Screen readers say `label`.
    package mutating func chart(
        _ label: String, x: ClosedRange<Double>, y: ClosedRange<Double>, height: Int = 180,
        _ draw: (inout Chart) -> Void
    ) {
        var chart = Chart(
            html: HTML(capacityBytes: 0), xRange: x, yRange: y, height: Double(height))
        let frame: [Attribute] = [
            ("class", "plot"), ("height", "\(height)"), ("role", "img"), ("aria-label", label),
        ]
        element("svg", frame) { html in
            swap(&html, &chart.html)
            draw(&chart)
            swap(&html, &chart.html)
        }
    }

    /// A horizontal bar with its confidence interval. Screen readers skip it, so write the figures
    /// beside it.
    package mutating func bar(_ value: Double, from low: Double, to high: Double, of most: Double) {
        func share(_ part: Double) -> String { percent(most > 0 ? part / most : 0) }
        element("svg", [("class", "plot inline"), ("height", "20"), ("aria-hidden", "true")]) {
            let size: [Attribute] = [("height", "16"), ("width", share(value))]
            $0.element("rect", [("class", "usual"), ("y", "2")] + size, "")
            let ends: [Attribute] = [("x1", share(low)), ("x2", share(high))]
            $0.element("line", ends + [("y1", "10"), ("y2", "10")], "")
        }
    }
}

/// The position of a value in a range, from 0 to 1; the middle if the range is a single value.
private func fraction(_ value: Double, of range: ClosedRange<Double>) -> Double {
    let length = range.upperBound - range.lowerBound
    return length > 0 ? (value - range.lowerBound) / length : 0.5
}

private func percent(_ fraction: Double) -> String { number(100 * fraction) + "%" }

private func number(_ value: Double) -> String {
    let rounded = (value * 100).rounded() / 100
    return Int(exactly: rounded).map { "\($0)" } ?? "\(rounded)"
}
