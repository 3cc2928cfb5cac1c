import CairnKit

/// Says which listed diseases an Observation or a DiagnosticReport is about, and what it found.
struct ResultJudge: Sendable {
    struct Verdict: Sendable {
        /// The list's entry.
        let condition: CodeList.Code
        var sign: ResultSign
        /// The same for all codes of one disease.
        let disease: String

        init(_ condition: CodeList.Code, _ sign: ResultSign) {
            self.condition = condition
            self.sign = sign
            disease = ResultJudge.disease(of: condition)
        }
    }

    private let list: CodeList
    private let pathogens: [(pathogen: Pathogen, entry: CodeList.Code)]

    static let textParameters = ["_content", "_text"]
    /// In a test's name: it shows immunity, not illness.
    private static let immunity: Set<String> = ResultWords.phrases(
        "igg,total,immunity,vaccine,vaccinated,vaccination,impfung,antitoxin")
    /// In a test's name or as its code: an organism as its value was found.
    private static let identifying = ResultWords.phrases(
        "culture,kultur,stuhlkultur,blutkultur,identified,identification,isolate,smear,microscopy,"
            + "600-7,606-4,625-4,543-9,630-4,6463-4,11475-1,41852-5,42803-7,43409-2")
    /// In a test's name: its value is not what was found this time.
    private static let indirect = ResultWords.phrases(
        "target,requested,ordered,reason,suspected,previous,past,history,exposure,contact")
    /// A test with only these in its name may be about the result beside it.
    private static let general = ResultWords.phrases(
        "result,final,growth,culture,interpretation,ergebnis,befund,wachstum")
    private static let otherCategories: Set<String> = [
        "survey", "social-history", "imaging", "RAD",
    ]

    init(_ list: CodeList) {
        self.list = list
        let entries = Dictionary(grouping: list.included, by: Self.disease(of:))
        pathogens = Pathogen.all.compactMap { pathogen in
            entries[pathogen.disease]?.first.map { (pathogen: pathogen, entry: $0) }
        }
    }

    /// One of these begins a word of every result that has a verdict.
    var searchWords: [String] {
        let known = pathogens.map(\.pathogen)
        let codes: [String] = (list.included + known.flatMap(\.codes)).map {
            $0.isICD10 ? String($0.code.prefix(3)) : $0.code
        }
        let names: [[String]] = known.flatMap { $0.names + $0.hints }
        let longest = names.compactMap { name in name.max { $0.count < $1.count } }
        return Array(Set(codes + known.compactMap(\.culture) + longest))
    }

    /// Whether a result with these index entries may have a verdict.
    func mayConcern(_ entries: [SearchEntry]) -> Bool {
        entries.contains { entry in
            switch entry.value {
            case .token(let system?, let code):
                return listed([CodeList.Code(system: system, code: code)]) != nil
                    || pathogens.contains { $0.pathogen.culture == code }
            case .text(let text) where Self.textParameters.contains(entry.parameter):
                return !named(in: ResultWords.words(text)).isEmpty
            default: return false
            }
        }
    }

    /// Of a result, or of a Condition.
    func verdicts(ofRecord record: JSONView, members: [JSONView]) -> [Verdict] {
        guard record.resourceType == "Condition" else {
            return verdicts(of: record, members: members)
        }
        let entry = list.match([CodeList.Code](concept: record["code"]))
        return entry.map { [Verdict($0, .positive)] } ?? []
    }

    /// One for each of the list's entries, as a record was reported. Silence does not deny them.
    func review(_ record: JSONView, members: [JSONView]) -> [Verdict] {
        let stated = verdicts(ofRecord: record, members: members)
        let ofMembers = members.flatMap { verdicts(of: $0) }.filter { $0.sign != .unclear }
        let isClear = Self.sign(of: record) == .negative || Self.namesOrganism(record)
        guard record.resourceType != "Condition", !isClear else { return stated }
        return stated
            + list.included.map { Verdict($0, .unclear) }.filter { open in
                !(stated + ofMembers).contains { $0.disease == open.disease }
            }
    }

