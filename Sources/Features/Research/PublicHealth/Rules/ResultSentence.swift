import CairnKit

/// A text about organisms, reduced to the order of its names, findings and negations.
struct ResultSentence {
    let words: [String]
    /// A letter for each part: a `N`ame, `F`ound, a negation `X`, `A`nd, `O`r, a neutral `-` or an
    /// unknown `?`.
    private var shape = ""

    /// Those of the pathogens, and what a culture mentions in the same breath; the longest first.
    private static let names: [[String]] = {
        let others = ResultWords.phrases(
            "shigella,shigellen,campylobacter,yersinia,vibrio,e coli,escherichia coli")
        let all = Pathogen.all.flatMap { $0.names + $0.hints } + others.map(ResultWords.words)
        return all.sorted { $0.count > $1.count }
    }()
    private static let parts: [String: Set<String>] = [
        "F": "detected,positive,pos,reactive,present,isolated,growth,seen,found,positiv,"
            + "nachgewiesen,nachweis,nachweisbar,reaktiv,wachstum",
        "X": "no,not,non,none,kein,keine,nicht",
        "XF": "negative,neg,negativ,absent,undetected,nonreactive",
        "A": "and,und",
        "O": "or,nor,oder",
        "-": "culture,evidence,active,parasites,was,were",
        "": "sp,spp,species,genus,organism,complex,dna,rna,for,of,von,heavy,moderate,enterica,"
            + "subsp,serovar,enteritidis,typhimurium,pneumophila,falciparum,vivax,jejuni,o157",
    ].mapValues(ResultWords.phrases)

    init(_ text: String) {
        words = ResultWords.words(text)
        var rest = words[...]
        while let word = rest.first {
            if let name = Self.names.first(where: { rest.starts(with: $0) }) {
                shape += "N"
                rest.removeFirst(name.count)
            } else if ["serogroup", "serogruppe", "group"].contains(word),
                rest.dropFirst().first?.count == 1
            {
                rest.removeFirst(2)
            } else {
                shape += Self.parts.first { $0.value.contains(word) }?.key ?? "?"
                rest.removeFirst()
            }
        }
    }

    /// The sentences of a text. The full stop of "S. Typhi" or "spp. isolated" ends none.
    static func all(in text: String) -> [ResultSentence] {
        text.replacing(/(\w\w)\.\s+(?=[A-Z][a-z])/) { "\($0.output.1);" }
            .split(separator: ";").map { ResultSentence(String($0)) }
    }

    /// One negation governs all its names, unlike in "No Shigella, Salmonella isolated".
    var isDenial: Bool {
        shape.filter { $0 != "-" }
            .wholeMatch(of: /XF?N([NAO]*[AO]N)?|XN([NO]*ON)?F|N([NAO]*[AO]N)?XF/) != nil
    }

    /// It is one name, or says that all its names were found.
    var isAffirmation: Bool { shape.wholeMatch(of: /N|FN(N*AN)?F?|N(N*AN)?F(A?NF)*/) != nil }

    /// Whether it may say that an organism was found, whatever else it says.
    var mayAffirm: Bool { !isDenial && shape.contains(/N.*F|F-*N/) }

    /// Whether it has a word such as "isolated", and no negation.
    var hasFinding: Bool { shape.contains("F") && !shape.contains("X") }

    var hasNegative: Bool { isDenial || shape.contains("XF") }
}
