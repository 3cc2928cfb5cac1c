import CairnKit

/// A list of codes. An ICD-10 code stands for its subdivisions too, in every national edition.
struct CodeList: Codable, Sendable {
    struct Code: Codable, Hashable, Sendable {
        let system, code: String
        var display: String?

        var isICD10: Bool {
            system.hasPrefix(CodeList.icd10) || system.hasSuffix("/icd-10-gm")
        }

        fileprivate func covers(_ other: Code) -> Bool {
            guard isICD10 else { return code == other.code && system == other.system }
            return other.isICD10
                && other.code.utf8.lazy.filter { $0 != 0x2e }
                    .starts(with: code.utf8.lazy.filter { $0 != 0x2e })
        }
    }

    static let snomed = "http://snomed.info/sct"
    static let icd10 = "http://hl7.org/fhir/sid/icd-10"
    static let loinc = "http://loinc.org"

    var included: [Code] = []
    var excluded: [Code] = []

    /// The list's entry for the first of a concept's codes that it covers.
    func match(_ codes: [Code]) -> Code? {
        codes.lazy.filter { code in !excluded.contains { $0.covers(code) } }
            .compactMap { code in included.first { $0.covers(code) } }.first
    }

    /// Finds at least the records that `match`.
    func clause(_ parameter: String) -> IndexClause {
        let matches = included.map {
            $0.isICD10
                ? TokenMatch.prefix(String($0.code.prefix(3)))
                : .exact(system: $0.system, code: $0.code)
        }
        return .token(parameter: parameter, anyOf: Array(Set(matches)))
    }
}

extension [CodeList.Code] {
    /// Codes that are separated by blanks.
    init(_ display: String? = nil, snomed: String, icd10: String, loinc: String = "") {
        let lists = [(CodeList.snomed, snomed), (CodeList.icd10, icd10), (CodeList.loinc, loinc)]
        self = lists.flatMap { system, codes in
            codes.split(separator: " ").map {
                Element(system: system, code: String($0), display: display)
            }
        }
    }

    /// The codes of a CodeableConcept, or of several.
    init(concept: JSONView?) {
        let concepts = concept?.elementsOrSelf.compactMap { CodeableConceptView($0) } ?? []
        self = concepts.flatMap(\.codings).compactMap { coding in
            guard let system = coding.system, let code = coding.code else { return nil }
            return Element(system: system, code: code)
        }
    }

    /// The codes that the index has of a record for one search parameter.
    init(_ parameter: String, in entries: [SearchEntry]) {
        self = entries.compactMap { entry in
            guard entry.parameter == parameter, case .token(let system?, let code) = entry.value
            else { return nil }
            return Element(system: system, code: code)
        }
    }
}