    /// Whether another result of the same panel denies what a result found.
    func contradicts(_ sibling: JSONView, _ found: Verdict, of result: JSONView) -> Bool {
        guard found.sign == .positive, !sibling.isVoid else { return false }
        if let own = verdicts(of: sibling).first(where: { $0.disease == found.disease }) {
            return own.sign == .negative
        }
        let name = Self.name(of: sibling)
        let count = (sibling["valueQuantity"]?["value"] ?? sibling["valueInteger"])?.scalarText
        if Double(count ?? "") == 0, !name.isDisjoint(with: ["count", "keimzahl"]) { return true }
        let isSame = name == Self.name(of: result) && sibling["code"]?.code == result["code"]?.code
        return Self.sign(of: sibling) == .negative
            && (isSame || name.isSubset(of: Self.general) && !name.isEmpty)
    }

    /// Whether a panel or a report takes back what its members found.
    static func retracts(_ panel: JSONView) -> Bool {
        panel.isVoid || sign(of: panel) == .negative || ResultRemarks(panel).retracts
    }

    /// One for each disease, without those that a member reports by itself.
    ///
    /// - Parameter members: the Observations of its `hasMember` or `result`.
    func verdicts(of result: JSONView, members: [JSONView] = []) -> [Verdict] {
        let contained = result.items("contained").filter { $0.resourceType == "Observation" }
        let parts = result.items("component") + contained.filter { !$0.isVoid }
        let standing = members.filter { !$0.isVoid }
        let ofMembers = standing.flatMap { verdicts(of: $0) }
        let ofParts = parts.flatMap { part in
            verdicts(of: part).map { found in
                parts.contains { contradicts($0, found, of: part) }
                    ? Verdict(found.condition, .unclear) : found
            }
        }
        var own = findings(in: result)
        for var test in tests(of: result) where !own.contains(where: { $0.disease == test.disease })
        {
            let isBelow = (ofParts + ofMembers).contains { $0.disease == test.disease }
            let unnamed = isBelow ? [] : (parts + standing).filter { verdicts(of: $0).isEmpty }
            let below = unnamed.compactMap {
                Self.sign(of: $0) ?? (Self.isPending($0) ? nil : .unclear)
            }
            let isAnswered = isBelow || !members.isEmpty || Self.isPending(result)
            let silent: ResultSign? = isAnswered ? nil : .unclear
            guard let sign = Self.sign(of: result) ?? ResultSign.agreed(below) ?? silent else {
                continue
            }
            if sign != .positive { test.sign = sign }
            own.append(test)
        }
        let remarks = ResultRemarks(result)
        own = own.map { remarks.opposes($0.sign) ? Verdict($0.condition, .unclear) : $0 }
        let positive = (own + ofParts).filter { $0.sign == .positive }.map(\.disease)
        own += suspicions(in: result, isNamed: !own.isEmpty).filter {
            !positive.contains($0.disease)
        }
        let isDenied = Self.sign(of: result) == .negative
        var all: [Verdict] = []
        for var verdict in own + ofParts {
            let others = ofMembers.filter { $0.disease == verdict.disease }.map(\.sign)
            if others.contains(.positive) || others.contains(.unclear) && verdict.sign != .positive
            {
                continue
            }
            if verdict.sign == .positive, isDenied || others.contains(.negative) {
                verdict.sign = .unclear
            }
            if let index = all.firstIndex(where: { $0.disease == verdict.disease }) {
                if all[index].sign != verdict.sign { all[index].sign = .unclear }
            } else {
                all.append(verdict)
            }
        }
        return all
    }

    /// What a person needs to judge a result: its tests, values, flags and notes.
    static func summary(of result: JSONView) -> [String] {
        let reading = Reading(resource: result)
        let ranges: [String] = result.items("referenceRange").map { range in
            let ends = ["low", "high"].map { range.quantity($0)?.displayText ?? "…" }
            return "range \(range["text"]?.filled ?? ends.joined(separator: "–"))"
        }
        let concepts = result.items("conclusionCode") + result.items("interpretation")
        let stated: [String?] = [
            inEnglish { reading.value(of: result) } ?? result["valueCodeableConcept"]?.concept,
            reading.parentResult, result["conclusion"]?.filled,
            result["presentedForm"] == nil ? nil : "see the attachment in the chart",
            result.isVoid ? "withdrawn" : nil,
        ]
        let parts: [String] =
            stated.compactMap(\.self) + concepts.compactMap(\.concept) + ranges + notes(of: result)
        let line = (result["code"]?.concept ?? "Result") + ": " + parts.joined(separator: " · ")
        return [line] + (result.items("component") + result.items("contained")).flatMap(summary)
    }

