import CairnKit

/// An attribute by which a cohort is divided. Each patient falls into exactly one of its groups,
/// and no patient's record decides which groups there are.
enum Breakdown: String, CaseIterable, Codable, Sendable {
    case gender
    case ageBand = "age-band"
    case region, race, ethnicity
    /// Which social determinant is recorded.
    case sdoh
    case housing, food, employment, education, income, transport, isolation, violence

    private static let aliases: [String: Breakdown] = [
        "sex": .gender, "age": .ageBand, "ageband": .ageBand, "age-group": .ageBand,
        "state": .region, "social": .sdoh, "social-determinant": .sdoh,
        "social-determinants": .sdoh, "transportation": .transport,
    ]

    /// Those of some lists with commas, each once and in canonical order.
    static func all(named lists: [String]) throws -> [Breakdown] {
        let names = lists.flatMap { $0.split { $0 == "," || $0.isWhitespace } }
        let named = try names.map { name in
            let name = name.lowercased().replacing("_", with: "-")
            guard let known = Breakdown(rawValue: name) ?? aliases[name] else {
                throw NodeError(
                    .badRequest, "unknown breakdown \"\(name.prefix(40))\"",
                    hint: "expected " + allCases.map(\.rawValue).joined(separator: ", "))
            }
            return known
        }
        return allCases.filter(named.contains)
    }

    /// The single social determinants.
    static let determinants = allCases.filter { !$0.conditionCodes.isEmpty }

    /// Where it is recorded.
    var resourceType: String { self == .sdoh || !conditionCodes.isEmpty ? "Condition" : "Patient" }

    /// The OMB categories of US Core by their CDC codes.
    static let races = [
        "1002-5": "american-indian-or-alaska-native", "2028-9": "asian",
        "2054-5": "black-or-african-american", "2076-8": "native-hawaiian-or-pacific-islander",
        "2106-3": "white",
    ]
    static let ethnicities = ["2135-2": "hispanic-or-latino", "2186-5": "not-hispanic-or-latino"]

    /// Its groups. The last takes every patient who fits no other.
    func groups(regions: [String]) -> [String] {
        switch self {
        case .gender: ["female", "male", "other", "unknown"]
        case .ageBand: (0..<9).map { "\(10 * $0)-\(10 * $0 + 9)" } + ["90+", "unknown"]
        case .region: regions + ["other"]
        case .race: Self.races.values.sorted() + ["multiple", "other", "unknown"]
        case .ethnicity: Self.ethnicities.values.sorted() + ["unknown"]
        case .sdoh: Self.determinants.map(\.rawValue) + ["multiple", "none-recorded"]
        default: ["recorded", "not-recorded"]
        }
    }

    /// For a social determinant: SNOMED CT concepts, and ICD-10 codes with all below them.
    var conditionCodes: [String] {
        switch self {
        case .housing: ["32911000", "105531004", "Z59.0", "Z59.1", "Z59.81"]
        case .food: ["733423003", "Z59.4"]
        case .employment: ["73438004", "Z56"]
        case .education: ["224295006", "Z55"]
        case .income: ["1184702004", "423656007", "Z59.5", "Z59.6", "Z59.86", "Z59.87"]
        case .transport: ["713458007", "266934004", "Z59.82"]
        case .isolation: ["422650009", "423315002", "Z60.2", "Z60.4"]
        case .violence: ["706893006", "424393004"]
        default: []
        }
    }

    var title: String {
        switch self {
        case .ageBand: "Age band"
        case .sdoh: "Social determinant"
        default: rawValue.prefix(1).uppercased() + rawValue.dropFirst()
        }
    }
}
