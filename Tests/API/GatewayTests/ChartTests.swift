import Testing

@testable import ConsoleKit

@Suite struct ChartTests {
    private func svg(x: ClosedRange<Double> = 10...20, _ draw: (inout Chart) -> Void) -> String {
        var html = HTML()
        html.chart("Counts", x: x, y: 0...50, height: 100, draw)
        return String(decoding: html.bytes, as: UTF8.self)
    }

    @Test func marksArePlacedByTheirValues() {
        let text = svg {
            $0.band(from: nil, to: 40)
            $0.column(from: 12, to: 14, value: 10, title: "a < b")
            $0.line([(10, 0), (15, 50)])
        }
        #expect(text.hasPrefix(#"<svg class="plot" height="100" role="img" aria-label="Counts">"#))
        #expect(text.contains(#"class="band" y="20" width="100%" height="80""#))
        #expect(text.contains(#"x="21%" width="18%" y="80" height="20"><title>a &lt; b</title>"#))
        #expect(text.hasSuffix(#"points="0,100 50,0"></polyline></svg></svg>"#))
    }

    @Test func aSingleValueIsCentred() {
        let text = svg(x: 7...7) { $0.dot(x: 7, y: 25, title: "", isAlarm: true) }
        #expect(text.contains(#"<circle class="alarm" cx="50%" cy="50""#))
    }

    @Test func labelsDoNotOverlap() {
        let text = svg { for y in [0, 7, 8] { $0.yLabel("at \(y)", at: Double(y)) } }
        #expect([0, 7, 8].map { text.contains("at \($0)") } == [true, false, true])
    }
}
