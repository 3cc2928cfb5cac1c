package import HTTPKit
package import LedgerCore
import Synchronization

/// Room in memory for what members send and get, for each its own: a member whose node is slow, or
/// means harm, waits for itself alone.
package final class SharingMemoryBudget: Sendable {
    private let capacity: Int
    private let budgets = Mutex<[Identifier: ByteBudget]>([:])

    /// - Parameter capacity: of each member's, in bytes.
    init(capacity: Int = GatewayLimits.sharingBudgetBytes) { self.capacity = capacity }

    /// Of a member on the ledger.
    package func budget(of member: Identifier) -> ByteBudget {
        budgets.withLock { budgets in
            let budget = budgets[member] ?? ByteBudget(capacity: capacity)
            budgets[member] = budget
            return budget
        }
    }
}
