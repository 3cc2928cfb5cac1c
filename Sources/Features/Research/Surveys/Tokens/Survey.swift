import CairnKit

/// What a member asks, and whom.
struct SurveyQuestion: Codable, Equatable, Sendable {
    /// A smaller batch says too much about each person who answered.
    static let batches = 5...1_000
    static let batchDefault = 10
    /// Without this option, having answered would mean having a side effect.
    static let noEffect = "None"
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
    var options: [String] { isRating ? ["1", "2", "3", "4", "5"] : effects + [Self.noEffect] }
    /// A batch is drawn from this many unpublished answers.
    var poolSize: Int { batch + batch / 2 }
    /// A member has one open survey, and so one key, for each subject.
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
            effects.count <= Self.effectsMax
                && Set(options.map { $0.lowercased() }).count == options.count,
            "list at most \(Self.effectsMax) side effects, each once, and not \"\(Self.noEffect)\"")
        try require(
            Self.batches.contains(batch),
            "a batch must have \(Self.batches.lowerBound) to \(Self.batches.upperBound) answers")
    }

    /// The positions of an answer's choices among the options.
    func positions(of choices: [String]) throws -> Set<Int> {
        let known = options.map { $0.lowercased() }
        let positions = Set(choices.compactMap { known.firstIndex(of: $0.lowercased()) })
        let isSingle = isRating || positions.contains(effects.count)
        guard positions.count == choices.count, isSingle ? choices.count == 1 : !choices.isEmpty
        else {
            throw NodeError(
                .unprocessable, "the answer does not fit the survey",
                hint: isRating
                    ? "choose one number from 1 to 5"
                    : "choose \(Self.noEffect), or any of: " + effects.joined(separator: ", "))
        }
        return positions
    }
}

/// All that is public about a survey.
struct Survey: Codable, Sendable {
    enum Status: String, Codable, CaseIterable, Sendable {
        case open, closed
        case restored = "closed-by-restore"
    }

    /// Unique in the network, from 1.
    let number: Int
    var status = Status.open
    /// The fingerprint of the question and the key.
    let id: String
    let question: SurveyQuestion
    /// Of the issuer's RSA key, in hexadecimal.
    let modulus: String
    /// How many answers are published.
    var answers = 0
    /// By option, how many of those chose it.
    var counts: [Int]

    var isOpen: Bool { status == .open }

    init(_ question: SurveyQuestion, modulus: String, number: Int) {
        let lines =
            ["cairn/v1/survey", modulus, question.title, question.medicine ?? ""]
            + ["\(question.batch)"] + question.effects
        id = "\(Digest.sha256(Array(lines.joined(separator: "\n").utf8)))"
        self.question = question
        self.modulus = modulus
        self.number = number
        counts = question.options.map { _ in 0 }
    }
}

struct SurveyList: Codable, Sendable {
    let surveys: [Survey]

    /// Whether each id is its survey's fingerprint, and no two open surveys have one subject. A key
    /// that only one patient gets would identify their answer.
    var isConsistent: Bool {
        let subjects = surveys.filter(\.isOpen).map(\.question.subject)
        return Set(subjects).count == subjects.count
            && surveys.allSatisfy {
                $0.id == Survey($0.question, modulus: $0.modulus, number: $0.number).id
            }
    }
}
