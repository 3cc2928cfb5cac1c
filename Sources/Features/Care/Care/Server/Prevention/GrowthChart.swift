import CairnKit
import Glibc

/// One measure of a child against WHO's standard for age and sex.
struct GrowthChart {
    /// By measure and sex: months, L, M and S.
    private static let tables: [String: [[Double]]] = String(
        decoding: PackageResources.who_growth_txt, as: UTF8.self
    )
    .split(separator: "\n").filter { $0.first != "#" }.reduce(into: [:]) { tables, line in
        let words = line.split(separator: " ")
        tables["\(words[0]) \(words[1])", default: []].append(words.compactMap { Double($0) })
    }
    /// The length of a month as WHO defines it.
    static let monthMs = 30.4375 * Double(Duration.days(1).signedMs)

    /// The distance between two centile lines of a growth chart, as a z-score.
    private static let centileSpace = 2.0 / 3
    /// Until this age, newborns lose weight and regain it.
    private static let newbornMonths = 21 / 30.4375
    private static let newbornLossMax = 0.1
    private static let comparedMonths = 24.0

    typealias Measured = [(atMs: Int64, value: Double)]
    private typealias Point = (atMs: Int64, months: Double, value: Double, score: Double)

    private let rows: [[Double]]
    private let bornMs: Int64

    init(_ measure: String, of patient: CareRecord, born: Int) {
        rows = Self.tables["\(measure) \(patient.json["gender"]?.string ?? "")"] ?? []
        bornMs = CivilDate(dayNumber: born).startMs
    }

    private func row(at months: Double) -> [Double]? {
        guard let low = rows.last(where: { $0[0] <= months }),
            let high = rows.first(where: { $0[0] >= months })
        else { return nil }
        let share = low[0] == high[0] ? 0 : (months - low[0]) / (high[0] - low[0])
        return zip(low, high).map { $0 + ($1 - $0) * share }
    }

    private static func value(_ score: Double, _ row: [Double]) -> Double {
        row[1] == 0
            ? row[2] * exp(row[3] * score) : row[2] * pow(1 + row[1] * row[3] * score, 1 / row[1])
    }

    /// The z-score. Beyond 3, WHO extends it by the distance between 2 and 3.
    func score(_ value: Double, months: Double) -> Double? {
        guard let row = row(at: months) else { return nil }
        let ratio = value / row[2]
        let score: Double =
            row[1] == 0 ? log(ratio) / row[3] : (pow(ratio, row[1]) - 1) / (row[1] * row[3])
        guard abs(score) > 3 else { return score }
        let side: Double = score < 0 ? -1 : 1
        let second = Self.value(2 * side, row)
        let third = Self.value(3 * side, row)
        return 3 * side + (value - third) / abs(third - second)
    }

    /// The measurements at ages that the standard covers, the earliest first.
    private func points(_ measured: Measured) -> [Point] {
        // The local day of birth may begin before the same day in UTC.
        measured.filter { $0.atMs > bornMs - Duration.days(1).signedMs }.sorted {
            $0.atMs < $1.atMs
        }.compactMap { atMs, value in
            let months = max(0, Double(atMs - bornMs) / Self.monthMs)
            return score(value, months: months).map { (atMs, months, value, $0) }
        }
    }

    private static func short(_ number: Double) -> String { "\((number * 10).rounded() / 10 + 0)" }

    /// Why the latest weight suggests faltering growth, after NICE guideline NG75; `nil` if it does
    /// not. A fall counts from one centile space below the 9th centile, three above the 91st, and
    /// two between them.
    func faltering(_ weights: [BodySize]) -> String? {
        let points = points(weights.map { ($0.atMs, $0.value) })
        guard let latest = points.last else { return nil }
        let day = Local.day(bound: latest.atMs)
        guard latest.months >= Self.newbornMonths else {
            let hasLost = points.contains { latest.value < $0.value * (1 - Self.newbornLossMax) }
            return hasLost ? localized("This newborn had lost over 10% in weight on \(day).") : nil
        }
        let score = Self.short(latest.score)
        let start = points.last { point in
            let place = point.score / Self.centileSpace
            let spaces: Double = place < -2 ? 1 : place > 2 ? 3 : 2
            return latest.months - point.months <= Self.comparedMonths
                && point.score - latest.score >= spaces * Self.centileSpace
        }
        if let start {
            return localized(
                """
                Possible faltering growth: the weight's z-score fell from \
                \(Self.short(start.score)) on \(Local.day(bound: start.atMs)) to \
                \(score) on \(day).
                """)
        }
        guard latest.score < -2 else { return nil }
        return localized("Possible faltering growth: the weight's z-score was \(score) on \(day).")
    }

    /// Writes nothing unless the standard covers one of the ages.
    func write(_ title: String, _ measured: Measured, _ html: inout HTML) {
        let points = points(measured)
        guard let latest = points.last else { return }
        let end = [12.0, 24, 60, 120].first { $0 >= latest.months } ?? 228
        let curves = [-3.0, -2, 0, 2, 3].map { score in
            (score, rows.filter { $0[0] <= end + 0.1 }.map { (x: $0[0], y: Self.value(score, $0)) })
        }
        let all = curves.flatMap { $0.1.map(\.y) } + points.map(\.value)
        let low = (all.min() ?? 0).rounded(.down)
        let high = (all.max() ?? 0).rounded(.up)
        html.element("div") { html in
            html.element("h3", title)
            html.chart(title, x: 0...end, y: low...high, height: 240) { chart in
                for (score, curve) in curves {
                    chart.line(curve)
                    if let last = curve.last { chart.note("\(Int(score))", x: last.x, y: last.y) }
                }
                for part in 0...4 {
                    let value = (low + (high - low) * Double(part) / 4).rounded()
                    chart.yLabel(Self.short(value), at: value)
                }
                for months in stride(
                    from: 0, through: Int(end), by: end <= 24 ? 6 : end <= 60 ? 12 : 24)
                {
                    chart.xLabel(
                        end <= 24 ? localized("\(months) mo") : localized("\(months / 12) y"),
                        at: Double(months))
                }
                for point in points {
                    chart.dot(
                        x: point.months, y: point.value, title: Local.day(bound: point.atMs),
                        isAlarm: abs(point.score) > 2)
                }
            }
            html.table(
                [localized("Date"), localized("Value"), localized("z-score")],
                rows: points.reversed().prefix(5).map(Self.cells))
        }
    }

    private static func cells(_ point: Point) -> [Cell] {
        let score = short(point.score)
        let words =
            point.score < -2
            ? localized("\(score), low") : point.score > 2 ? localized("\(score), high") : score
        return [
            .text(Local.day(bound: point.atMs)), .text(short(point.value)),
            .status(words, isUrgent: abs(point.score) > 2),
        ]
    }
}

extension CareReader {
    /// A patient's valid measurements with one of some LOINC codes, the newest first.
    func sizes(_ codes: [String], of patient: CareRecord, atMost limit: Int = .max) async throws
        -> [BodySize]
    {
        try await search(
            "Observation",
            [
                ("patient", patient.id), ("code", codes.joined(separator: ",")),
                ("status:not", RecordStatus.void("Observation").joined(separator: ",")),
                ("_sort", "-date"),
            ], atMost: limit
        ).compactMap { BodySize($0.json) }
    }
}
