import CairnKit

extension TermStore {
    typealias Candidate = (term: Term, names: [String])

    /// A list that can be read at a glance.
    private static let suggestionsMax = 15

    /// The best matches. Typing errors are considered only if nothing matches as typed, so that
    /// look-alike names do not stand beside the right one.
    func search(_ text: String, _ kind: TermKind, codedOnly: Bool) throws -> (
        terms: [Term], isCorrected: Bool
    ) {
        var query = TermQuery(text)
        for edits in 0...(query.words.map(Words.editsAllowed).max() ?? 0) {
            query.edits = edits
            let found = try matches(query, kind).filter { !codedOnly || $0.code != nil }
            if !found.isEmpty { return (Array(found.prefix(Self.suggestionsMax)), edits > 0) }
        }
        // The typo "haed" looks like the British "haem".
        let swapped = text.replacing("ae", with: "ea")
        let found = try swapped == text ? [] : matches(TermQuery(swapped), kind)
        let terms = found.filter { !codedOnly || $0.code != nil }.prefix(Self.suggestionsMax)
        if terms.isEmpty, kind == .medicine, !codedOnly { return try keepingStrength(query.text) }
        return (Array(terms), !terms.isEmpty)
    }

    /// For a strength that no list has: medicines of that name, uncoded, with the rest as typed.
    private func keepingStrength(_ text: String) throws -> (terms: [Term], isCorrected: Bool) {
        let name = String(text.prefix { !$0.isNumber })
        guard name != text else { return ([], false) }
        let found = try search(name, .medicine, codedOnly: false)
        var seen = Set<String>()
        let names = found.terms.map(\.display).filter {
            !$0.contains(where: \.isNumber) && seen.insert($0.lowercased()).inserted
        }
        return (
            names.map { Term(display: "\($0) \(text.dropFirst(name.count))") }, found.isCorrected
        )
    }

    /// Ranked: the exact name or code, whole words, this site's entries, names before synonyms,
    /// then short names.
    func matches(_ query: TermQuery, _ kind: TermKind) throws -> [Term] {
        guard !query.words.isEmpty else { return [] }
        let local = localTerms(of: kind)
        let imported: [Candidate] = try indexes.flatMap { index in
            try index.candidates(query, kind).map { ($0.term(in: index.system), $0.names) }
        }
        let text = query.text.lowercased()
        let code = query.code
        var ranked: [(rank: [Int], term: Term)] = []
        for (position, (term, names)) in (local + imported).enumerated() {
            let isByCode = code.map { term.code?.hasPrefix($0) == true } ?? false
            guard let partial = isByCode ? 0 : names.compactMap(query.partialWords).min()
            else { continue }
            let isExact = isByCode && term.code == code || term.display.lowercased() == text
            let size = (isByCode ? term.code ?? "" : term.display).utf8.count
            // ICD names the plain disease "Anemia, unspecified".
            let name = term.display.lowercased()
            let isPlain =
                name.hasSuffix(", unspecified")
                && Words.significant(name).count == query.words.count + 1
            let isBySynonym = !isByCode && query.partialWords(in: name) == nil
            let origin = position < local.count ? 0 : isBySynonym ? 3 : isPlain ? 1 : 2
            ranked.append(([isExact ? 0 : 1, partial, origin, size], term))
        }
        let terms = ranked.sorted { $0.rank.lexicographicallyPrecedes($1.rank) }.map(\.term)
        var seen = Set(terms.filter { $0.code != nil }.map { $0.display.lowercased() })
        return terms.filter { seen.insert($0.token ?? $0.display.lowercased()).inserted }
    }

    /// A source that fails offers nothing. Its feature reports why, and free text stays possible.
    func localTerms(of kind: TermKind) -> [Candidate] {
        let offered = services.all((any TermSource).self).flatMap {
            (try? $0.terms(of: kind)) ?? []
        }
        return offered.map { ($0, [$0.display]) }
            + StarterTerm.all(kind).map { ($0.term, $0.names) }
    }
}
