import AccessPolicy
import Contracts
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Testing

@testable import NodeTestSupport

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

extension TestServer {
    /// Lets the first colleague read every chart, so that a test hides records only by its own
    /// means.
    func openAllCharts() async throws {
        let member = node.identity.member
        let entry = try node.engine.state.overlay.value(.accessPolicy(of: member))
        guard entry == nil else { return }
        let isOfficer = try node.people.person(wallet.person)?.knownRoles.contains(.privacyOfficer)
        guard isOfficer != true else {
            return try await demand(WireAccessPolicy(), by: wallet.person, wallet.defaultKey)
        }
        let caller = Caller(
            person: wallet.person, member: member, roles: [.administrator], tier: .ownKey, key: nil,
            evidence: .zero)
        try await SharingParty(node, caller).openAllCharts(nowMs: clock())
    }
}
