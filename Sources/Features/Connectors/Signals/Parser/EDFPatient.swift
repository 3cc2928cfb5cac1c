import FHIR

/// The patient field as EDF+ defines it: `MCH-0234567 F 02-MAY-1951 Ada_Okafor`, with `X` for what
/// is unknown. Free text, which plain EDF allows, identifies nobody.
package struct EDFPatient: Equatable, Sendable {
    package private(set) var code: String?
    /// `male` or `female`.
    package private(set) var gender: String?
    /// A FHIR date.
    package private(set) var birthDate: String?
    package private(set) var family: String?
    package private(set) var given: [String] = []

    /// What recorders and anonymisers write for a name, without spaces and digits.
    private static let placeholders: Set<String> = [
        "NONAME", "NONE", "NN", "UNKNOWN", "ANONYMOUS", "ANONYMIZED", "ANONYMISED", "PATIENT",
        "SUBJECT",
    ]

    package init(_ field: String) {
        let parts = field.split(separator: " ").map(String.init)
        guard parts.count >= 4, ["M", "F", "X"].contains(parts[1].uppercased()),
            parts[2] == "X" || EDFDate.day(parts[2]) != nil
        else { return }
        code = parts[0].uppercased() == "X" ? nil : parts[0]
        gender = ["M": "male", "F": "female"][parts[1].uppercased()]
        birthDate = EDFDate.day(parts[2])
        // `Okafor,Ada` and `Okafor^Ada` begin with the family name; otherwise it is the last word.
        let groups = parts[3].split { $0 == "," || $0 == "^" }.map {
            $0.split(separator: "_").map(String.init)
        }.filter { !$0.isEmpty && $0 != ["X"] }
        let letters = groups.joined().joined().uppercased().filter(\.isLetter)
        guard let first = groups.first, !letters.allSatisfy({ $0 == "X" }),
            !Self.placeholders.contains(letters)
        else { return }
        family = groups.count > 1 ? first.joined(separator: " ") : first.last
        given = groups.count > 1 ? Array(groups.dropFirst().joined()) : Array(first.dropLast())
    }
}

/// The dates of a header.
enum EDFDate {
    private static let months = "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC"
        .split(separator: " ").map(String.init)

    /// `02-MAY-1951` as a FHIR date.
    static func day(_ text: String) -> String? {
        let parts = text.uppercased().split(separator: "-").map(String.init)
        guard parts.count == 3, let day = Int(parts[0]), let year = Int(parts[2]),
            let month = months.firstIndex(of: parts[1])
        else { return nil }
        return date(year, month + 1, day)
    }

    /// From `dd.mm.yy` and `hh.mm.ss`. The recording field of EDF+ has the century.
    static func start(_ date: String, _ time: String, _ recording: String) -> String? {
        func numbers(_ text: String) -> [Int] { text.split { !$0.isNumber }.compactMap { Int($0) } }
        let short = numbers(date)
        let clock = numbers(time)
        let words = recording.split(separator: " ").map(String.init)
        let long = words.count > 1 && words[0] == "Startdate" ? words[1] : ""
        var day = Self.day(long)
        // EDF+ writes 1 January 1985 for a date that is not known.
        if day == nil, short.count == 3, long != "X" || short != [1, 1, 85] {
            day = Self.date(short[2] + (short[2] < 85 ? 2_000 : 1_900), short[1], short[0])
        }
        guard let day, clock.count == 3, clock[0] < 24, clock[1] < 60, clock[2] < 60 else {
            return nil
        }
        return day + "T" + clock.map(padded).joined(separator: ":")
    }

    private static func padded(_ number: Int) -> String { (number < 10 ? "0" : "") + "\(number)" }

    private static func date(_ year: Int, _ month: Int, _ day: Int) -> String? {
        let text = "\(year)-\(padded(month))-\(padded(day))"
        return (1_800...2_200).contains(year) && FHIRTime.range(text) != nil ? text : nil
    }
}
