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

    var display: String { names.first ?? code }

    func term(in system: TermSystem) -> Term {
        Term(system: system.rawValue, code: code, display: display)
    }
}

/// The form in which entries are uploaded and stored: the properties in order, separated by tabs.
/// An empty cell precedes `fullNames`.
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
        self.init(
            code: cells[0], isActive: cells[1] == "1",
            kinds: cells[2].split(separator: " ").compactMap { TermKind(rawValue: String($0)) },
            parents: cells[3].split(separator: " ").map(String.init),
            names: Array(cells[4...].prefix { !$0.isEmpty }),
            fullNames: Array(cells[4...].drop { !$0.isEmpty }.dropFirst()))
    }

    var line: [UInt8] {
        var seen: Set<String> = [""]
        let cells =
            [
                code, isActive ? "1" : "0", kinds.map(\.rawValue).joined(separator: " "),
                parents.joined(separator: " "),
            ] + names.filter { seen.insert($0).inserted }
            + (fullNames.isEmpty ? [] : [""] + fullNames)
        var line: [UInt8] = []
        for cell in cells {
            line.append(contentsOf: cell.utf8.lazy.map { max($0, 0x20) })
            line.append(0x09)
        }
        line[line.count - 1] = 0x0a
        return line
    }
}
