import Contracts
import Crypto
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
@testable import LedgerRuntime
import NodeSupport
import Proofs
import RecordStore
import TestSupport
import Testing
import struct LedgerCore.Digest

/// A real node in a temporary folder, with a caller who is its administrator and practitioner.
final class TestNode: Sendable {
    let directory: DataDirectory
    let node: CairnNode
    let caller: Caller
    private let running: Task<Void, any Error>

    static func clock() -> UInt64 { UInt64(Date().timeIntervalSince1970 * 1000) }

    /// Opens (and at first founds) a node.
    ///
    /// - Parameters:
    ///   - outside: how services outside of the network are reached.
    ///   - configure: changes what the node is told.
    init(
        _ path: String, clock: @escaping @Sendable () -> UInt64 = { TestNode.clock() },
        outside: OutsideTransport? = nil, configure: (inout NodeConfiguration) -> Void = { _ in }
    ) async throws {
        directory = DataDirectory(path)
        var configuration = NodeConfiguration(directory: directory)
        configuration.erasureDelayDays = 0
        configure(&configuration)
        let node = try await CairnNode.open(configuration, clock: clock)
        self.node = node
        let person = try required(
            node.people.all().first {
                // Tests enrol others, of whom none is both.
                $0.member == node.identity.member
                    && Set([Role.administrator, .practitioner].map(\.rawValue))
                        .isSubset(of: $0.roles)
            })
        caller = Caller(
            person: person.id, member: person.member,
            roles: Set(person.roles.compactMap(Role.init(rawValue:))), tier: .ownKey, key: nil,
            evidence: .zero)
        running = Task { try await node.run(outside: outside) }
    }

    /// Stops as a server does: finishes what was accepted, closes the stores.
    func stop() async throws {
        node.stop()
        try await running.value
        try node.close()
    }

    /// A request by the administrator.
    ///
    /// - Parameter evidence: of the token with which it comes.
    func request(
        key: String? = nil, stamp: StampedRequest? = nil, evidence: Digest = .zero
    ) -> WriteRequest {
        let holder = Caller(
            person: caller.person, member: caller.member, roles: Set(caller.roles),
            tier: caller.tier, key: caller.key, evidence: evidence)
        return WriteRequest(caller: holder, stamp: stamp, idempotencyKey: key, reader: nil)
    }

    /// The administrator's wallet.
    func wallet() throws -> Wallet {
        try WalletFile.read(directory.administratorWallet)
            .unlock(passphrase: nil, node: node.identity.keys)
    }
}

extension CairnNode {
    /// Other members that have something of a patient's records.
    func holders(ofPatient id: String) async throws -> [RecordPlaces.Holder] {
        try await places(of: try await records.erasure.scope(.subject(id))).holders
    }
}

/// `#require` outside of a test function.
func required<T>(_ value: T?) throws -> T {
    guard let value else { throw CocoaError(.fileNoSuchFile) }
    return value
}

/// A folder that goes with the test.
final class TestFolder: Sendable {
    let path: String

    init() throws {
        path = NSTemporaryDirectory() + "/cairn-node-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }

    deinit { try? FileManager.default.removeItem(atPath: path) }
}

extension TestNode {
    static func patient(_ name: String) -> [UInt8] {
        Array(
            #"{"resourceType":"Patient","name":[{"family":"\#(name)"}],"birthDate":"1980-02-03"}"#
                .utf8)
    }
}