    // MARK: Tests

    /// What it tests for, with the sign that a positive value has. A name alone proves no case.
    private func tests(of result: JSONView) -> [Verdict] {
        if let entry = listed([CodeList.Code](concept: result["code"])) {
            return [Verdict(entry, .positive)]
        }
        guard !Self.isAside(result) else { return [] }
        let words = ResultWords.texts(result["code"]).flatMap(ResultWords.words)
        return named(in: words).map { Verdict($0.entry, .unclear) }
    }

    /// By its values and flags; `nil` if it has none.
    private static func sign(of result: JSONView) -> ResultSign? {
        let flags = result["interpretation"]
        let stated = values(of: result)
        let signs = stated.compactMap(ResultWords.sign(ofValue:))
        let flagged = [ResultWords.sign(ofFlags: flags)].compactMap { $0 }
        guard let sign = ResultSign.agreed(signs + flagged) else {
            if flags?.hasCode(["N"]) ?? ResultWords.isInRange(result) { return .negative }
            return stated.isEmpty && flags == nil ? nil : .unclear
        }
        return sign == .negative && isAbnormal(result) ? .unclear : sign
    }

    private static func isAbnormal(_ result: JSONView) -> Bool {
        result["interpretation"]?.hasCode(["A", "AA", "H", "HH"]) == true
    }

    private static func name(of result: JSONView) -> Set<String> {
        Set(ResultWords.texts(result["code"]).flatMap(ResultWords.words))
    }

    private static func isPending(_ result: JSONView) -> Bool {
        result["dataAbsentReason"] != nil
            || ["registered", "partial", "preliminary"].contains(result["status"]?.string ?? "")
                && !result.statesFinding && result["note"] == nil
    }

    /// Whether it may name a pathogen without looking for it.
    private static func isAside(_ result: JSONView) -> Bool {
        let name = name(of: result)
        return Cultures.isSusceptibility(result)
            || result["category"]?.hasCode(otherCategories) == true
            || !name.contains("igm") && !immunity.isDisjoint(with: name)
    }

    // MARK: Organisms

    /// Whether an organism as its value is known to have been found in this specimen.
    private func isFinding(_ result: JSONView) -> Bool {
        let name = Self.name(of: result)
        guard name.isDisjoint(with: Self.indirect) else { return false }
        let isLaboratory = result["category"]?.hasCode(["laboratory"]) == true
        return result.resourceType == "DiagnosticReport" || !name.isDisjoint(with: Self.identifying)
            || result["code"]?.hasCode(Self.identifying) == true
            || name == ["organism"] || name == ["erreger"]
            || listed([CodeList.Code](concept: result["code"])) != nil
            || isLaboratory && Self.sentences(of: result).contains(where: \.hasFinding)
    }

    private static func sentences(of result: JSONView) -> [ResultSentence] {
        values(of: result).flatMap(ResultWords.texts).map { ResultSentence($0) }
    }

    private static func namesOrganism(_ result: JSONView) -> Bool {
        sentences(of: result).contains(where: \.isAffirmation)
    }

    /// What may be a case whatever its value says: a name in a note, an organism that has no
    /// record of its own, or a culture that is not understood.
    private func suspicions(in result: JSONView, isNamed: Bool) -> [Verdict] {
        let remarks = ResultRemarks(result)
        let title = ResultWords.texts(result["code"]).flatMap(ResultWords.words)
        let isAside = Self.isAside(result)
        let isRelevant = !named(in: title).isEmpty || !isAside && isFinding(result)
        var texts = remarks.claims.filter { isRelevant || !isAside && $0.mayAffirm }.map(\.words)
        if result.parentResult?["reference"] == nil, Self.sign(of: result) != .negative {
            texts.append(ResultWords.words(Reading(resource: result).parentResult ?? ""))
        }
        var entries = texts.flatMap(named(in:)).map(\.entry)
        let sign = Self.sign(of: result)
        let isAttached = result["presentedForm"] != nil && result["result"] == nil && sign == nil
        let isOpen = isAttached || sign == .negative && remarks.opposes(.negative)
        if !isNamed, isOpen || Self.isAbnormal(result), !Self.namesOrganism(result) {
            let codes = [CodeList.Code](concept: result["code"]).map(\.code)
            entries += pathogens.filter { codes.contains($0.pathogen.culture ?? "") }.map(\.entry)
        }
        return entries.map { Verdict($0, .unclear) }
    }

