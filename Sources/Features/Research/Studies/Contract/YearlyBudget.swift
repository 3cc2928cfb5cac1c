import CivilTime
package import Contracts
package import LedgerCore
import SwiftProtobuf

/// The cap on the budgets of one member's studies in any 365 days. A budget counts from the study's
/// first approval, spent or not, so that a proposal alone uses up nothing.
package enum YearlyBudget {
    /// Once this version of the contract is active, the cap holds for commands of all versions.
    static let version: UInt32 = 2
    private static let dayMs = Duration.days(1).ms
    private static let days: UInt64 = 365

    /// What more of a member's studies may be approved now, in thousandths of epsilon; `nil` in a
    /// network that has no cap yet.
    package static func remaining(of member: Identifier, atMs nowMs: UInt64, _ state: StateOverlay)
        throws -> UInt64?
    {
        guard try ContractVersions.isActive(StudyContract.name.rawValue, version, state) else {
            return nil
        }
        let today = nowMs / dayMs
        let used = try (today - min(today, days)...today).reduce(UInt64(0)) {
            try $0 + approved(of: member, day: $1, state)
        }
        let cap = try state.yearlyResearchBudget()
        return cap - min(cap, used)
    }

    /// Refuses a budget that does not fit.
    ///
    /// - Returns: whether there is a cap.
    @discardableResult
    static func require(
        _ budget: UInt64, of member: Identifier, _ nowMs: UInt64, _ state: StateOverlay
    ) throws -> Bool {
        guard let remaining = try remaining(of: member, atMs: nowMs, state) else { return false }
        guard budget <= remaining else { throw Refusal(.yearlyBudgetExceeded) }
        return true
    }

    static func charge(
        _ budget: UInt64, to member: Identifier, _ nowMs: UInt64, _ state: inout StateOverlay
    ) throws {
        guard try require(budget, of: member, nowMs, state) else { return }
        var entry = WireSpendState()
        entry.epsilon = try approved(of: member, day: nowMs / dayMs, state) + budget
        state.set(.approvedBudgets(of: member, day: nowMs / dayMs), entry)
    }

    private static func approved(of member: Identifier, day: UInt64, _ state: StateOverlay) throws
        -> UInt64
    {
        try state.value(.approvedBudgets(of: member, day: day), as: WireSpendState.self)?.epsilon
            ?? 0
    }
}
