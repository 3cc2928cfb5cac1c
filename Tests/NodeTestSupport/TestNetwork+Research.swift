import Contracts

extension TestNetwork {
    /// Has a majority vote for a cap on a member's study budgets, in thousandths of epsilon.
    func setYearlyResearchBudget(_ budget: UInt64 = LedgerSetting.yearlyResearchBudgetMax)
        async throws
    {
        for member in members.prefix(members.count / 2 + 1) {
            try await member.administrator.stamp(
                "settings", LedgerSetting.yearlyResearchBudget(budget).bytes)
        }
        try await agree()
    }
}