    /// The diseases that its values or notes name.
    private func findings(in result: JSONView) -> [Verdict] {
        var found: [Verdict] = []
        for value in Self.values(of: result) {
            let texts = ResultWords.texts(value)
            let codes = [CodeList.Code](concept: value)
            if let entry = listed(codes) {
                // As a value, a disease may be the reason for a test, or a relative's illness.
                let isDiagnosis =
                    result.resourceType != "DiagnosticReport"
                    && CodeList.standard.match(codes) != nil
                let isSure = !isDiagnosis && !ResultWords.hasDoubt(texts)
                found.append(Verdict(entry, isSure ? .positive : .unclear))
            } else if result["category"]?.hasCode(Self.otherCategories) != true {
                found += texts.flatMap(findings(inText:))
            }
        }
        let flag = ResultWords.sign(ofFlags: result["interpretation"])
        for index in found.indices {
            let sign = found[index].sign
            if flag ?? sign != sign || sign == .positive && !isFinding(result) {
                found[index].sign = .unclear
            }
        }
        guard found.isEmpty, result["derivedFrom"] == nil, result["valueQuantity"] == nil,
            !Self.isAside(result), Self.sign(of: result) != .negative, tests(of: result).isEmpty
        else { return found }
        return Self.notes(of: result).flatMap(findings(inText:)).filter { $0.sign != .negative }
            .map { Verdict($0.condition, .unclear) }
    }

    private func findings(inText text: String) -> [Verdict] {
        let whole = ResultSentence(text)
        let sentences = ResultSentence.all(in: text)
        // A closing dash is a laboratory's minus.
        let last = text.last { !$0.isWhitespace && $0 != ")" && $0 != "." }
        let isStruck = last.map { "-–—−∅".contains($0) } == true
        return named(in: whole.words).map { pathogen, entry, place in
            let isDenied = sentences.allSatisfy {
                $0.isDenial || pathogen.place(in: $0.words) == nil && !$0.hasFinding
            }
            let isOrganism = pathogen.names.contains(Array(whole.words[place]))
            let isFound = whole.isAffirmation && isOrganism && !isStruck
            return Verdict(entry, isFound ? .positive : isDenied ? .negative : .unclear)
        }
    }

    private func named(in words: [String])
        -> [(pathogen: Pathogen, entry: CodeList.Code, place: Range<Int>)]
    {
        var found: [(pathogen: Pathogen, entry: CodeList.Code, place: Range<Int>)] = []
        for (pathogen, entry) in pathogens {
            guard let place = pathogen.place(in: words),
                !found.contains(where: { $0.place.overlaps(place) })
            else { continue }
            found.append((pathogen, entry, place))
        }
        return found
    }

    private func listed(_ codes: [CodeList.Code]) -> CodeList.Code? {
        list.match(codes)
            ?? pathogens.first {
                CodeList(included: $0.pathogen.codes, excluded: list.excluded).match(codes) != nil
            }?.entry
    }

    static func disease(of entry: CodeList.Code) -> String {
        CodeList.standard.match([entry])?.display
            ?? Pathogen.all.first { CodeList(included: $0.codes).match([entry]) != nil }?.disease
            ?? "\(entry.system)|\(entry.code)"
    }

    private static func values(of result: JSONView) -> [JSONView] {
        [result.choice("value")?.value, result["conclusion"]].compactMap { $0 }.filter {
            !ResultWords.isPending($0)
        }
            + result.items("conclusionCode")
    }

    private static func notes(of result: JSONView) -> [String] {
        ResultRemarks(result).notes
    }
}
