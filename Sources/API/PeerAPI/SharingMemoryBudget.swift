package import HTTPKit
package import LedgerCore
import Synchronization

/// A separate memory budget for each member, so that a slow or malicious member delays only itself.
package final class SharingMemoryBudget: Sendable {
    private let capacity: Int
    private let budgets = Mutex<[Identifier: ByteBudget]>([:])

    /// - Parameter capacity: bytes per member.
    init(capacity: Int = GatewayLimits.sharingBudgetBytes) { self.capacity = capacity }

    /// The budget of a member, who must be on the ledger.
    package func budget(of member: Identifier) -> ByteBudget {
        budgets.withLock { budgets in
            let budget = budgets[member] ?? ByteBudget(capacity: capacity)
            budgets[member] = budget
            return budget
        }
    }
}
