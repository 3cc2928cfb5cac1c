import LedgerCore
import NodeSupport

/// What a member asks, and whom.
struct SurveyQuestion: Codable, Sendable {
    /// A smaller batch too often agrees, which reveals each answer in it.
    static let batches = 5...1_000
    static let batchDefault = 10
    /// What fits on a page.
    private static let effectsMax = 50
    private static let textBytesMax = 300

    let title: String
    /// `system|code`, for those who were dispensed it; `nil` for all patients.
    let medicine: String?
    /// The side effects to choose from; none for a rating.
    let effects: [String]
    /// Answers are published this many at a time.
    let batch: Int

    var isRating: Bool { effects.isEmpty }
    var options: [String] { isRating ? ["1", "2", "3", "4", "5"] : effects }
    /// A member has one survey, and so one key, for each subject.
    var subject: String { "\(isRating) \(medicine ?? title.lowercased())" }

    func validate() throws {
        func require(_ holds: Bool, _ rule: String) throws {
            guard holds else { throw NodeError(.unprocessable, rule) }
        }
        try require(
            ([title, medicine ?? title] + effects).allSatisfy { text in
                !text.allSatisfy(\.isWhitespace) && text.utf8.count <= Self.textBytesMax
                    && text.utf8.allSatisfy { $0 >= 0x20 }
            }, "each text must be one line of 1 to \(Self.textBytesMax) bytes")
        try require(
            medicine.map { $0.wholeMatch(of: /[^|\s]+\|[^|\s]+/) != nil } ?? true,
            "the medicine must be SYSTEM|CODE, such as http://www.whocc.no/atc|C10AA05")
        try require(
            effects.count <= Self.effectsMax && Set(effects).count == effects.count,
            "list at most \(Self.effectsMax) side effects, each once")
        try require(
            Self.batches.contains(batch),
            "a batch must have \(Self.batches.lowerBound) to \(Self.batches.upperBound) answers")
    }

    /// The positions of an answer's choices among the options.
    func positions(of choices: [String]) throws -> Set<Int> {
        let positions = Set(choices.compactMap(options.firstIndex))
        guard positions.count == choices.count, isRating ? choices.count == 1 : !choices.isEmpty
        else {
            throw NodeError(
                .unprocessable, "the answer does not fit the survey",
                hint: "choose \(isRating ? "one" : "one or more") of: "
                    + options.joined(separator: ", "))
        }
        return positions
    }
}

/// All that is public about a survey.
struct Survey: Codable, Sendable {
    /// The fingerprint of the question and the key.
    let id: String
    let question: SurveyQuestion
    /// Of the issuer's RSA key, in hexadecimal.
    let modulus: String
    /// How many answers are published.
    var answers = 0
    /// By option, how many of those chose it.
    var counts: [Int]

    init(_ question: SurveyQuestion, modulus: String) {
        let lines =
            ["cairn/v1/survey", modulus, question.title, question.medicine ?? ""]
            + ["\(question.batch)"] + question.effects
        id = "\(Digest.sha256(Array(lines.joined(separator: "\n").utf8)))"
        (self.question, self.modulus) = (question, modulus)
        counts = question.options.map { _ in 0 }
    }
}

struct SurveyList: Codable, Sendable {
    let surveys: [Survey]

    /// Whether each id is its survey's fingerprint, and each subject has one key. A key that only
    /// one patient gets would identify their answer.
    var isConsistent: Bool {
        surveys.allSatisfy { $0.id == Survey($0.question, modulus: $0.modulus).id }
            && Set(surveys.map(\.question.subject)).count == surveys.count
    }
}
