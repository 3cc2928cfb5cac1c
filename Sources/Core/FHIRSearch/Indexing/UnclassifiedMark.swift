package import FHIR
package import SearchIndex

/// Internal index entries with the `Unclassified` parts of a version, except incidental ones. Terms
/// are kept as they are, because the formulary and the member's rules, which may vouch for them,
/// change.
package enum UnclassifiedMark {
    private static let topic = "cairn-unclassified"
    private static let detail = "cairn-unclassified-detail"
    /// The parameter of the names of codes.
    package static let caption = "cairn-unclassified-caption"
    /// Marks a copy whose topic its custodian could not classify.
    package static let copy = SearchEntry(
        "cairn-unclassified-copy", .token(system: nil, code: "copy"))

    /// The token that stands for a term.
    package static func token(_ text: String, system: String, code: String) -> String {
        ["term", system, code, text].joined(separator: "\t")
    }

    /// The entries of a patient's record or a Medication.
    package static func entries(of resource: JSONView) -> [SearchEntry] {
        var entries: [SearchEntry] = []
        for finding in Unclassified.findings(in: resource) where finding.weight > .incidental {
            let fields: [String] =
                switch finding.part {
                case .text, .file, .name, .person: ["text"]
                case .term(let text, let system, let code):
                    [token(text, system: system, code: code)]
                case .medicine(let name, let isCoded): [isCoded ? "coded" : "medicine", name]
                case .medication(let id): ["medication", id]
                }
            let entry = SearchEntry(
                finding.weight == .topic ? topic : finding.weight == .caption ? caption : detail,
                .token(system: nil, code: fields.joined(separator: "\t")))
            if entry != entries.last { entries.append(entry) }
        }
        return entries
    }

    /// The parts that a version's entries stand for. Prose and files come without their words.
    ///
    /// - Parameter isTopic: whether only those count that an excerpt cannot leave out.
    package static func parts(in entries: [SearchEntry], isTopic: Bool) -> [Unclassified] {
        entries.compactMap { entry in
            guard
                entry.parameter == topic
                    || !isTopic && [detail, caption].contains(entry.parameter),
                case .token(_, let code) = entry.value
            else { return nil }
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
