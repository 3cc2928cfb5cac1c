package import Contracts
package import LedgerCore
import SwiftProtobuf

extension Contracts.Name {
    package static let studies = Contracts.Name(rawValue: "studies")
}

extension RefusalReason {
    package static let unknownStudy = RefusalReason("unknown-study")
    package static let studyClosed = RefusalReason("study-closed")
    package static let studyNotActive = RefusalReason("study-not-active")
    package static let notParticipant = RefusalReason("not-participant")
    package static let budgetExceeded = RefusalReason("budget-exceeded")
    package static let yearlyBudgetExceeded = RefusalReason("yearly-budget-exceeded")
    package static let spendDiffers = RefusalReason("spend-differs")
    package static let noProtocol = RefusalReason("no-protocol")
    package static let notEnrolled = RefusalReason("not-enrolled")
}

extension StateKey {
    /// How the keys of studies begin.
    package static let studyPrefix = studies("s", []).bytes
    /// The network's research policy, and its count of trials.
    package static let research = studies("g", [])

    /// A study, by `StudyContract.id`.
    package static func study(_ id: Identifier) -> StateKey { studies("s", id.bytes) }

    /// What a study paid for a query.
    package static func spend(_ query: Digest, of study: Identifier) -> StateKey {
        studies("q", study.bytes + query.bytes)
    }

    /// How the keys of the choices of a member's patients begin.
    package static func choicePrefix(of member: Identifier) -> [UInt8] {
        studies("c", member.bytes).bytes
    }

    /// A patient's choice. Tokens are a member's own: no other can write under them.
    package static func choice(_ token: Identifier, of member: Identifier) -> StateKey {
        studies("c", member.bytes + token.bytes)
    }

    /// A patient's enrolment in a trial.
    package static func enrolment(_ token: Identifier, of member: Identifier) -> StateKey {
        studies("e", member.bytes + token.bytes)
    }

    /// A counter that goes up whenever choices or enrolments of a member's patients change.
    package static func choiceRevision(of member: Identifier) -> StateKey {
        studies("r", member.bytes)
    }

    /// The budgets of a member's studies that were first approved on a day since 1970.
    static func approvedBudgets(of member: Identifier, day: UInt64) -> StateKey {
        studies("y", member.bytes + withUnsafeBytes(of: day.bigEndian) { [UInt8]($0) })
    }

    private static func studies(_ kind: Unicode.Scalar, _ id: [UInt8]) -> StateKey {
        StateKey(contract: .studies, [UInt8(ascii: kind)] + id)
    }
}

/// Where a study stands at a moment.
package enum StudyStatus: String, Sendable, CaseIterable {
    /// No member has approved it, and some have yet to decide.
    case proposed
    /// Every member has declined or withdrawn.
    case declined
    /// A member has approved it, and its period has not begun.
    case scheduled
    /// It may query the members that have approved it.
    case active
    case expired, closed
}

extension WireStudyState {
    /// The participating members, sorted.
    package var members: [Identifier] { terms.members.compactMap { Identifier($0) } }

    /// Those of them whose approval stands.
    package var approvers: [Identifier] {
        zip(members, decisions).filter { $1.verdict == .approved }.map(\.0)
    }

    /// Whether any member has ever approved it.
    package var wasApproved: Bool {
        decisions.contains { $0.verdict == .approved || $0.verdict == .withdrawn }
    }

    /// The budget that is left, in thousandths of epsilon.
    package var remaining: UInt64 { terms.budget - min(terms.budget, spent) }

    /// Where it stands at a time in ms since 1970.
    package func status(atMs timeMs: UInt64) -> StudyStatus {
        if closedMs != 0 { return .closed }
        if timeMs >= terms.untilMs { return .expired }
        if decisions.contains(where: { $0.verdict == .approved }) {
            return timeMs < terms.fromMs ? .scheduled : .active
        }
        return decisions.contains { $0.verdict == .unspecified } ? .proposed : .declined
    }
}

extension WireResearchChoiceState {
    /// Whether this enrolment stands, and was signed after a study's protocol was on the ledger.
    package func enrols(in study: WireStudyState) -> Bool {
        answer == .yes && study.trial != 0 && study.trial <= trials
    }
}

extension StateOverlay {
    /// A study's entry.
    package func study(_ id: Identifier) throws -> WireStudyState? {
        try value(.study(id), as: WireStudyState.self)
    }

    /// The network's entry. Without one, patients opt in.
    package func research() throws -> WireResearchState {
        try value(.research, as: WireResearchState.self) ?? WireResearchState()
    }

    /// How often choices or enrolments of a member's patients have changed.
    package func choiceRevision(of member: Identifier) throws -> UInt64 {
        try value(.choiceRevision(of: member), as: WireResearchRevision.self)?.revision ?? 0
    }
}
