package import FHIR
package import SearchIndex

/// Internal index entries with the `Unclassified` parts of a version. Terms are kept as they are,
/// because the formulary and the member's rules, which may vouch for them, change.
package enum UnclassifiedMark {
    private static let parameter = "cairn-unclassified"

    /// The entries of a patient's record or a Medication.
    package static func entries(of resource: JSONView) -> [SearchEntry] {
        var entries: [SearchEntry] = []
        for part in Unclassified.parts(of: resource) {
            switch part {
            case .text, .file: return [entry(["text"])]
            case .term(let text, let system, let code):
                entries.append(entry(["term", system, code, text]))
            case .medicine(let name, let isCoded):
                entries.append(entry([isCoded ? "coded" : "medicine", name]))
            case .medication(let id): entries.append(entry(["medication", id]))
            }
        }
        return entries
    }

    private static func entry(_ fields: [String]) -> SearchEntry {
        SearchEntry(parameter, .token(system: nil, code: fields.joined(separator: "\t")))
    }

    /// The parts that a version's entries stand for. Prose and files come without their words.
    package static func parts(in entries: [SearchEntry]) -> [Unclassified] {
        entries.compactMap { entry in
            guard entry.parameter == parameter, case .token(_, let code) = entry.value else {
                return nil
            }
            let fields = code.split(separator: "\t", omittingEmptySubsequences: false)
                .map(String.init)
            return switch (fields[0], fields.count) {
            case ("term", 4): .term(fields[3], system: fields[1], code: fields[2])
            case ("medicine", 2): .medicine(fields[1])
            case ("coded", 2): .medicine(fields[1], isCoded: true)
            case ("medication", 2): .medication(id: fields[1])
            default: .text("")
            }
        }
    }
}
