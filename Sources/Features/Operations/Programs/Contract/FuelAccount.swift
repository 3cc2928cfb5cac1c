import Contracts
import LedgerCore

/// One person's share of a block's fuel.
///
/// Fuel counts once against everybody, again against the member that used it, and a third time
/// against the person. So a person gets a third of what the others leave, and a member half.
struct FuelAccount {
    private let keys: [[Identifier]]

    /// Refuses if the share is used up.
    init(member: Identifier, person: Identifier, _ state: StateOverlay) throws {
        keys = [[], [member], [member, person]]
        let used = keys.reduce(0) { $0 + state.blockFuel[$1, default: 0] }
        guard used < Fuel.perBlock else { throw Refusal(.blockFuel) }
    }

    func charge(_ fuel: Int, _ state: StateOverlay) {
        for key in keys { state.blockFuel[key, default: 0] += fuel }
    }
}
