/// What is known about a diagnosis code that was typed beside a description.
package struct DiagnosisCheck: Sendable {
    /// The result. Each text is a sentence.
    package enum Verdict: Equatable, Sendable {
        /// The code is active, and its names contain every word of the description.
        case agrees
        /// Its terminology is not imported, and the starter list does not contradict it.
        case notChecked
        /// The description may mean something else.
        case differs(String)
        /// Malformed, unknown or inactive.
        case invalid(String)
    }

    /// Words shorter than this must be equal. Longer ones may differ in their ending.
    private static let stemBytesMin = 5
    /// With these words, a code does not say that the patient has the disease.
    private static let contexts = Set(Words.of("family history screening exposure carrier"))
    private static let qualifiers = Words.of("unspecified nos")
    private static let icd10 = "http://hl7.org/fhir/sid/icd-10"

    /// The code system's URL, and the code in its standard spelling.
    package let system, code: String
    /// The terminology's name for the code, if it is imported.
    package private(set) var display: String?
    /// Whether to save, ask or refuse.
    package private(set) var verdict = Verdict.notChecked

    /// Checks an ICD-10, ICD-10-CM or SNOMED CT code.
    package init(code typed: String, text: String, _ store: TermStore) throws {
        let code = ICD10CM.dotted(typed)
        let source: TermSystem = ICD10CM.isCode(code) ? .icd10CM : .snomed
        let isWHO = code.wholeMatch(of: /[A-Z][0-9]{2}(\.[0-9]{1,2})?/) != nil
        self.code = code
        system = isWHO && !store.isImported(source) ? Self.icd10 : source.rawValue
        guard source == .icd10CM || code.wholeMatch(of: /[1-9][0-9]{5,17}/) != nil else {
            verdict = .invalid("Enter an ICD-10 code such as J45.9, or a SNOMED CT id.")
            return
        }
        let starters = StarterTerm.all(.diagnosis).filter { $0.covers(code) }
        guard let index = store.index(source) else {
            verdict = unchecked(text, starters, source)
            return
        }
        let lineage = try index.ancestors(of: code)
        guard let entry = lineage.first, entry.isActive else {
            let fault = lineage.isEmpty ? "is not a code of" : "is inactive in"
            verdict = .invalid("\(code) \(fault) \(index.summary.title). Choose from the list.")
            return
        }
        display = entry.display
        let names = lineage.flatMap(\.names) + starters.flatMap(\.names)
        let words = Words.significant(text)
        // "Asthma" is also a word of "Family history of asthma".
        let namesAnother =
            source == .icd10CM
            && StarterTerm.all(.diagnosis).contains {
                $0.term.code?.prefix(3) != code.prefix(3)
                    && $0.names.map(Words.significant).contains(words)
            }
        let omitsContext = !Self.contexts.intersection(Words.of(entry.display)).isSubset(of: words)
        let isWholeName = names.contains {
            Set(Words.significant($0)).subtracting(Self.qualifiers) == Set(words)
        }
        let isVague = !isWholeName && Self.commoner(words, than: lineage.map(\.code)) != nil
        let agrees =
            !namesAnother && !isVague && !omitsContext && !words.isEmpty
            && Self.count(words, in: names) == words.count
        verdict = agrees ? .agrees : .differs("\(code) means “\(entry.display)”.")
    }

    /// The starter list knows too few words to confirm a code, but enough to doubt one.
    private func unchecked(_ text: String, _ starters: [StarterTerm], _ source: TermSystem)
        -> Verdict
    {
        let words = Words.significant(text)
        let named = StarterTerm.all(.diagnosis).filter { starter in
            starter.names.contains { Set(Words.significant($0)).isSubset(of: words) }
        }
        guard !named.contains(where: { $0.covers(code) }) else { return .notChecked }
        let caveat = "The code was not checked against \(source.title), which is not imported."
        if let meant = starters.last,
            !named.isEmpty || Self.count(words, in: starters.flatMap(\.names)) == 0
        {
            return .differs("\(code) belongs to “\(meant.term.display)”. \(caveat)")
        }
        let commoner = source == .icd10CM ? Self.commoner(words, than: [code]) : nil
        guard let other = named.first ?? commoner,
            let usual = source == .snomed ? other.snomed : other.term.code,
            !code.hasPrefix(source == .snomed ? usual : String(usual.prefix(3)))
        else { return .notChecked }
        return .differs("“\(other.term.display)” is usually coded \(usual). \(caveat)")
    }

    /// A common diagnosis that the words are short for, if none such is near one of the codes:
    /// "diabetes" alone seldom means diabetes insipidus.
    private static func commoner(_ words: [Words.Word], than codes: [String]) -> StarterTerm? {
        let meant = StarterTerm.all(.diagnosis).filter { starter in
            starter.names.contains { Set(words).isSubset(of: Words.of($0)) }
        }
        let isNear = meant.contains { starter in
            codes.contains { starter.covers($0) || starter.term.code?.prefix(2) == $0.prefix(2) }
        }
        return isNear || words.isEmpty ? nil : meant.first
    }

    private static func count(_ words: [Words.Word], in names: [String]) -> Int {
        let known = Set(names.flatMap(Words.of))
        return words.count { word in
            known.contains(word)
                || word.count >= stemBytesMin
                    && known.contains {
                        $0.count >= stemBytesMin && ($0.starts(with: word) || word.starts(with: $0))
                    }
        }
    }
}
