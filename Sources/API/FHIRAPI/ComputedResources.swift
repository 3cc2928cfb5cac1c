package import HTTPKit
package import Hummingbird
import Identity
import LedgerCore
import NodeSupport

/// A service that answers insurers' officers with resources that it computes, not with records.
package protocol ComputedResourceSource: Sendable {
    /// The answer to a read; `nil` leaves it to the records.
    func read(_ context: RouteContext) async throws -> Response?
    /// The answer to a search of one type; `nil` leaves it to the records.
    func search(_ context: RouteContext, query: String) async throws -> Response?
}

extension FHIRHandler {
    /// The role is checked first, so that nobody else's read pays for the lookup.
    var computed: (any ComputedResourceSource)? {
        get throws {
            guard try caller.holds(.insurerOfficer) else { return nil }
            return services.all((any ComputedResourceSource).self).first
        }
    }
}
