import ChainStore
import ChannelsContract
import Contracts
import FeatureKit
import LedgerCore
import LedgerRuntime
@testable import NodeTestSupport
import Testing

@Suite("Private channels, as main records them", .features)
struct AgreementTests {
    @Test func everyChangeNeedsEveryMember() async throws {
        try await TestNetwork.with(["Maker", "Pharmacy", "Rival"]) { network in
            try await create(network)
            try await extendAndClose(network)
            try await useTheConsole(network)
        }
    }

    private func create(_ network: TestNetwork) async throws {
        let maker = network[0].administrator
        let pharmacy = network[1].administrator
        let pair = [network[0].id, network[1].id]
        let create = ChannelCommand.create("trade", members: pair)
        let stranger = try #require(Identifier([UInt8](repeating: 7, count: 16)))
        let steps: [(TestPerson, [UInt8], RefusalReason?)] = [
            (maker, ChannelCommand.create("main", members: pair), .malformed),
            (maker, ChannelCommand.create("../x", members: pair), .malformed),
            (maker, ChannelCommand.create("x", members: pair, challengeMs: 0), .malformed),
            (maker, ChannelCommand.create("x", members: pair + [stranger]), .unknownSubject),
            (network[2].administrator, create, .policyNotMet),
            (try await network[0].enrol(.pharmacist), create, .policyNotMet),
            (pharmacy, create, nil), (maker, ChannelCommand.close("trade"), nil),
            (maker, create, nil), (maker, create, nil),
            (pharmacy, ChannelCommand.create("trade", members: [pair[1]]), .termsDiffer),
            (maker, ChannelCommand.add("trade", member: network[2].id), .unknownChannel),
            (pharmacy, create, nil), (maker, create, .alreadyExists),
            (maker, ChannelCommand.announce("trade", url: "", keyDigest: nil), .policyNotMet),
        ]
        for (step, (person, command, reason)) in steps.enumerated() {
            #expect(try await person.refusal(of: command) == reason, "step \(step)")
        }
        let channel = try #require(try network[0].mainState.channel("trade"))
        #expect(channel.isOpen && Identifier(channel.orderer) == network[0].node.engine.node)
        #expect(try await network[1].refusal(of: .announce(.init())) == .policyNotMet)
        #expect(try await network[0].refusal(of: .trust(.init())) == .wrongChannel)
        #expect(try await !network[2].administrator.page("/ledgers").contains("channel-trade"))
    }

    private func extendAndClose(_ network: TestNetwork) async throws {
        let all = network.members.map(\.administrator)
        let add = ChannelCommand.add("trade", member: network[2].id)
        let close = ChannelCommand.close("trade")
        #expect(try await all[2].refusal(of: add) == .policyNotMet)
        #expect(try await all[2].refusal(of: close) == .policyNotMet)
        for person in all {
            #expect(try network[0].mainState.channel("trade")?.members.count == 2)
            #expect(try await person.refusal(of: add) == nil)
        }
        #expect(try await all[0].refusal(of: close) == nil)
        try await network.pass(days: 32)
        for person in all.reversed() {
            #expect(try network[0].mainState.channel("trade")?.isOpen == true)
            #expect(try await person.refusal(of: close) == nil)
        }
        #expect(try await all[0].refusal(of: add) == .channelClosed)
        let again = ChannelCommand.create("trade", members: [network[0].id])
        #expect(try await all[0].refusal(of: again) == .alreadyExists)
    }

    private func useTheConsole(_ network: TestNetwork) async throws {
        let maker = network[0].administrator
        let pharmacy = network[1].administrator
        #expect(try await maker.post("/new-ledger", form: ["name": "trade"]).shows("is taken"))
        let form = ["name": "rebates", "members": "\(network[1].id)"]
        try await maker.sign(maker.post("/new-ledger", form: form))
        _ = try await pharmacy.wait("/ledgers", for: "creation awaits Pharmacy", "Agree")
        try await pharmacy.sign(pharmacy.post("/ledgers/rebates", form: ["change": "create"]))
        #expect(try await maker.get("/api/v1/ledgers").json.at("channels.status") == "open")
        #expect(try await maker.post("/ledgers/trade", form: ["change": "close"]).status == 409)
    }
}
