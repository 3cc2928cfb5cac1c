/// A common term that every node offers. The list is model-written and not clinically validated.
struct StarterTerm {
    let term: Term
    /// The display, then synonyms.
    let names: [String]
    /// Of the same diagnosis, for searches.
    let snomed: String?

    static func all(_ kind: TermKind) -> [StarterTerm] {
        switch kind {
        case .diagnosis: diagnoses
        case .medicine: medicines
        case .allergen: allergens
        case .test: []
        }
    }

    /// Whether a diagnosis code is its own, or one below it.
    func covers(_ code: String) -> Bool { code == snomed || term.code.map(code.hasPrefix) == true }

    /// Each line is `names|code|SNOMED CT id`.
    private static func list(_ system: TermSystem?, _ file: [UInt8]) -> [StarterTerm] {
        String(decoding: file, as: UTF8.self).split(separator: "\n").map { line in
            let cells = line.split(separator: "|").map(String.init)
            let names = cells[0].split(separator: "; ").map(String.init)
            return StarterTerm(
                term: Term(
                    system: system?.rawValue, code: cells.dropFirst().first, display: names[0]),
                names: names, snomed: cells.dropFirst(2).first)
        }
    }

    /// Mostly categories: a longer code would claim more than the name, such as "uncomplicated".
    private static let diagnoses = list(.icd10CM, PackageResources.starter_diagnoses_txt)
    private static let medicines = list(.rxNorm, PackageResources.starter_medicines_txt)
    private static let allergens = medicines + list(nil, PackageResources.starter_allergens_txt)
}
