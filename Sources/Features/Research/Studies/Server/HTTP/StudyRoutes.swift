import CairnKit

/// The JSON API of studies.
enum StudyRoutes {
    static let list = Route<NoBody, StudyList>(.get, "/api/v1/studies")
    static let propose = Route<ProposalRequest, PreparedCommand>(.post, "/api/v1/studies")
    static let read = Route<NoBody, StudyReport>(.get, "/api/v1/studies/{id}")
    static let act = Route<ActionRequest, PreparedCommand>(.post, "/api/v1/study-actions")
    static let policy = Route<NoBody, PolicyReport>(.get, "/api/v1/research-policy")
    static let vote = Route<VoteRequest, PreparedCommand>(.post, policy.pattern)
    static let choices = Route<NoBody, ChoicesReport>(.get, "/api/v1/patients/{id}/research")
    static let choose = Route<ChoiceRequest, PreparedCommand>(.post, choices.pattern)
    static let forms = Route<FormsRequest, FormsReport>(.post, "/api/v1/research-forms")
}

struct ProposalRequest: Codable, Sendable {
    @SingleText var title: String?
    @SingleText var purpose: String?
    @SingleText var budget: String?
    @LenientList var types: [String] = []
    @LenientList var sensitive: [String] = []
    @SingleText var start: String?
    @SingleText var end: String?
    @LenientList var members: [String] = []
    @SingleText var `protocol`: String?
}

struct ActionRequest: Codable, Sendable {
    @SingleText var study: String?
    @SingleText var action: String?
}

struct VoteRequest: Codable, Sendable {
    @SingleText var policy: String?
    @SingleText var yearlyBudget: String?
}

struct ChoiceRequest: Codable, Sendable {
    @SingleText var answer: String?
    @SingleText var study: String?
}

struct FormsRequest: Codable, Sendable {
    /// Each is looked up and audited; a larger pile of forms takes several requests.
    static let patientsMax = 1_000

    @LenientList var patients: [String] = []
    @SingleText var answer: String?
    @SingleText var study: String?
}

/// A command for the caller to sign, in hexadecimal, with what it means.
struct PreparedCommand: Codable, Sendable {
    let contract, command, sentence, detail: String
}

/// A privacy budget as a JSON number.
struct Epsilon: Codable, Sendable, CustomStringConvertible {
    private let value: Double

    init(_ thousandths: UInt64) { value = Double(thousandths) / 1_000 }
    init(from decoder: any Decoder) throws { value = try Double(from: decoder) }

    var description: String { Int(exactly: value)?.description ?? "\(value)" }

    func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
}

struct StudyReport: Codable, Sendable {
    struct Member: Codable, Sendable {
        let id, name, decision: String
        let by, time: String?
    }

    let id, title, status, purpose, researcher, sponsor: String
    let types, sensitive: [String]
    let start, end: String
    let budget, spent, remaining: Epsilon
    let budgetMeaning: String
    let queries: Int
    let `protocol`: String?
    let proposed: String
    let members: [Member]
    /// What the caller can do with it now.
    let actions: [StudyAction]
}

struct StudyList: Codable, Sendable { let studies: [StudyReport] }

struct PolicyReport: Codable, Sendable {
    let policy: ResearchPolicy
    let votesToChange: [String]
    let votesNeeded: Int
    let yearlyBudget, yearlyBudgetLeft: Epsilon?
}

/// A patient's choice about all research, and about each study.
struct ChoicesReport: Codable, Sendable {
    struct Line: Codable, Sendable {
        let id, title, status, budgetMeaning, choice: String
        let takesPart: Bool
        let paper, enrolled: Bool?
        let uses: [String]
    }

    let policy: ResearchPolicy
    let objection: Bool
    let choice: String
    let paper: Bool?
    let studies: [Line]
}

struct FormsReport: Codable, Sendable {
    var recorded = 0
    /// The patients whose own signed choice stays.
    var kept: [String] = []
}
