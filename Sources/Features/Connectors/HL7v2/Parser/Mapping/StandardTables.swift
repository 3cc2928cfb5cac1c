import CFeatureFiles

/// The mapping that comes with Cairn: the files in the feature's `Embedded` folder.
enum StandardTables {
    /// All tables, with each `{name}` replaced by its text in fragments.ini.
    static var text: String {
        var fragments: [Substring: String] = [:]
        for paragraph in String(cString: cairn_hl7_fragments).split(separator: "\n\n") {
            let lines = paragraph.split(separator: "\n").filter { $0.first != "#" }
            guard let name = lines.first?.dropFirst().dropLast() else { continue }
            fragments[name] = expand(lines.dropFirst().joined(separator: "\n"), fragments)
        }
        return expand(String(cString: cairn_hl7_tables), fragments)
    }

    /// Other braces stay, as in the UCUM unit `{tablet}`.
    private static func expand(_ text: String, _ fragments: [Substring: String]) -> String {
        let pieces = text.utf8.split(separator: UInt8(ascii: "{"), omittingEmptySubsequences: false)
            .map { Substring($0) }
        return pieces.dropFirst().reduce(into: String(pieces[0])) { result, piece in
            let name = piece.prefix { $0 != "}" }
            result += fragments[name].map { $0 + piece.dropFirst(name.count + 1) } ?? "{\(piece)"
        }
    }
}
