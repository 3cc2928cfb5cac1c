import CairnKit

/// Lists of codes for searches. In a list, `E11*` stands for E11 and the codes below it.
extension TermStore {
    /// As many suggestions as fit a message.
    private static let offersMax = 5

    /// What a suggestion adds to a list.
    func listItems(for term: Term, _ kind: TermKind) throws -> [String] {
        let snomed = StarterTerm.all(kind).first { $0.term.token == term.token }?.snomed
        return try [term.code, snomed].compactMap { $0 }.map {
            try subtypes(of: $0, kind, atMost: 1) == nil ? $0 + "*" : $0
        }
    }

    /// The codes that an item of a list stands for.
    ///
    /// - Throws: `badRequest` if they are unknown, or more than `limit`.
    package func codes(for item: String, _ kind: TermKind, atMost limit: Int) throws -> [String] {
        guard item.hasSuffix("*") else { return [item] }
        guard
            let codes = try subtypes(
                of: ICD10CM.dotted(String(item.dropLast())), kind, atMost: limit)
        else {
            throw NodeError(
                .badRequest, "\(item) stands for more than \(limit) codes",
                hint: "choose narrower codes")
        }
        guard !codes.isEmpty else {
            throw NodeError(
                .badRequest, "\(item) is not in an imported terminology",
                hint: "list the codes without *")
        }
        return codes
    }

    /// Empty for an unknown code, `nil` above the limit.
    private func subtypes(of code: String, _ kind: TermKind, atMost limit: Int) throws -> [String]?
    {
        var codes: Set<String> = []
        // Records in the WHO's ICD-10 use subcategories that ICD-10-CM may lack.
        if kind == .diagnosis, code.count == 3, ICD10CM.isCode(code) {
            codes.formUnion([code] + (0...9).map { "\(code).\($0)" })
        }
        for index in indexes where index.system.kinds.contains(kind) {
            guard try index.entry(code) != nil else { continue }
            guard let below = try index.descendants(of: code, atMost: limit) else { return nil }
            codes.formUnion(below)
        }
        return codes.count > limit ? nil : codes.sorted()
    }

    /// The best codes for some words, as part of a sentence; `nil` if there are none.
    package func offer(for text: String, _ kind: TermKind) throws -> String? {
        let found = try search(text, kind, codedOnly: true)
        // Any four letters resemble some name.
        guard !found.isCorrected || text.count > 4 else { return nil }
        let offers = try found.terms.prefix(Self.offersMax).map {
            "\(try listItems(for: $0, kind).joined(separator: ",")) (\($0.display))"
        }
        return offers.isEmpty ? nil : offers.joined(separator: "; ")
    }
}
