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

    /// In a test's name: it shows immunity, not illness.
    private static let immunity: Set<String> = ["igg", "total", "immunity", "vaccine", "antitoxin"]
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
        return Array(Set(codes + names.compactMap { name in name.max { $0.count < $1.count } }))
    }

    /// Whether a result with these index entries may have a verdict.
    func mayConcern(_ entries: [SearchEntry]) -> Bool {
        entries.contains { entry in
            switch entry.value {
            case .token(let system?, let code):
                return listed([CodeList.Code(system: system, code: code)]) != nil
            case .text(let text) where entry.parameter == "_content":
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

    /// One for each disease, without those that a member reports by itself.
    ///
    /// - Parameter members: the Observations of its `hasMember` or `result`.
    func verdicts(of result: JSONView, members: [JSONView] = []) -> [Verdict] {
        let contained = result.items("contained").filter { $0.resourceType == "Observation" }
        let parts = result.items("component") + contained.filter { !$0.isVoid }
        let standing = members.filter { !$0.isVoid }
        let ofMembers = standing.flatMap { verdicts(of: $0) }
        let ofParts = parts.flatMap { verdicts(of: $0) }
        var own = findings(in: result)
        for var test in tests(of: result) where !own.contains(where: { $0.disease == test.disease })
        {
            let isBelow = (ofParts + ofMembers).contains { $0.disease == test.disease }
            let unnamed = isBelow ? [] : (parts + standing).filter { verdicts(of: $0).isEmpty }
            let below = unnamed.map { Self.sign(of: $0) ?? .unclear }
            let isAnswered = isBelow || !members.isEmpty || Self.isPending(result)
            let silent: ResultSign? = isAnswered ? nil : .unclear
            guard let sign = Self.sign(of: result) ?? ResultSign.agreed(below) ?? silent else {
                continue
            }
            if sign != .positive { test.sign = sign }
            own.append(test)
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
        let ranges = result.items("referenceRange").map { "(range \(leaves($0)))" }
        let stated = values(of: result) + result.items("interpretation")
        let parts: [String] = stated.map(leaves) + ranges + notes(of: result)
        let line = (result["code"]?.concept ?? "Result") + ": " + parts.joined(separator: " · ")
        return [line] + (result.items("component") + result.items("contained")).flatMap(summary)
    }

    private static func leaves(_ value: JSONView) -> String {
        if let text = value.string ?? value.scalarText { return text }
        var parts: [String] = []
        for (key, member) in value.members where !key.isString("system") {
            parts += member.elementsOrSelf.map(leaves)
        }
        return parts.joined(separator: " ")
    }

    // MARK: Tests

    /// What it tests for, with the sign that a positive value has. A name alone proves no case.
    private func tests(of result: JSONView) -> [Verdict] {
        if let entry = listed([CodeList.Code](concept: result["code"])) {
            return [Verdict(entry, .positive)]
        }
        let words = ResultWords.texts(result["code"]).flatMap(ResultWords.words)
        guard words.contains("igm") || Self.immunity.isDisjoint(with: words),
            !Self.isAside(result)
        else { return [] }
        return named(in: words).map { Verdict($0.entry, .unclear) }
    }

    /// By its values and flags; `nil` if it has none.
    private static func sign(of result: JSONView) -> ResultSign? {
        let flags = result["interpretation"]
        let stated = values(of: result)
        let signs = stated.compactMap(ResultWords.sign(ofValue:))
        let flagged = [ResultWords.sign(ofFlags: flags)].compactMap { $0 }
        guard let sign = ResultSign.agreed(signs + flagged) else {
            if flags?.hasCode(["N"]) == true { return .negative }
            return stated.isEmpty && flags == nil ? nil : .unclear
        }
        return sign == .negative && flags?.hasCode(["A", "AA", "H", "HH"]) == true ? .unclear : sign
    }

    private static func isPending(_ result: JSONView) -> Bool {
        result["dataAbsentReason"] != nil
            || ["registered", "partial", "preliminary"].contains(result["status"]?.string ?? "")
                && !result.statesFinding && result["note"] == nil
    }

    /// Whether it may name a pathogen without looking for it.
    private static func isAside(_ result: JSONView) -> Bool {
        Cultures.isSusceptibility(result) || result["category"]?.hasCode(otherCategories) == true
    }

    // MARK: Organisms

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
        if let flag = ResultWords.sign(ofFlags: result["interpretation"]) {
            for index in found.indices where found[index].sign != flag {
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
        let words = ResultWords.words(text)
        // A closing dash is a laboratory's minus.
        let last = text.last { !$0.isWhitespace && $0 != ")" && $0 != "." }
        let isStruck = last.map { "-–—−∅".contains($0) } == true
        return named(in: words).map {
            let sign = ResultWords.sign(of: words, naming: $0.pathogen, at: $0.place)
            return Verdict($0.entry, isStruck && sign == .positive ? .unclear : sign)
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

    private static func disease(of entry: CodeList.Code) -> String {
        CodeList.standard.match([entry])?.display
            ?? Pathogen.all.first { CodeList(included: $0.codes).match([entry]) != nil }?.disease
            ?? "\(entry.system)|\(entry.code)"
    }

    private static func values(of result: JSONView) -> [JSONView] {
        [result.choice("value")?.value, result["conclusion"]].compactMap { $0 }
            + result.items("conclusionCode")
    }

    private static func notes(of result: JSONView) -> [String] {
        result.items("note").compactMap { $0["text"]?.filled }
    }
}
