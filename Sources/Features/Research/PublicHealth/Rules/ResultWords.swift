import CairnKit

/// What a result says about a disease.
enum ResultSign: Sendable {
    case positive, negative, unclear

    /// Signs that disagree are unclear; `nil` for none.
    static func agreed(_ signs: [ResultSign]) -> ResultSign? {
        Set(signs).count > 1 ? .unclear : signs.first
    }
}

/// The few codes and phrases that are known to be positive or negative. All else is unclear.
enum ResultWords {
    /// "Detected", "positive" and "reactive", in SNOMED CT and as LOINC answers.
    private static let positiveCodes: Set<String> = [
        "260373001", "10828004", "11214006", "LA11882-0", "LA6576-8",
    ]
    private static let negativeCodes: Set<String> = [
        "260415000", "260385009", "131194007", "LA11883-8", "LA6577-6",
    ]
    private static let positive = phrases(
        "detected,positive,pos,reactive,present,isolated,growth,positiv,nachgewiesen,reaktiv")
    private static let negative = phrases(
        "not detected,none detected,undetected,negative,neg,non reactive,nonreactive,not reactive,"
            + "absent,not isolated,no growth,normal flora,negativ,nicht nachgewiesen,"
            + "nicht nachweisbar,nicht reaktiv,kein wachstum,normal enteric flora,immune")
    /// Words that put a code beside them in doubt.
    private static let doubts = phrases(
        "no,not,non,kein,keine,nicht,negative,negativ,absent,equivocal,indeterminate,inconclusive,"
            + "suspected,possible,presumptive,verdacht,fraglich")

    /// In a test's name or unit, or as its code: a low number may be a strong positive.
    private static let nucleic = phrases(
        "ct,cq,cycle,cycles,copies,rna,dna,pcr,naa,naat,gene,"
            + "94500-6,94531-1,94309-2,48508-6,43913-3")
    /// In a test's name or unit: an index, a titre or a concentration.
    private static let amounts = phrases("index,coi,co,ratio,titer,titre,igm,igg,ab,l,dl,ml")

    private static let pending = phrases("pending,in progress,to follow,folgt")

    static func words(_ text: String) -> [String] {
        IndexText.fold(text).split { !$0.isLetter && !$0.isNumber && $0 != "?" }.map(String.init)
            .flatMap { $0.contains("?") ? [$0.filter { $0 != "?" }, "?"] : [$0] }
    }

    /// The texts of a string, or of CodeableConcepts. A code stands in where it has no system.
    static func texts(_ value: JSONView?) -> [String] {
        guard let value else { return [] }
        if let text = value.string { return [text] }
        let concepts = value.elementsOrSelf.compactMap { CodeableConceptView($0) }
        let displays: [String] = concepts.flatMap(\.codings).compactMap {
            $0.display ?? ($0.system == nil ? $0.code : nil)
        }
        return concepts.compactMap(\.text) + displays
    }

    static func isPending(_ value: JSONView) -> Bool {
        texts(value).contains { pending.contains(words($0).joined(separator: " ")) }
    }

    static func hasDoubt(_ texts: [String]) -> Bool {
        texts.flatMap(words).contains { $0 == "?" || doubts.contains($0) }
    }

    /// Of a test's value; `nil` for a number, which says nothing without a flag.
    static func sign(ofValue value: JSONView) -> ResultSign? {
        if let isFound = value.bool { return isFound ? .positive : .negative }
        let stated = texts(value)
        var signs = stated.compactMap { sign(ofPhrase: words($0)) }
        if value.hasCode(positiveCodes) { signs.append(.positive) }
        if value.hasCode(negativeCodes) { signs.append(.negative) }
        if let sign = ResultSign.agreed(signs) {
            return sign == .positive && hasDoubt(stated) ? .unclear : sign
        }
        return stated.contains { $0.contains(where: \.isLetter) } ? .unclear : nil
    }

    /// Of `interpretation`. "Abnormal" and "high" do not say that something was found.
    static func sign(ofFlags flags: JSONView?) -> ResultSign? {
        guard let flags else { return nil }
        var signs = texts(flags).compactMap { sign(ofPhrase: words($0)) }
        if flags.hasCode(["POS", "DET", "RR"]) { signs.append(.positive) }
        if flags.hasCode(["NEG", "ND", "NR"]) { signs.append(.negative) }
        if flags.hasCode(["IND", "E", "WR"]) { signs.append(.unclear) }
        return ResultSign.agreed(signs)
    }

    /// Whether an amount is within its only range. One with words may describe a positive result.
    static func isInRange(_ result: JSONView) -> Bool {
        let units = ["unit", "code"].compactMap { result["valueQuantity"]?[$0]?.string }
        let name = (texts(result["code"]) + units).flatMap(words)
        guard !amounts.isDisjoint(with: name), nucleic.isDisjoint(with: name),
            result["code"]?.hasCode(nucleic) != true
        else { return false }
        let ranges = result.items("referenceRange")
        let text = ranges.first?["text"]?.string?.filter { $0 != " " } ?? ""
        guard ranges.count == 1, ranges[0]["type"] == nil, !text.contains(where: \.isLetter),
            let quantity = result.quantity("valueQuantity"), let value = quantity.value,
            quantity.comparator?.hasPrefix(">") != true
        else { return false }
        if text.hasPrefix("<"), let limit = Double(text.dropFirst()) { return value < limit }
        guard let high = ranges[0].quantity("high")?.value else { return false }
        return value <= high && value >= ranges[0].quantity("low")?.value ?? 0
    }

    private static func sign(ofPhrase words: [String]) -> ResultSign? {
        let phrase = words.joined(separator: " ").replacing(/ct(?: value)?(?: \d+)+$/, with: "")
            .split(separator: " ").joined(separator: " ")
        return positive.contains(phrase) ? .positive : negative.contains(phrase) ? .negative : nil
    }

    static func phrases(_ list: String) -> Set<String> {
        Set(list.split(separator: ",").map(String.init))
    }
}
