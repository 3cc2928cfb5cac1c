package import CairnKit

/// What breakdowns need of a Patient. It is one search entry, so that a single pass over the index
/// gives it for all patients, and no record is decrypted.
package struct Demographics {
    private static let parameter = "cohort:demographics"
    private static let usCore = "http://hl7.org/fhir/us/core/StructureDefinition/us-core-"

    /// Gender, birth, death, race, ethnicity and region; empty where unknown.
    private let fields: [Substring]

    static func entries(of patient: JSONView) -> [SearchEntry] {
        let races = Set(codes(of: "race", patient).filter { $0.first?.isNumber == true })
        let named = races.compactMap { Breakdown.races[$0] }
        let race = named.count > 1 ? "multiple" : named.first ?? (races.isEmpty ? nil : "other")
        let fields = [
            patient["gender"]?.string, patient["birthDate"]?.string,
            Death(of: patient)?.day, race,
            codes(of: "ethnicity", patient).compactMap { Breakdown.ethnicities[$0] }.first,
            region(of: patient),
        ]
        let code = fields.map { $0 ?? "" }.joined(separator: "\t")
        return [SearchEntry(parameter, .token(system: nil, code: code))]
    }

    private static func codes(of name: String, _ patient: JSONView) -> [String] {
        patient.extensions(usCore + name).flatMap { $0.extensions("ombCategory") }
            .compactMap { $0["valueCoding"]?["code"]?.string }
    }

    private static func region(of patient: JSONView) -> String? {
        let current = patient["address"]?.elements.filter { $0["use"]?.string != "old" } ?? []
        let address = current.first { $0["use"]?.string == "home" } ?? current.first
        let name = ["state", "district", "city"].compactMap { address?[$0]?.string }.first
        return name.map(tidy).flatMap { $0.utf8.count <= Statistic.regionBytesMax ? $0 : nil }
    }

    /// A region's name with single blanks between its words.
    static func tidy(region: String) -> String {
        region.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    /// Of some Patient records, by their subjects.
    package static func of(_ subjects: [Identifier: Identifier], in index: RecordIndex) throws
        -> [Identifier: Demographics]
    {
        let rows = try index.ask {
            try $0.codes(from: "", below: "\u{7f}", of: parameter, types: ["Patient"])
        }
        var found: [Identifier: Demographics] = Dictionary(minimumCapacity: subjects.count)
        for (code, record) in rows {
            guard let subject = subjects[record] else { continue }
            let fields = code.utf8.split(separator: 0x09, omittingEmptySubsequences: false)
            if fields.count == 6 {
                found[subject] = Demographics(fields: fields.map(Substring.init))
            }
        }
        return found
    }

    var region: String { String(fields[5]) }

    /// Completed years on a day, or at death.
    package func age(day: String) -> Int? {
        let end = fields[2].isEmpty ? day : String(fields[2])
        return FHIRTime.years(from: String(fields[1]), to: end).flatMap { $0 >= 0 ? $0 : nil }
    }

    /// The name of the patient's group.
    ///
    /// - Parameter day: on which the living have their age; the dead keep theirs.
    func group(_ breakdown: Breakdown, day: String) -> String? {
        switch breakdown {
        case .gender: return String(fields[0])
        case .race: return String(fields[3])
        case .ethnicity: return String(fields[4])
        case .region: return region
        case .ageBand:
            guard let age = age(day: day) else { return nil }
            return age >= 90 ? "90+" : "\(age / 10 * 10)-\(age / 10 * 10 + 9)"
        default: return nil
        }
    }
}
