/// Reads RxNorm's own concepts from RXNCONSO.RRF, and their ingredients from RXNREL.RRF.
struct RxNorm {
    static let relationsName = "rxnrel.rrf"

    /// Term types. A concept takes its ingredients from related concepts of earlier types only, so
    /// an ingredient never inherits the others of a combination.
    private static let levels = [
        "IN", "PIN", "MIN", "BN", "SCDC", "SCDF", "SCDG", "SCDFP", "SCDGP", "SCD", "SBDC", "SBDF",
        "SBDG", "SBDFP", "SBD", "GPCK", "BPCK",
    ]
    private static let synonymTypes: Set<String> = ["SY", "TMSY", "PSN", "ET"]
    private static let relations: Set<String> = [
        "has_ingredient", "ingredient_of", "has_ingredients", "ingredients_of",
        "has_precise_ingredient", "precise_ingredient_of", "has_tradename", "tradename_of",
        "consists_of", "constitutes", "has_form", "form_of", "has_part", "part_of", "contains",
        "contained_in",
    ]

    private var entries: [Int: TermEntry] = [:]
    private var types: [Int: String] = [:]
    private var parts: [Int: Set<Int>] = [:]

    static func recognises(_ head: String) -> Bool { head.contains(/^\u{feff}?[0-9]+\|[A-Z]{3}\|/) }

    static func read(_ names: ReleaseFile, _ relations: ReleaseFile?) throws -> TermRelease {
        var reader = RxNorm()
        try names.rows(separator: "|", columns: 18) { try reader.addAtom($0) }
        try relations?.rows(separator: "|", columns: 16) { try reader.addRelation($0) }
        let version = names.path.firstMatch(of: /RxNorm_[a-z_]+([0-9]{8})/).map { String($0.1) }
        guard !names.path.contains("RxNorm_weekly") else {
            throw names.failure("a weekly update is not a whole release; import a monthly one")
        }
        var release = TermRelease(.rxNorm, version: version)
        for (id, var entry) in reader.entries.sorted(by: { $0.key < $1.key }) {
            entry.parents = reader.ingredients(of: id).sorted().map { "\($0)" }
            release.add(entry)
        }
        if relations == nil {
            release.warning = "RXNREL.RRF is missing, so brands and products have no ingredients"
        }
        return release
    }

    /// Uses the columns RXCUI, SAB, TTY, STR and SUPPRESS.
    private mutating func addAtom(_ row: [ReleaseFile.Bytes]) throws {
        guard row[11].equals("RXNORM") else { return }
        let id = try row[0].number()
        let type = try row[12].text()
        let name = try row[14].text()
        guard !name.isEmpty else { throw RowError("the name is empty") }
        var entry = entries[id] ?? TermEntry(code: "\(id)", isActive: false, names: [])
        if Self.synonymTypes.contains(type) || entry.isActive {
            entry.names.append(name)
        } else {
            entry.names.insert(name, at: 0)
            entry.isActive = row[16].isEmpty || row[16].equals("N")
            entry.kinds =
                switch type {
                case "IN", "PIN", "MIN", "BN": [.medicine, .allergen]
                case "SCD", "SBD", "GPCK", "BPCK": [.medicine]
                default: []
                }
            types[id] = type
        }
        entries[id] = entry
    }

    /// Uses the columns RXCUI1, RXCUI2, RELA and SAB. Relations between atoms have no RXCUI.
    private mutating func addRelation(_ row: [ReleaseFile.Bytes]) throws {
        guard row[10].equals("RXNORM"), !row[0].isEmpty, !row[4].isEmpty,
            Self.relations.contains(try row[7].text())
        else { return }
        let first = try row[0].number()
        let second = try row[4].number()
        guard let one = types[first].flatMap(Self.levels.firstIndex(of:)),
            let other = types[second].flatMap(Self.levels.firstIndex(of:)), one != other
        else { return }
        parts[one > other ? first : second, default: []].insert(one > other ? second : first)
    }

    private func ingredients(of id: Int) -> Set<Int> {
        guard types[id] != "IN" else { return [id] }
        // A brand may cover other formulations than this product's.
        let all = parts[id] ?? []
        let generic = all.filter { types[$0] != "BN" }.flatMap(ingredients)
        return Set(
            generic.isEmpty ? all.filter { types[$0] == "BN" }.flatMap(ingredients) : generic)
    }
}
