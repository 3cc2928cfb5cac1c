import ChannelsContract
import Contracts
import Etcd
import FHIR
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import LocalEtcd
import NodeSupport
@testable import ChannelTestSupport
@testable import NodeTestSupport
import SupplyChainContract
import SwiftProtobuf
import TestSupport
import Testing

/// A maker and a pharmacy trade on a channel, over HTTP, beside a rival who is not in it.
@Suite(.features) struct PrivateTradeTests {
    @Test func packsAreTradedPrivatelyAndSurviveAnExit() async throws {
        try await TestNetwork.$behindRouters.withValue([Self.names[2]]) {
            try await TestNetwork.with(Self.names) { net in
                let trade = try await Trade(net)
                try await trade.sellThePrivateLot()
                try await trade.hideLengthsFromTheRelay()
                try await trade.keepDuplicatesApart()
                let counter = try await trade.fillAPrescription()
                try await trade.distrustAnOldCopy()
                try await trade.finishAnInterruptedMove()
                try await trade.leave()
                try await counter.undoAfterTheExit()
                try await trade.closeAnotherChannel()
            }
        }
    }

    @Test(.enabled(if: Soak.isOn && LocalEtcd.isInstalled, "only make soak runs it, with etcd"))
    func etcdOrdersTradeMovesAndAnExit() async throws {
        let folder = try TestFolder()
        let etcd = try LocalEtcd(folder: folder.path + "/etcd", count: 1)
        defer { withExtendedLifetime(folder) { etcd.stop() } }
        try await etcd.start()
        try await TestNetwork.with(Self.names) {
            $0.founding.etcd = etcd.endpoints
            $0.etcd = EtcdSettings(
                endpoints: etcd.endpoints, authority: etcd.authority, certificate: etcd.certificate,
                key: etcd.key)
        } _: { net in
            let trade = try await Trade(net)
            try await trade.sellThePrivateLot()
            try await trade.keepDuplicatesApart()
            let counter = try await trade.fillAPrescription()
            try await trade.dispenseTheLastPack()
            try await trade.finishAnInterruptedMove()
            try await trade.leave()
            try await counter.undoAfterTheExit()
            try await trade.closeAnotherChannel()
        }
    }

    private static let names = ["Rival", "Maker", "Pharmacy"]
}

struct Trade {
    let net: TestNetwork
    let rival, maker, pharmacist: TestPerson
    /// Of a lot on main, and of one on the channel.
    var open: [String] = []
    var hidden: [String] = []

    private let box = "095212340000000013"
    let gtin = #""gtin":"\#(PackLedger.gtin)""#
    var main: StateOverlay { net[0].node.engine.state.overlay }

