import AccessAudit
import AccessPolicy
import FeatureKit
import HTTPKit
import Identity
import LedgerCore

extension GatewayResponder {
    /// Keeps a receipt of somebody who asked for records, and whose roles reach none, or none for
    /// the purpose that they say. Those of whom the decision speaks leave theirs as they read.
    ///
    /// - Parameter address: the client's.
    func keepRefusal(
        of route: Endpoint, _ caller: Caller, _ arguments: [String], _ address: String
    ) async throws {
        guard route.traits.contains(.onRecords) else { return }
        var subject: Identifier?
        if case .rolesOrOwnRecord = route.permission, let patient = arguments.first {
            subject = try? handlers.node.subject(ofPatient: patient)
        }
        let request = AccessRequest(caller, purpose: .usual(for: caller), workstation: address)
        try await handlers.node.access.log.keep(request, [AccessNote(.refusal, of: subject, nil)])
    }
}
