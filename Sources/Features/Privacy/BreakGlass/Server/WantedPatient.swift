package import CairnKit
import FoundationEssentials

/// Who is wanted in an emergency: a number, confirmed by a name or a date of birth.
extension WireWantedPatient {
    /// What cards and records put between the groups of a number.
    private static let separators = " -./"
    /// The combined size limit of the system, the identifier and the birth date.
    private static let bytesMax = 512
    /// More words than a name has.
    private static let wordsMax = 8
    /// Of a word's digest: a wrong name seldom passes, and many names have each value.
    private static let wordBytes = 2
    /// Most patients matched by one identifier.
    private static let patientsMax = 64

    /// An identifier without its separators, in lower case.
    package static func compact(_ identifier: String) -> String {
        let kept = identifier.unicodeScalars.filter {
            !$0.properties.isWhitespace && !$0.properties.isDash
                && !separators.unicodeScalars.contains($0)
        }
        return String(String.UnicodeScalarView(kept)).lowercased()
    }

    /// The identifier as typed, and the other forms in which an emergency set may list it. Empty if
    /// it is blank.
    package var values: [String] {
        let plain = value.filter { !$0.isWhitespace }
        guard !plain.isEmpty else { return [] }
        var known: Set<String> = []
        return [value, plain, plain.uppercased(), plain.lowercased(), Self.compact(value)].filter {
            known.insert($0).inserted
        }
    }

    /// The local FHIR id, if the patient is given as in a URL: `Patient/41`.
    var patientID: String? {
        let type = "Patient/"
        guard system.isEmpty, let named = values.first(where: { $0.hasPrefix(type) }) else {
            return nil
        }
        return String(named.dropFirst(type.count))
    }

    /// Whether it has more than a number, which one slip of the finger makes somebody else's.
    var isConfirmed: Bool { !birthDate.isEmpty || !name.isEmpty }

    /// Sets the name as digests, so that a member that does not know the patient is not told it.
    package mutating func setName(_ text: String) {
        let words = Self.words(text).prefix(Self.wordsMax)
        salt = words.isEmpty ? Data() : Identifier.random().bytes.field
        name = words.map(digest)
    }

    /// - Throws: `NodeError.badRequest` unless a patient can be looked up by it.
    func requireValid() throws {
        let bytes = [system, value, birthDate].map(\.utf8.count).reduce(0, +)
        guard !Self.compact(value).isEmpty, bytes <= Self.bytesMax else {
            throw NodeError(
                .badRequest, "no patient is specified",
                hint: "specify a patient identifier, as on a card or wristband")
        }
        guard birthDate.isEmpty || birthDate.utf8.count == 10 && FHIRTime.range(birthDate) != nil
        else {
            throw NodeError(
                .badRequest, "the date of birth is not a valid date", hint: "write it as 1980-05-17"
            )
        }
    }

    /// The Patients that are who is wanted, the most recently changed first.
    ///
    /// - Parameter more: further conditions.
    func find(in index: RecordIndex, _ more: [IndexClause]) throws -> [IndexRow] {
        try requireValid()
        let named: IndexClause
        if let patientID {
            named = .fhirId(anyOf: [patientID])
        } else {
            let spellings = try index.ask {
                try $0.spellings(
                    of: Self.compact(value), separators: Array(Self.separators.utf8),
                    parameter: "identifier", type: "Patient")
            }
            let codes = spellings.union(values).sorted()
            named = .token(parameter: "identifier", anyOf: codes.map { .anySystem(code: $0) })
        }
        // A placeholder may be the number of thousands, so the limit counts matches only.
        let matching = IndexScope { row in try isMet(by: index.ask { try $0.entries(row.record) }) }
        let query = IndexQuery(
            type: "Patient", clauses: [named] + more, sort: .lastUpdatedDescending,
            limit: Self.patientsMax)
        return try index.rows(query, in: matching).compactMap { found in
            try index.ask { try $0.resource(record: found.row.record) }
        }
    }

    /// Whether a Patient with these search entries has the number, contradicts neither the name nor
    /// the date of birth, and confirms one of them if it has either.
    package func isMet(by entries: [SearchEntry]) -> Bool {
        let number = Self.compact(value)
        var hasNumber = patientID != nil
        var born: ClosedRange<Int64>?
        var words: Set<String> = []
        for entry in entries {
            switch (entry.parameter, entry.value) {
            case ("identifier", .token(let own, let code)):
                hasNumber =
                    hasNumber || Self.compact(code) == number && (system.isEmpty || own == system)
            case ("birthdate", .date(let lowMs, let highMs, _)): born = lowMs...max(lowMs, highMs)
            case ("name", .string(let text)):
                let own = Self.words(text)
                words.formUnion(own + [own.joined()])
            default: break
            }
        }
        var agreements: [Bool] = []
        if let born, let day = FHIRTime.range(birthDate) {
            agreements.append(born.contains(day.lowMs))
        }
        if !words.isEmpty, !name.isEmpty {
            agreements.append(Set(words.map(digest)).isSuperset(of: name))
        }
        let needsNone = !isConfirmed || patientID != nil || born == nil && words.isEmpty
        return hasNumber && !agreements.contains(false) && (needsNone || !agreements.isEmpty)
    }

    func digest(_ word: String) -> Data {
        Data(Digest.sha256([UInt8](salt) + Array(word.utf8)).bytes.prefix(Self.wordBytes))
    }

    /// Without case, diacritics and apostrophes.
    private static func words(_ text: String) -> [String] {
        IndexText.fold(text).filter { $0 != "'" }.split { !$0.isLetter && !$0.isNumber }
            .map(String.init)
    }
}
