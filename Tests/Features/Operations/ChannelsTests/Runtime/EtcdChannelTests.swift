@testable import AdminCLI
import CLIKit
import ChannelsContract
import Contracts
@testable import ChannelTestSupport
@testable import Etcd
@testable import EtcdOrdering
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import LocalEtcd
import NodeSupport
@testable import NodeTestSupport
import Replication
import Testing

@Suite(.features, .timeLimit(.minutes(5)))
struct EtcdChannelTests {
    @Test func aValueOpensOnlyWithItsKeyAndAtItsPlace() throws {
        let cipher = LogCipher(secret: Digest.zero.bytes)
        for size in [0, 2, 1_023, 1_024] {
            let value = (0..<size).map { UInt8($0 % 2 == 0 ? 0x80 : 0) }
            let entry = EtcdEntry(key: "a", value: try cipher.seal(value, as: "a"), revision: 1)
            #expect(entry.value.count == (size < 1_024 ? 1_052 : 2_076))
            #expect(cipher.open(entry).value == value)
            let moved = EtcdEntry(key: "b", value: entry.value, revision: 1)
            for other in [moved, entry.with(value), entry.with(entry.value.dropLast())] {
                #expect(cipher.open(other).value == [0])
            }
            #expect(LogCipher(secret: Digest.sha256([1]).bytes).open(entry).value == [0])
        }
    }

    @Test(
        .enabled(
            if: LocalEtcd.isInstalled || ProcessInfo.processInfo.environment["CI"] != nil,
            "etcd is not installed"))
    func etcdOrdersWhatItCannotRead() async throws {
        let folder = try TestFolder()
        let etcd = try LocalEtcd(folder: folder.path + "/etcd", count: 1)
        defer { withExtendedLifetime(folder) { etcd.stop() } }
        try await etcd.start()
        try await TestNetwork.with(["Rival", "Maker", "Pharmacy"]) {
            $0.founding.etcd = etcd.endpoints
            $0.etcd = EtcdSettings(
                endpoints: etcd.endpoints, authority: etcd.authority, certificate: etcd.certificate,
                key: etcd.key)
            // A replica shares its member's storage backends.
            let shared = $0.directory.path + "-fragments"
            let backends = (1...6).map { #"{"name":"s\#($0)","directory":"\#(shared)/\#($0)"}"# }
            let file = #"{"providers":[\#(backends.joined(separator: ","))]}"#
            if $0.founding.member == "Rival" {
                try FileSystem.writePrivate(Array(file.utf8), to: $0.directory.providersFile)
            }
        } _: { network in
            let rival = network[0]
            let maker = network[1]
            let pharmacy = network[2]
            let trade = try await network.channel("trade", [maker, pharmacy])
            let (client, prefix) = try #require(trade[0].consortium.etcd)
            // A queue that is not empty also makes nodes queue their own submissions.
            try await client.transact(then: [.put(prefix + "log/queue/x", Array("foreign".utf8))])
            async let first = maker.writeMarker(on: "trade")
            let markers = try await [pharmacy.writeMarker(on: "trade"), first]
            try await pharmacy.waitUntilFinal("trade")
            #expect(files(in: folder.path, hold: try await maker.writeMarker(on: "main")))
            for marker in markers {
                #expect(!files(in: folder.path, hold: marker))
                #expect(!files(in: rival.directory.path, hold: marker))
            }
            #expect(!files(in: maker.directory.channels, hold: "foreign"))
            try await rival.expectShutOut(of: "trade", at: maker)

            // Without the creator, a new member gets key and blocks from another one.
            let add = ChannelCommand.add("trade", member: rival.id)
            for member in [maker, pharmacy] {
                try await member.administrator.stamp("channels", add)
            }
            try await network.stop(maker)
            try await rival.administrator.stamp("channels", add)
            try await network.settle("trade", [pharmacy, rival])
            #expect(markers.allSatisfy { files(in: rival.directory.channels, hold: $0) })
            let missed = try await rival.writeMarker(on: "trade")
            try await rival.waitUntilFinal("trade")
            try await network.start(maker)
            try await network.settle("trade", network.members)
            #expect(files(in: maker.directory.channels, hold: missed))
            try await failOver(rival)
            try await network.settle("trade", network.members)
            try await rival.writeMarker(on: "trade")
        }
    }

    private func failOver(_ member: TestMember) async throws {
        var configuration = member.node.configuration
        configuration.directory = DataDirectory(member.directory.path + "-replica")
        let draft = try ReplicaDraft(of: member.directory, at: configuration.directory)
        var command = WireMembersCommand()
        command.addNode.node = draft.description
        try await member.administrator.stamp("members", Wire.encode(command), version: 3)
        try draft.finish(requiresReplica: false)
        try FileSystem.copy(
            member.directory.administratorWallet, to: configuration.directory.administratorWallet,
            mode: 0o600)
        let replica = try await TestMember(member.name, configuration, member.clock)
        try await member.administrator.wait("/readyz", for: "1 of 1 replicas in sync")
        try await member.stop(andContinueAt: replica)
        try await member.administrator.wait("/readyz", for: "role: primary")
    }
}
