import AccessPolicy
import Contracts
import FeatureKit
import Identity
import LedgerCore
import RecordStore
import Testing

extension TestServer {
    /// A new person with these roles.
    func staff(_ roles: Role...) async throws -> Credential {
        let key = WalletKey.generate()
        _ = try await enrol(key, roles: roles)
        return .wallet(key)
    }

    /// A new nurse to whom a patient objects.
    func nurse(refusedBy patient: String) async throws -> Credential {
        let key = WalletKey.generate()
        let person = try await enrol(key, roles: [.nurse])
        let source = Digest.sha256(person.bytes)
        let stored = try await node.records.read(type: "Patient", id: patient, for: .rule)
        try node.access.rules.put(
            [AccessRule(.objection, source: source, .init(.people([person])))], from: source,
            about: try #require(stored.sidecar.patient))
        return .wallet(key)
    }
}
