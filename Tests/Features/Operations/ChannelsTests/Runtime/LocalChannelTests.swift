import AsyncHTTPClient
import ChannelsContract
import Contracts
import FeatureKit
import Foundation
import HTTPKit
import HTTPTypes
import Identity
import LedgerAPI
import LedgerCore
import LedgerRuntime
import NIOCore
import NIOHTTP1
import NodeSupport
@testable import ChannelTestSupport
@testable import NodeTestSupport
import Replication
import Testing

/// A channel that a follower of `main` orders, and that the network's founder is not in at first.
@Suite(.features, .timeLimit(.minutes(5)))
struct LocalChannelTests {
    @Test func onlyMembersStoreAndReachAChannel() async throws {
        try await TestNetwork.with(["Rival", "Maker", "Pharmacy"]) { network in
            let rival = network[0]
            let maker = network[1]
            let pharmacy = network[2]
            let trade = try await network.channel("trade", [maker, pharmacy])
            #expect(trade.map(\.isLeader) == [true, false])
            let marker = try await pharmacy.writeMarker(on: "trade")
            try await pharmacy.waitUntilFinal("trade")
            try await expectRoutes(at: maker, closedTo: rival)
            try await expectOnlyItsContracts(at: maker)
            try await rival.expectShutOut(of: "trade", at: maker)
            try await network.agree()
            #expect(
                network.members.map { files(in: $0.directory.path, hold: marker) }
                    == [false, true, true])

            let add = ChannelCommand.add("trade", member: rival.id)
            for member in [maker, pharmacy, rival] {
                try await member.administrator.stamp("channels", add)
            }
            try await network.settle("trade", network.members)
            #expect(files(in: rival.directory.channels, hold: marker))
            try await rival.writeMarker(on: "trade")
            try await rival.waitUntilFinal("trade")

            var strike = WireMembersCommand()
            strike.strike.member = maker.id.bytes.field
            try await rival.administrator.stamp(
                "members", Wire.encode(strike), version: 3, approvedBy: [pharmacy.administrator])
            try await network.eventually("the removed member neither runs nor orders it") {
                maker.node.ledgers["trade"] == nil
                    && trade[1].problem?.contains("its member removed") == true
            }
            #expect(!pharmacy.node.ledgers.healthWarnings.isEmpty)
            for member in [rival, pharmacy] {
                try await member.administrator.stamp("channels", ChannelCommand.close("trade"))
            }
            #expect(pharmacy.node.ledgers.healthWarnings.isEmpty)
            _ = try await pharmacy.administrator.page("/api/v1/ledger/trade/blocks")
        }
    }

    private func expectRoutes(
        at member: TestMember, closedTo outside: TestMember
    ) async throws {
        let patient = try await member.enrol(.patient)
        let visitor = TestPerson(member: member, wallet: outside.administrator.wallet).byOwnKey
        #expect(try await visitor.get("/api/v1/ledger/main/head").status == 200)
        for endpoint in LedgerEndpoints.endpoints where endpoint.pattern.contains("{channel}") {
            let paths = ["trade", "absent"].map {
                endpoint.pattern.replacing("{channel}", with: $0)
                    .replacing(/\{[a-z.]+\}/, with: "0")
            }
            for person in [patient, visitor, outside.administrator] {
                let real = try await person.send(endpoint.method.rawValue, paths[0])
                let absent = try await person.send(endpoint.method.rawValue, paths[1])
                #expect([403, 404].contains(real.status) && real.text == absent.text, "\(paths)")
            }
            guard endpoint.permission == .open else { continue }
            var request = HTTPClientRequest(url: member.url + paths[0])
            request.headers.add(name: "connection", value: "close")
            let anonymous = try await HTTPClient.shared.execute(request, timeout: .seconds(60))
            let text = String(buffer: try await anonymous.body.collect(upTo: 1 << 16))
            #expect(text.contains("channel not found"), "\(paths)")
        }
        let admin = member.administrator
        let base = "/api/v1/ledger/trade/"
        let first = try #require(try member.node.ledgers["trade"]?.reader.headerBytes(0))
        let shown = [
            "head": "/trade", "log/checkpoint": "/trade\n", "ordering": #""members":2"#,
            "contracts": #""members":2"#, "blocks/0": "\(BlockHash.of(header: first))",
            "blocks/1/transactions": "channels", "events?blocks=1&missed=99": "id: 0",
        ]
        for (path, text) in shown {
            #expect(try await admin.page(base + path).contains(text), "\(path)")
        }
        let tile = try await admin.get(base + "log/tile/0/000.p/1")
        #expect(tile.header("cache-control")?.hasPrefix("private") == true)
        for path in ["snapshot", "audit?from=0", "log/timestamps"] {
            #expect(try await admin.get(base + path).shows("a private channel has no"), "\(path)")
        }
    }

    private func expectOnlyItsContracts(at member: TestMember) async throws {
        let admin = member.administrator
        let marker = UUID().uuidString
        let all = try member.node.engine.state.contracts().contracts.map(\.name)
        for contract in all where !Contracts.Name(rawValue: contract).runsOnChannels {
            let refused = await #expect(throws: SharingParty.Refused.self) {
                try await admin.stamp(contract, Array(marker.utf8), on: "trade")
            }
            #expect(refused?.reason.contains("takes no records") == true, "\(contract)")
        }
        for (named, path) in [("trade", "main"), ("main", "trade")] {
            let intent = Intent(
                network: admin.wallet.network, channel: named, author: admin.id, notBeforeMs: 1,
                notAfterMs: 2, nonce: admin.id, contract: "channels", contractVersion: 1,
                command: Array(marker.utf8)
            ).bytes
            let key = admin.wallet.defaultKey.signingKey
            let stamp = try EStamp(
                intent: Intent.id(of: intent), purpose: .author, signingWith: key)
            var request = WireSubmitRequest()
            var item = WireSubmitItem()
            item.intent = intent.field
            item.stamps = [stamp.wire]
            request.items = [item]
            let reply = try await admin.send(
                "POST", "/api/v1/ledger/\(path)/transactions?wait=final",
                body: Wire.encode(request), type: "application/x-protobuf")
            #expect(reply.text.contains("wrong-channel: the intent names another channel"))
        }
        #expect(!files(in: member.directory.path, hold: marker))
    }

    @Test func aChannelOutlivesRestartsLostFoldersAndNewKeys() async throws {
        try await TestNetwork.with(["Pharmacy", "Maker"]) { network in
            let pharmacy = network[0]
            let maker = network[1]
            try await network.channel("trade", [maker, pharmacy])
            let marker = try await pharmacy.writeMarker(on: "trade")
            try await pharmacy.administrator.wait("/metrics", for: "cairn_channels_stuck 0")
            try await network.stop(maker)
            try await pharmacy.administrator.wait("/metrics", for: "cairn_channels_stuck 1")
            let ready = try await pharmacy.administrator.page("/readyz")
            #expect(ready.contains("stuck: 1") && !ready.contains("trade"))
            #expect(try await pharmacy.administrator.page("/ledgers").contains("Stuck: "))
            try await loseTheOrderersFolder(network)
            let copy = pharmacy.directory.channel("trade")

            // A follower runs without a channel that it cannot open, and fetches it once it can.
            try await network.stop(pharmacy)
            FileSystem.removeTree(copy.path)
            try FileSystem.writePrivate([], to: copy.path)
            try await network.start(pharmacy)
            #expect(try await pharmacy.administrator.get("/api/v1/ledger/trade/head").status == 503)
            try FileSystem.remove(copy.path)
            try await network.settle("trade", network.members)
            #expect(files(in: copy.chain, hold: marker))

            for member in network.members { try await replaceSigningKey(member, network) }
            for member in network.members { try await member.writeMarker(on: "trade") }
            try await maker.waitUntilFinal("trade")
        }
    }

    /// It must not begin a second history, and takes back only blocks that it signed.
    private func loseTheOrderersFolder(_ network: TestNetwork) async throws {
        let pharmacy = network[0]
        let maker = network[1]
        let path = pharmacy.directory.channel("trade").peer + "/signatures"
        let file = try #require(FileHandle(forUpdatingAtPath: path))
        let signatures = try #require(try file.readToEnd())
        func write(_ bytes: Data) throws {
            try file.seek(toOffset: 0)
            try file.write(contentsOf: bytes)
        }
        var damaged = signatures
        // The last byte of block 2's signature.
        damaged[3 * 80 - 1] ^= 1
        try write(damaged)
        FileSystem.removeTree(maker.directory.channel("trade").path)
        try await network.start(maker)
        try await network.eventually("it stops before the damaged signature") {
            pharmacy.node.ledgers["trade"]?.problem?.contains("at height 1 and has lost") == true
        }
        #expect(maker.node.ledgers["trade"]?.engine.held != nil)
        try await maker.put("Patient", "main-goes-on")
        try write(signatures)
        try await network.settle("trade", network.members)
    }

    private func replaceSigningKey(_ member: TestMember, _ network: TestNetwork) async throws {
        let engines = [member.node.engine, try member.node.ledgers.require("trade").engine]
        let old = try engines[0].stampKey.publicKey()
        let renewal = KeyRenewal(.stamp, in: member.directory)
        try renewal.ask()
        let need = try await network.value("it has drawn a key") { renewal.need }
        try await member.administrator.stamp(
            "members", need.command, version: KeyRenewal.Need.version)
        try await network.eventually("both ledgers use the new key") {
            try engines.allSatisfy { try $0.stampKey.publicKey() != old }
        }
    }
}
