package import CairnKit

/// The diagnoses that some names or codes stand for, such as "diabetes" or "I10, I11".
package struct DiagnosisGroup: Sendable {
    /// How a Condition relates to the group, the closest first.
    package enum Match: Comparable, Sendable {
        /// It has one of the codes, or an ICD-10 code below one.
        case coded
        /// It has the words, and no code that decides.
        case possible
        /// It has the words, and the ICD-10 code of something else.
        case other
    }

    /// Names that cover more codes than their starter entries, some only in WHO's ICD-10.
    private static let families = [
        "diabetes": "E08 E09 E12 E14 73211009", "diabetes mellitus": "E08 E09 E12 E14 73211009",
        "hypertension": "I11 I12 I13 I15 59621000",
        "high blood pressure": "I11 I12 I13 I15 59621000", "asthma": "J46", "depression": "F33",
        "hiv": "B21 B22 B23 B24 Z21", "malaria": "B50 B51 B52 B53",
        "tuberculosis": "A16 A17 A18 A19", "tb": "A16 A17 A18 A19",
        "anemia": "D50 D51 D52 D53 D55 D56 D57 D58 D59 D60 D61 D62 D63 D64",
    ].map { (words: Words.significant($0), codes: $1.split(separator: " ").map(String.init)) }

    private var codes: Set<String> = []
    private var names: Set<String> = []

    /// `nil` unless each item of the comma-separated list is a code or has one.
    package init?(_ text: String, _ store: TermStore) throws {
        let starters = StarterTerm.all(.diagnosis)
        for item in text.replacing(" OR ", with: ",").split(separator: ",") {
            let query = TermQuery(String(item))
            if let code = query.code, ICD10CM.isCode(code) || code.count > 5 && Int(code) != nil {
                codes.insert(code)
                add(starters.filter { $0.snomed == code || $0.term.code?.hasPrefix(code) == true })
                continue
            }
            let words = Set(query.words)
            let exact = starters.filter {
                $0.names.contains { Set(Words.significant($0)) == words }
            }
            let named =
                exact.isEmpty
                ? starters.filter { $0.names.contains { words.isSubset(of: Words.of($0)) } } : exact
            let imported = try store.matches(query, .diagnosis).filter {
                Set(Words.significant($0.display)) == words
            }.compactMap(\.code)
            guard !words.isEmpty, !named.isEmpty || !imported.isEmpty else { return nil }
            add(named)
            codes.formUnion(
                imported + (Self.families.first { $0.words == query.words }?.codes ?? []))
        }
        if codes.isEmpty { return nil }
    }

    private mutating func add(_ starters: [StarterTerm]) {
        codes.formUnion(starters.flatMap { [$0.term.code, $0.snomed] }.compactMap(\.self))
        names.formUnion(starters.flatMap(\.names))
    }

    /// Its ICD-10 codes, in order.
    package var icd10: [String] { codes.filter(ICD10CM.isCode).sorted() }

    /// Matches at least each Condition whose text has one of its codes or names.
    package var isNamed: IndexClause {
        let categories = Set(codes.map { ICD10CM.isCode($0) ? String($0.prefix(3)) : $0 })
        let terms = categories.union(names).sorted()
        return .any([
            .text(parameter: "_content", anyOf: terms), .text(parameter: "_text", anyOf: terms),
        ])
    }

    /// Those of some codings that make a Condition `Match.coded`.
    package func matches(among codings: [(system: String?, code: String)]) -> [TokenMatch] {
        let own = icd10
        var matches = [TokenMatch]()
        for (system, code) in codings where includes(code, of: system, icd10: own) {
            let exact = system.map { TokenMatch.exact(system: $0, code: code) }
            matches.append(exact ?? .noSystem(code: code))
        }
        return matches
    }

    /// Matches Conditions that cannot be `Match.other`, because they have no ICD-10 code.
    package static var isUndecided: IndexClause {
        .not(.otherToken(parameter: "code", than: [.system(TermSystem.snomed.rawValue)]))
    }

    private func includes(_ code: String, of system: String?, icd10 own: [String]) -> Bool {
        if system == TermSystem.snomed.rawValue { return codes.contains(code) }
        guard let stated = Self.icd10Code(code, of: system) else { return false }
        return own.contains { stated.hasPrefix($0) }
    }

    /// A code with its dot; `nil` if it is not one of ICD-10.
    private static func icd10Code(_ code: String, of system: String?) -> String? {
        let dotted = ICD10CM.dotted(code)
        let isICD10 = system?.lowercased().replacing("-", with: "").contains("icd10") ?? true
        return isICD10 && ICD10CM.isCode(dotted) ? dotted : nil
    }

    /// `nil` if the Condition has nothing to do with the group.
    ///
    /// - Parameter hasWords: whether a search for the typed text found it.
    package func match(_ condition: JSONView, hasWords: Bool) -> Match? {
        let own = icd10
        var stated = [String]()
        for coding in condition.codings("code") {
            guard let code = coding.code else { continue }
            if includes(code, of: coding.system, icd10: own) { return .coded }
            if let dotted = Self.icd10Code(code, of: coding.system) { stated.append(dotted) }
        }
        let title = Set(Words.of(condition["code"]?.concept ?? ""))
        guard hasWords || names.contains(where: { title.isSuperset(of: Words.significant($0)) })
        else { return nil }
        let isNear = stated.contains { code in own.contains { $0.prefix(3) == code.prefix(3) } }
        return stated.isEmpty || isNear ? .possible : .other
    }
}

extension TermStore {
    /// The name of a test in this site's catalogue.
    package func testName(_ code: String) -> String? {
        localTerms(of: .test).first { $0.term.code == code }?.term.display
    }
}
