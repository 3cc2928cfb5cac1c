import CairnKit

/// Who carries out an order within a member.
enum Department: String, Sendable, CaseIterable {
    case laboratory, radiology

    var title: String { self == .laboratory ? "Laboratory" : "Radiology" }
    /// The role that works its worklist.
    var role: Role { self == .laboratory ? .laboratoryTechnician : .radiographer }
    /// `ServiceRequest.category`, in SNOMED CT.
    var category: (code: String, display: String) {
        self == .laboratory ? ("108252007", "Laboratory procedure") : ("363679005", "Imaging")
    }
    /// `DiagnosticReport.category`, in HL7 table 0074.
    var section: String { self == .laboratory ? "LAB" : "RAD" }
    /// `Observation.category`.
    var observationCategory: String { self == .laboratory ? "laboratory" : "imaging" }
    /// The repeat interval of what is not in the catalogue.
    var repeatDays: Int { self == .laboratory ? 7 : 30 }
}

/// A test or an examination that the order form offers.
struct CatalogueEntry: Sendable {
    /// In LOINC.
    let code: String
    let name: String
    let department: Department
    /// A result younger than this makes another order a repeat.
    let repeatDays: Int
    /// What the laboratory measures; none for imaging.
    let analytes: [Analyte]
    let synonyms: [String]
    /// The names or ids of the members that perform it; `nil` leaves that to `Performers`.
    let performers: [String]?
}

/// A site's orderable tests, and its ranges for results and vital signs.
struct Catalogue: Sendable {
    static let loinc = "http://loinc.org"
    static let snomed = "http://snomed.info/sct"
    /// On a stored reference range: the `source` of the catalogue that it was taken from.
    static let sourceURL = "urn:cairn:range-source"

    /// Who answers for the ranges.
    let source: String
    /// Of its file.
    let digest: Digest
    var entries: [CatalogueEntry] = []
    /// By each of their LOINC codes, and by `system|code` for local ones.
    var analytes: [String: Analyte] = [:]
    /// By the `words` of each of their names.
    var named: [Set<Substring>: Analyte] = [:]
    /// By code: the keys and values of each section, and its `name`.
    var definitions: [String: [String: String]] = [:]
    /// For `analytes`.
    var criticalScreen = CriticalScreen([:])

    private static let fillers: Set<Substring> = [
        "serum", "plasma", "blood", "whole", "venous", "level", "specimen", "in", "or", "s", "p",
    ]

    /// What tells a test's name from others: "Potassium, serum" has the words of "S-Potassium".
    static func words(_ name: String) -> Set<Substring> {
        Set(name.lowercased().split { !$0.isLetter && !$0.isNumber }).subtracting(fillers)
    }

    func entry(_ code: String) -> CatalogueEntry? { entries.first { $0.code == code } }

    /// The entry with this code, name or synonym.
    func entry(named text: String) -> CatalogueEntry? {
        let text = text.lowercased()
        return entries.first {
            ([$0.code, $0.name] + $0.synonyms).contains { $0.lowercased() == text }
        }
    }

    /// The entry that a CodeableConcept names.
    func entry(for concept: JSONView?) -> CatalogueEntry? {
        Catalogue.codes(concept).compactMap(entry(_:)).first
    }

    func analyte(for concept: JSONView?) -> Analyte? {
        Catalogue.codes(concept).compactMap { analytes[$0] }.first
            ?? CodeableConceptView(concept)?.codings.compactMap {
                analytes["\($0.system ?? "")|\($0.code ?? "")"]
            }.first
    }

    /// What the name of a result without a LOINC code suggests, unless its specimen is another.
    func guessedAnalyte(of result: JSONView) -> Analyte? {
        let codings = CodeableConceptView(result["code"])?.codings ?? []
        guard !codings.contains(where: { $0.system == Self.loinc }) else { return nil }
        let specimen = result.reference("specimen")?.display ?? ""
        return ([result["code"]?["text"]?.string] + codings.map(\.display)).compactMap { name in
            name.flatMap { named[Self.words("\($0) \(specimen)")] }
        }.first
    }

    func isOrderable(_ analyte: Analyte) -> Bool {
        entry(analyte.code) != nil || !panels(including: analyte.code).isEmpty
    }

    /// The panels that include a test.
    func panels(including code: String) -> [CatalogueEntry] {
        entries.filter { $0.code != code && $0.analytes.contains { $0.code == code } }
    }

    private static func codes(_ concept: JSONView?) -> [String] {
        CodeableConceptView(concept)?.codings.filter { $0.system ?? loinc == loinc }.compactMap(
            \.code) ?? []
    }
}
