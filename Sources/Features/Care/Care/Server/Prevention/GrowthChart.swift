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

    private let rows: [[Double]]

    init(_ measure: String, sex: String) { rows = Self.tables["\(measure) \(sex)"] ?? [] }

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

    /// Writes nothing unless the standard covers one of the ages.
    func write(
        _ title: String, _ measured: [(atMs: Int64, value: Double)], bornMs: Int64,
        _ html: inout HTML
    ) {
        // The local day of birth may begin before the same day in UTC.
        let points = measured.filter { $0.atMs > bornMs - Duration.days(1).signedMs }.sorted {
            $0.atMs < $1.atMs
        }.compactMap { atMs, value in
            let months = max(0, Double(atMs - bornMs) / Self.monthMs)
            return score(value, months: months).map {
                (atMs: atMs, months: months, value: value, score: $0)
            }
        }
        guard let latest = points.last else { return }
        let end = [12.0, 24, 60, 120].first { $0 >= latest.months } ?? 228
        let curves = [-3.0, -2, 0, 2, 3].map { score in
            (score, rows.filter { $0[0] <= end + 0.1 }.map { (x: $0[0], y: Self.value(score, $0)) })
        }
        let all = curves.flatMap { $0.1.map(\.y) } + points.map(\.value)
        let low = (all.min() ?? 0).rounded(.down)
        let high = (all.max() ?? 0).rounded(.up)
        func short(_ number: Double) -> String { "\((number * 10).rounded() / 10 + 0)" }
        html.element("div") { html in
            html.element("h3", title)
            html.chart(title, x: 0...end, y: low...high, height: 240) { chart in
                for (score, curve) in curves {
                    chart.line(curve)
                    if let last = curve.last { chart.note("\(Int(score))", x: last.x, y: last.y) }
                }
                for part in 0...4 {
                    let value = (low + (high - low) * Double(part) / 4).rounded()
                    chart.yLabel(short(value), at: value)
                }
                for months in stride(
                    from: 0, through: Int(end), by: end <= 24 ? 6 : end <= 60 ? 12 : 24)
                {
                    chart.xLabel(
                        end <= 24 ? "\(months) mo" : "\(months / 12) y", at: Double(months))
                }
                for point in points {
                    chart.dot(
                        x: point.months, y: point.value, title: FHIRTime.day(point.atMs),
                        isAlarm: abs(point.score) > 2)
                }
            }
            html.table(
                ["Date", "Value", "z-score"],
                rows: points.reversed().prefix(5).map {
                    [
                        .text(FHIRTime.day($0.atMs)), .text(short($0.value)),
                        .status(
                            short($0.score)
                                + ($0.score < -2 ? ", low" : $0.score > 2 ? ", high" : ""),
                            isUrgent: abs($0.score) > 2),
                    ]
                })
        }
    }
}

/// Shows a child's growth charts and due vaccines.
struct PreventionPage: CareHandler {
    let care: CareReader

    /// GET /care/patients/{id}/prevention
    func preventionPage() async throws -> Response {
        try requireNoQuery()
        let patient = try await care.read("Patient", call.resourceID(0))
        guard let born = LocalTime(patient.json["birthDate"]?.string),
            born.day == patient.json["birthDate"]?.string
        else {
            return await page(title: "Growth and vaccines") {
                $0.paragraph("Both need a full date of birth.", style: "alert")
            }
        }
        func sizes(_ codes: [String]) async throws -> [BodySize] {
            try await care.search(
                "Observation",
                [
                    ("patient", patient.id), ("code", codes.joined(separator: ",")),
                    ("_sort", "-date"),
                ]
            )
            .filter { $0.reading.mistake == nil }.compactMap { BodySize($0.json) }
        }
        let weights = try await sizes(BodySize.weightCodes)
        let heights = try await sizes(BodySize.heightCodes)
        let heads = try await sizes(["9843-4", "8287-5"])
        let indices = weights.compactMap { weight in
            heights.min { abs($0.atMs - weight.atMs) < abs($1.atMs - weight.atMs) }.flatMap {
                weight.bodyMassIndex(height: $0, born: born.day)
            }.map { (weight.atMs, $0) }
        }
        let measures: [(String, String, [(Int64, Double)])] = [
            ("weight", "Weight for age, kg", weights.map { ($0.atMs, $0.value) }),
            ("height", "Length or height for age, cm", heights.map { ($0.atMs, $0.value) }),
            ("bmi", "BMI for age", indices),
            ("ofc", "Head circumference for age, cm", heads.map { ($0.atMs, $0.value) }),
        ]
        let vaccines = try await VaccineSchedule(care: care).dueVaccines(
            of: patient, bornMs: born.ms)
        return await page(title: "Growth and vaccines") { html in
            html.styleSheet("care.css")
            html.section("Vaccines", id: "vaccines", vaccines)
            html.section("Growth", id: "growth") { html in
                html.paragraph(
                    "WHO's z-score lines for girls or boys: weight to 10 years, height and "
                        + "BMI to 19, head to 5. "
                        + "Age is not corrected for preterm birth.", style: "quiet")
                html.element("div", [("class", "growth")]) { html in
                    for (measure, title, points) in measures {
                        GrowthChart(measure, sex: patient.json["gender"]?.string ?? "").write(
                            title, points, bornMs: born.ms, &html)
                    }
                }
            }
        }
    }
}
