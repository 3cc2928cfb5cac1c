package import Contracts
import NodeSupport

extension StatedReason {
    /// Refuses a reason that is not on its list, without repeating it.
    ///
    /// - Throws: `NodeError.badRequest`.
    package func requireListed() throws {
        guard !isListed else { return }
        throw NodeError(
            .badRequest, "every member can read a reason, so it must be one of the listed codes",
            hint: "use one of: \(list.text)")
    }
}
