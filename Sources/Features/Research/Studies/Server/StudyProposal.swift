import CairnKit
package import StudiesContract

/// A study as a researcher types it.
package struct StudyProposal: Sendable {
    package var title: String
    package var purpose: String
    /// Epsilon, such as "10" or "2.5".
    package var budget: String
    /// Resource types; none for all.
    package var types: [String] = []
    /// Sensitivity classes, or `all`.
    package var sensitive: [String] = []
    /// The first and the last day; by default from today, for a year.
    package var start, end: String?
    /// Names or ids; none for all members.
    package var members: [String] = []
    /// The SHA-256 digest of a trial's protocol, in hexadecimal.
    package var protocolDigest: String?

    package init(title: String, purpose: String, budget: String) {
        self.title = title
        self.purpose = purpose
        self.budget = budget
    }

    /// What is wrong with one of its fields.
    struct Problem: Error {
        let field: String
        let message: String

        init(_ field: String, _ message: String) {
            self.field = field
            self.message = message
        }
    }

    /// The classes that a study can name.
    static let classes = Sensitivity.allCases.filter { $0 != .restricted }

    fileprivate func terms(_ roll: [(id: Identifier, name: String)], nowMs: UInt64) throws(Problem)
        -> WireStudyTerms
    {
        var terms = WireStudyTerms()
        terms.title = try Self.line(title, "title", StudyContract.titleBytesMax)
        terms.purpose = try Self.line(purpose, "purpose", StudyContract.purposeBytesMax)
        guard let budget = PrivacyBudget.thousandths(budget),
            (1...StudyContract.budgetMax).contains(budget)
        else {
            let most = PrivacyBudget.text(StudyContract.budgetMax)
            throw Problem(
                "budget", "the budget must be an epsilon from 0.001 to \(most), such as 1 or 0.5")
        }
        terms.budget = budget
        terms.types = Set(Self.words(types)).sorted()
        if let unknown = terms.types.first(where: { !FHIRDefinitions.shared.isResourceType($0) }) {
            throw Problem("types", FHIRDefinitions.shared.unknownTypeMessage(unknown))
        }
        terms.classes = try codes()
        terms.fromMs =
            try Self.range(start, "start")?.lowerBound ?? nowMs - nowMs % Duration.days(1).ms
        terms.untilMs =
            try Self.range(end, "end")?.upperBound ?? max(terms.fromMs, nowMs)
            + Duration.days(365).ms
        guard terms.untilMs > max(terms.fromMs, nowMs), terms.untilMs <= StudyContract.timeMsMax
        else { throw Problem("end", "the period ends in the past or before it starts") }
        terms.members = try ids(roll).map { $0.bytes.field }
        if let protocolDigest {
            guard let digest = Hex.decode(protocolDigest.lowercased()).flatMap({ Digest($0) })
            else { throw Problem("protocol", "the protocol must be 64 hexadecimal digits") }
            terms.protocolDigest = digest.bytes.field
        }
        return terms
    }

    private func codes() throws(Problem) -> [String] {
        let named = Set(Self.words(sensitive))
        let all = Self.classes.map(\.rawValue)
        guard named.isSubset(of: all + ["all", "none"]) else {
            throw Problem(
                "sensitive", "sensitive data must be all, or some of " + all.joined(separator: ", ")
            )
        }
        return all.filter { named.contains($0) || named.contains("all") }.sorted()
    }

    private func ids(_ roll: [(id: Identifier, name: String)]) throws(Problem) -> [Identifier] {
        func find(_ text: some StringProtocol) -> Identifier? {
            let name = text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
                .lowercased()
            let found = roll.filter { "\($0.id)" == name || $0.name.lowercased() == name }
            return found.count == 1 ? found[0].id : nil
        }
        let found = members.flatMap { text in
            find(text).map { [$0] } ?? text.split(separator: ",").map(find)
        }
        guard !found.contains(nil), members.isEmpty == found.isEmpty else {
            throw Problem(
                "members",
                "a member's name is unknown or not unique; members are "
                    + roll.map { "\($0.name) (\($0.id))" }.joined(separator: ", "))
        }
        return Set(members.isEmpty ? roll.map(\.id) : found.compactMap { $0 }).sorted()
    }

    private static func words(_ lists: [String]) -> [String] {
        lists.flatMap { $0.split { $0 == "," || $0.isWhitespace } }.map(String.init)
    }

    private static func line(_ text: String, _ field: String, _ bytesMax: Int) throws(Problem)
        -> String
    {
        let line = text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        guard StudyContract.isPlain(line, bytesMax: bytesMax) else {
            throw Problem(
                field, "the \(field) must have 1 to \(bytesMax) bytes and no control characters")
        }
        return line
    }

    private static func range(_ text: String?, _ field: String) throws(Problem) -> Range<UInt64>? {
        guard let text else { return nil }
        guard let (lowMs, highMs) = FHIRTime.range(text), lowMs >= 0 else {
            throw Problem(field, "the \(field) must be a date from 1970 on, such as 2027-05-17")
        }
        return UInt64(lowMs)..<UInt64(highMs) + 1
    }
}

extension StudyService {
    /// The terms that a researcher signs with `StudyContractCommand.propose`.
    package func terms(of proposal: StudyProposal) throws -> WireStudyTerms {
        do { return try terms(ofForm: proposal) } catch let problem as StudyProposal.Problem {
            throw NodeError(.unprocessable, problem.message)
        }
    }

    /// The same for a form, which shows a problem at its field.
    func terms(ofForm proposal: StudyProposal) throws -> WireStudyTerms {
        let terms = try proposal.terms(try roll(), nowMs: nowMs)
        if let problem = try yearlyBudgetProblem(terms.budget, of: member) {
            throw StudyProposal.Problem("budget", problem)
        }
        return terms
    }

    /// The network's members, by name.
    func roll() throws -> [(id: Identifier, name: String)] {
        try requireActive()
        return try state.members().filter(state.overlay.takesPart).map { ($0, try name(of: $0)) }
            .sorted { ($0.1, $0.0) < ($1.1, $1.0) }
    }
}