    init(_ net: TestNetwork) async throws {
        self.net = net
        rival = try await net[0].enrol(.pharmacist)
        maker = try await net[1].enrol(.supplyChainOfficer)
        pharmacist = try await net[2].enrol(.pharmacist)
        _ = try await net.channel("trade", [net[1], net[2]])
        try await act(
            maker, "products", [], #"\#(gtin),"name":"Amoxicillin 500 mg","maxCelsius":8"#)
        let order = #"\#(gtin),"expiry":"2099-01","count":6,"lot":"#
        open = try await act(maker, "commission", [], order + #""P""#).strings("codes")
        hidden = try await act(maker, "commission?", [], order + #""Q""#).strings("codes")
    }

    func sellThePrivateLot() async throws {
        let serial = try PackCode(hidden[0]).serial
        let again =
            #"\#(gtin),"expiry":"2099-01","lot":"R","serials":["\#(serial)"]"#
        try await act(maker, "commission", [], again, fails: "already commissioned")
        let sold = Array(hidden[..<3])
        try await act(maker, "ship", sold, #""to":"Pharmacy""#, fails: "on the channel trade")
        try await act(maker, "ship?", sold, #""to":"Rival""#, fails: "not another member")
        let id = try await act(maker, "ship?", sold, #""to":"Pharmacy""#).at("shipment") ?? ""
        try await pharmacist.wait(
            "/home", for: "3 packs from Maker", "/packs/receive?channel=trade")
        #expect(try await pharmacist.get("/api/v1/packs/shipments").shows(id))
        try await act(pharmacist, "receive", [], #""shipment":"\#(id)""#, fails: "--channel trade")
        let received = try await pharmacist.post(
            "/packs/receive?channel=trade", form: ["shipment": id])
        #expect(received.shows("Received 3 packs"), "\(received.text)")
        let sale = try await act(pharmacist, "dispense?", [hidden[0]])
        #expect(sale.at("summary")?.contains("outside trade can count") == true)
        try await act(pharmacist, "dispense?", [hidden[0]], fails: "already dispensed")
        #expect(
            try await pharmacist.get("/packs/stock?channel=trade").shows("lot Q", "Stock on main"))

        let fake = try hidden[1].replacing(PackCode(hidden[1]).serial, with: "FAKE")
        let scans = [hidden[0], hidden[1], fake]
        try await expect(pharmacist, scans, "already-dispensed", "genuine", "unknown-serial")
        try await expect(rival, scans, "in-channel", "in-channel", "in-channel")
        try await revealNoSize(real: hidden[1], fake: fake)
        #expect(try await rival.get("/api/v1/packs/stock?channel=trade").status == 404)
        #expect(try hidden.allSatisfy { try main.pack(PackCode($0).token) == nil })
        let lot = PackToken.lot(PackLedger.gtin, "Q")
        #expect(
            try net.members.allSatisfy { try main.holding(lot, of: $0.id) == nil }
        )

        try await act(pharmacist, "move?", [hidden[1]], #""to":"main""#)
        try await act(pharmacist, "ship", [hidden[1]], #""to":"Rival""#)
        try await act(rival, "receive", [hidden[1]])
        try await act(rival, "dispense", [hidden[1]])
        try await act(pharmacist, "dispense?", [hidden[1]], fails: "another channel")
        // Commissioning and the first hand-over are the channel's.
        for (person, count) in [(rival, 3), (pharmacist, 6)] {
            let journey = try await person.get("/api/v1/packs/journey?code=\(hidden[1])")
            #expect(try journey.json.items("steps").count == count, "\(journey.text)")
        }
    }

    func dispenseTheLastPack(after step: () throws -> Void = {}) async throws {
        try await act(maker, "ship?", [hidden[5]], #""to":"Pharmacy""#)
        try await act(pharmacist, "receive?", [hidden[5]])
        try step()
        try await act(pharmacist, "dispense?", [hidden[5]])
    }

    /// The pharmacy is restored to before a dispense, while the ordering node is away.
    func distrustAnOldCopy() async throws {
        let files = FileManager.default
        let folder = net[2].directory.channel("trade")
        let backup = net[2].directory.path + "-chain"
        try await dispenseTheLastPack { try files.copyItem(atPath: folder.chain, toPath: backup) }
        let order = #"\#(gtin),"expiry":"2099-01","count":1,"lot":"S""#
        let newer = try await act(maker, "commission?", [], order).strings("codes")
        for member in [net[1], net[2]] { try await net.stop(member) }
        for path in [folder.chain, folder.state, folder.peer] { try files.removeItem(atPath: path) }
        try files.moveItem(atPath: backup, toPath: folder.chain)
        try await net.start(net[2])
        try await expect(pharmacist, [hidden[5]] + newer, "in-channel", "in-channel")
        #expect(try await pharmacist.get("/packs/stock").shows("trade is out of date"))
        let exit = try await net[2].administrator.post(
            "/api/v1/packs/exit?channel=trade", json: "{}")
        #expect(exit.shows("older than its anchor"))
        try await net.start(net[1])
        try await expect(pharmacist, [hidden[5]] + newer, "already-dispensed", "genuine")
    }

    func finishAnInterruptedMove() async throws {
        try await act(maker, "aggregate", Array(open[..<2]), #""container":"\#(box)""#)
        try await act(maker, "move", [box], #""to":"trade""#)
        try await begin(on: "main") { $0.cross = try send(open[2]) }
        try await net.restart(net[1])
        try await expect(pharmacist, [open[2]], "genuine")
        try await expect(rival, [open[2]], "in-channel")
        try await act(
            pharmacist, "temperature", [open[2]], #""readings":[{"celsius":30}]"#,
            fails: "on the channel trade")
        let late = #""readings":[{"celsius":30,"time":"2020-01-01T00:00:00Z"}]"#
        try await act(maker, "temperature", [open[2]], late)
        try await act(maker, "recall", [], #"\#(gtin),"lot":"Q","reason":"Mislabelled""#)
        try await expect(pharmacist, [open[2], hidden[3]], "cold-chain-broken", "recalled")
        try await expect(rival, [hidden[3]], "recalled")
        try await pharmacist.wait("/api/v1/inbox", for: "lot-recalled")
        try await pharmacist.wait("/packs/stock", for: "Amoxicillin 500 mg, lot Q", "Mislabelled")
        #expect(try await maker.get("/api/v1/packs/stock").shows(#""blocked":2"#))
        #expect(try await maker.get("/packs/stock").shows("2 to set aside"))
        try await act(maker, "move", [open[3], open[5]], #""to":"trade""#)
    }

    func leave() async throws {
        try await act(maker, "ship?", [box], #""to":"Pharmacy""#)
        try await act(maker, "exit?", [])
        try await net.eventually("the pharmacy challenges") {
            try main.pendingExit(from: "trade") == nil && main.packLink("trade").hasExit
        }
        try await net.stop(net[2])
        try await begin(on: "trade") { $0.destroy = try PackCode(open[3]).token.bytes.field }
        try await begin(on: "trade") {
            $0.cross.channel = "trade"
            $0.cross.bind.pack = try PackCode(open[5]).token.bytes.field
            $0.cross.bind.binding = Data("never anchored".utf8)
        }
        try await begin(on: "main") { $0.cross = try send(open[4]) }
        #expect(try await act(maker, "exit?", []).at("summary")?.contains("defeated") == true)
        try await net.pass(days: 1)
        try await net.eventually("the packs are back") {
            try open.allSatisfy { try main.pack(PackCode($0).token)?.away == "" }
        }
        #expect(try main.pack(PackCode(open[0]).token)?.parent.isEmpty == false)
        try await net.start(net[2])
        try await expect(
            rival, Array(open[1...5]), "genuine", "cold-chain-broken", "destroyed", "genuine",
            "genuine")
        try await net.eventually("the channel wakes") { net[2].node.ledgers["trade"] != nil }
        try await act(pharmacist, "receive?", [box], fails: "after an exit")
        #expect(try await pharmacist.get("/packs/stock").shows("3 dispensed"))
        try await act(pharmacist, "dispense", [hidden[0]], fails: "has not left the frozen")
    }

    func closeAnotherChannel() async throws {
        let members = [net[1], net[0]]
        _ = try await net.channel("brief", members, challengeMs: 1_000)
        try await act(maker, "move", [box], #""to":"brief""#)
        for member in members {
            try await member.administrator.stamp("channels", ChannelCommand.close("brief"))
        }
        try await net.eventually("a node claims the exit") { try main.packLink("brief").hasExit }
        try await net.pass(ms: 1_000)
        try await expect(pharmacist, [open[0]], "genuine")
    }

    private func send(_ code: String) throws -> WireCrossChannel {
        var step = WireCrossChannel()
        step.channel = "trade"
        step.send = try PackCode(code).token.bytes.field
        return step
    }

    /// The first transaction of a command, which is all that a node leaves if it is killed then.
    func begin(on name: String, at member: Int = 1, _ fill: (inout WirePackStep) throws -> Void)
        async throws
    {
        var step = WirePackStep()
        var command = WirePacksCommand()
        try fill(&step)
        step.id = PackToken.hash("step", "\(UUID())").bytes.field
        command.steps = [step]
        let done = try await net[member].node.ledgers.require(name).engine
            .act(.packs, Wire.encode(command), nowMs: net.nowMs)
        try #require(done.refusal == nil)
    }

    /// Posts to a route, and again after a 503 as a client does.
    ///
    /// - Parameter action: ends in `?` for the channel.
    @discardableResult
    func act(
        _ person: TestPerson, _ action: String, _ codes: [String], _ more: String = "",
        on channel: String? = nil, fails: String? = nil
    ) async throws -> JSONView {
        try await net.agree()
        let path =
            "/api/v1/packs/" + action.replacing("?", with: "?channel=trade")
            + (channel.map { "?channel=\($0)" } ?? "")
        let fields = [codes.isEmpty ? "" : #""codes":\#(codes)"#, more].filter { !$0.isEmpty }
        let headers = ["Idempotency-Key": "\(UUID())"]
        let reply = try await net.value("an answer to \(action)") {
            let reply = try await person.post(
                path, json: "{\(fields.joined(separator: ","))}", headers: headers)
            return reply.status == 503 ? nil : reply
        }
        try #require(
            fails.map { reply.status >= 400 && reply.shows($0) } ?? (reply.status == 200),
            "\(action): \(reply.text)")
        return try reply.json
    }

    func expect(_ person: TestPerson, _ codes: [String], _ verdicts: String...) async throws {
        for (code, verdict) in zip(codes, verdicts) {
            try await net.eventually("\(code) is \(verdict)") {
                try await act(person, "verify", [], #""code":"\#(code)""#).at("result") == verdict
            }
        }
    }
}
