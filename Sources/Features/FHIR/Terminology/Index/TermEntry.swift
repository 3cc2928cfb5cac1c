/// A concept of an imported terminology.
struct TermEntry {
    let code: String
    var isActive = true
    /// The fields that offer it.
    var kinds: [TermKind] = []
    /// Broader concepts. In RxNorm they are its ingredients, and an ingredient names itself.
    var parents: [String] = []
    /// The display, then synonyms.
    var names: [String]
    /// Valid displays that are not searched, such as "Fever (finding)".
    var fullNames: [String] = []
    /// Of a LOINC answer list, in its order and wording.
    var answers: [(code: String, display: String)] = []

    var display: String { names.first ?? code }

    func term(in system: TermSystem) -> Term {
        Term(system: system.rawValue, code: code, display: display)
    }
}

/// The form in which entries are uploaded and stored: the properties in order, separated by tabs.
/// An empty cell precedes `fullNames`, and another `answers`.
extension TermEntry {
    /// Far above a SNOMED CT concept with all its translations.
    private static let lineBytesMax = 256 * 1_024

    init?(line: ArraySlice<UInt8>) {
        guard line.count <= Self.lineBytesMax else { return nil }
        let cells = line.split(separator: 0x09, omittingEmptySubsequences: false).map {
            String(decoding: $0, as: UTF8.self)
        }
        guard cells.count > 4, !cells[0].isEmpty, !cells[4].isEmpty, ["0", "1"].contains(cells[1])
        else { return nil }
        let lists = cells[4...].split(separator: "", omittingEmptySubsequences: false) + [[], []]
        self.init(
            code: cells[0], isActive: cells[1] == "1",
            kinds: cells[2].split(separator: " ").compactMap { TermKind(rawValue: String($0)) },
            parents: cells[3].split(separator: " ").map(String.init),
            names: Array(lists[0]), fullNames: Array(lists[1]),
            answers: lists[2].map { cell in
                let code = cell.prefix { $0 != " " }
                return (String(code), String(cell.dropFirst(code.count + 1)))
            })
    }

    var line: [UInt8] {
        var seen: Set<String> = [""]
        var cells =
            [
                code, isActive ? "1" : "0", kinds.map(\.rawValue).joined(separator: " "),
                parents.joined(separator: " "),
            ] + names.filter { seen.insert($0).inserted }
        if !fullNames.isEmpty || !answers.isEmpty { cells += [""] + fullNames }
        if !answers.isEmpty { cells += [""] + answers.map { "\($0.code) \($0.display)" } }
        var line: [UInt8] = []
        for cell in cells {
            line.append(contentsOf: cell.utf8.lazy.map { max($0, 0x20) })
            line.append(0x09)
        }
        line[line.count - 1] = 0x0a
        return line
    }
}
