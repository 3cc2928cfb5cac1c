import CairnKit

extension CairnNode {
    /// The records as a peer's user sees them, with the roles that the user has now.
    ///
    /// - Parameter fingerprint: of the certificate with which the peer has called.
    func reader(for peer: DICOMSettings.Peer, _ fingerprint: Digest? = nil, at workstation: String)
        throws -> RecordReader
    {
        if let sealed = sealedRecords { throw sealed }
        guard role?.isPrimary ?? true else {
            throw NodeError(.unavailable, "this node is a replica; call the primary")
        }
        guard let user = peer.user, let known = try people.person(user) else {
            throw Refusal(.notAuthorized, "The user of this AE title is not enrolled")
        }
        let caller = Caller(
            person: user, member: known.member, roles: known.knownRoles,
            tier: fingerprint == nil ? .bearer : .bound, key: nil, evidence: fingerprint ?? .zero)
        return try services[IntakeService.self].reader(for: caller, workstation: workstation)
    }
}

extension RecordReader {
    /// Returns or throws once the audit events of `body` are durable.
    func settling<Value>(_ body: (RecordReader) async throws -> Value) async throws -> Value {
        let result: Result<Value, any Error>
        do { result = .success(try await body(self)) } catch { result = .failure(error) }
        try await trail.settle(request)
        return try result.get()
    }
}
