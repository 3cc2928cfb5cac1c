import AccessAudit
import AccessPolicy
import FeatureKit
import HTTPKit
import Identity
import LedgerCore
import NodeSupport

extension GatewayResponder {
    /// Audits a request for records that was refused for the caller's roles or purpose. Refusals by
    /// the per-record access decision are audited by the reader instead.
    ///
    /// - Parameter address: the client's.
    func keepRefusal(
        of route: Endpoint, _ caller: Caller, _ arguments: [String], _ address: String
    ) async throws {
        guard route.traits.contains(.onRecords) else { return }
        var subject: Identifier?
        if case .rolesOrOwnRecord = route.permission, let patient = arguments.first {
            subject = try handlers.node.knownSubject(ofPatient: patient)
        }
        let request = AccessRequest(caller, purpose: .usual(for: caller), workstation: address)
        try await handlers.node.access.log.keep(request, [AccessNote(.refusal, of: subject, nil)])
    }
}

extension CairnNode {
    /// The subject of a Patient; `nil` if this node has none with that FHIR id.
    func knownSubject(ofPatient id: String) throws -> Identifier? {
        do { return try subject(ofPatient: id) } catch let error as NodeError
            where error.code == .notFound
        {
            return nil
        }
    }
}
