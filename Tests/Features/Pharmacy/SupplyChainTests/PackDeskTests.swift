import FHIR
import FeatureKit
import Foundation
import LedgerCore
@testable import NodeTestSupport
import Testing

/// Holds, corrections and late entries, through the commands' routes and the console.
@Suite(.features) struct PackDeskTests {
    @Test func peopleHoldCorrectAndDatePacks() async throws {
        try await TestNetwork.with(["Maker", "Pharmacy"]) { network in
            let desks = Desks(
                network: network, maker: try await network[0].enrol(.supplyChainOfficer),
                pharmacist: try await network[1].enrol(.pharmacist))
            try await desks.act(
                desks.maker, "products",
                #"{"gtin":"\#(PackLedger.gtin)","name":"Insulin","minCelsius":2,"maxCelsius":8}"#)
            try await desks.holdPacks()
            try await desks.correctReceipt()
            try await desks.readLoggerLate()
        }
    }
}

private struct Desks {
    let network: TestNetwork
    let maker, pharmacist: TestPerson

    func holdPacks() async throws {
        let codes = try await commission("H1", count: 3)
        for (code, condition) in zip(codes, ["stolen", "damaged", "quarantined"]) {
            _ = try await maker.post("/packs/hold", form: ["codes": code, "condition": condition])
            #expect(try await verdict(code) == condition)
        }
        let all = #""codes":\#(codes)"#
        try await act(maker, "hold", #"{\#(all),"condition":"lost"}"#, fails: "condition must")
        #expect(try await maker.get("/api/v1/packs/stock").shows(#""held":3"#, #""available":0"#))
        #expect(try await maker.get("/packs/stock").shows("On hold"))

        try await act(maker, "ship", #"{\#(all),"to":"Pharmacy"}"#, fails: "--confirm")
        let question = try await maker.post(
            "/packs/ship", form: ["codes": codes[1], "to": "\(network[1].id)"])
        #expect(question.status == 422 && question.shows("confirmed"), "\(question.text)")
        try await act(maker, "ship", #"{\#(all),"to":"Pharmacy","confirm":true}"#)
        let again = try await act(maker, "ship", #"{\#(all),"to":"Pharmacy","confirm":true}"#)
        #expect(try again.json.at("summary")?.hasPrefix("no effect") == true)
        try await pharmacist.wait("/home", for: "Reported stolen: 1 pack", "In quarantine: 1 pack")
        try await act(pharmacist, "receive", "{\(all)}", fails: "reported damaged: 1 of 3 packs")
        try await act(pharmacist, "receive", #"{\#(all),"confirm":true}"#)

        for (code, words) in zip(codes, ["stolen", "damaged", "quarantine"]) {
            try await act(pharmacist, "dispense", #"{"code":"\#(code)"}"#, fails: words)
        }
        #expect(try await pharmacist.get("/packs?code=\(codes[2])").shows("/packs/release"))
        try await act(pharmacist, "release", #"{"code":"\#(codes[2])"}"#)
        try await act(pharmacist, "dispense", #"{"code":"\#(codes[2])"}"#)
    }

    func correctReceipt() async throws {
        let code = try await commission("C1", count: 1)[0]
        let shipped = try await act(maker, "ship", #"{"code":"\#(code)","to":"Pharmacy"}"#)
        let shipment = try #require(try shipped.json.at("shipment"))
        let receipt = #"{"shipment":"\#(shipment)"}"#
        try await act(pharmacist, "receive", receipt)
        let listed = try await pharmacist.get("/api/v1/packs/events?code=\(code)")
        let key = try #require(try listed.json.items("events").first?.at("key"))
        let page = "/packs/events?code=\(code)"
        #expect(try await pharmacist.get(page).shows("Receiving", "Applied", "/packs/correct"))

        let done = try await pharmacist.post(
            "/packs/correct", form: ["event": key, "reason": "Another case"])
        #expect(done.shows("Declared the event an error"), "\(done.text)")
        #expect(try await pharmacist.get(page).shows("Corrected"))
        try await act(pharmacist, "dispense", #"{"code":"\#(code)"}"#, fails: "received")

        try await act(pharmacist, "receive", receipt)
        try await act(pharmacist, "dispense", #"{"code":"\#(code)"}"#)
        let steps = try await journey(code, pharmacist).items("steps").map { $0.at("step") }
        #expect(steps == ["commissioning", "shipping", "receiving", "dispensing"])
    }

    func readLoggerLate() async throws {
        let code = try await commission("W1", count: 1)[0]
        let box = "095212340000000013"
        func packing(hours: Int64) -> String {
            #"{"container":"\#(box)","code":"\#(code)","time":"\#(time(hours: hours))"}"#
        }
        try await act(maker, "aggregate", packing(hours: 1), fails: "in the past")
        try await act(maker, "aggregate", packing(hours: -3))
        try await act(maker, "unpack", packing(hours: -1))
        let inside = #"{"time":"\#(time(hours: -2))","celsius":12}"#
        let readings = #""readings":[\#(inside),{"celsius":14}]"#
        try await act(maker, "temperature", #"{"code":"\#(box)",\#(readings)}"#)
        #expect(try await verdict(code) == "cold-chain-broken")
        let plotted = try await journey(code, maker).items("temperatures")
        #expect(plotted.map { $0["celsius"]?.numberText } == ["12"])
    }

    private func time(hours: Int64) -> String {
        Instant.format(Int64(network.nowMs) + hours * 3_600_000)
    }

    private func commission(_ lot: String, count: Int) async throws -> [String] {
        let order = #""gtin":"\#(PackLedger.gtin)","lot":"\#(lot)","expiry":"2099-01""#
        let made = try await act(maker, "commission", #"{\#(order),"count":\#(count)}"#)
        return try made.json.items("codes").compactMap(\.string)
    }

    private func verdict(_ code: String) async throws -> String? {
        try await act(pharmacist, "verify", #"{"code":"\#(code)"}"#).json.at("result")
    }

    private func journey(_ code: String, _ person: TestPerson) async throws -> JSONView {
        try await person.get("/api/v1/packs/journey?code=\(code)").json
    }

    /// Posts to a route under /api/v1/packs once both members have the same blocks.
    @discardableResult
    func act(_ person: TestPerson, _ action: String, _ json: String, fails: String? = nil)
        async throws -> TestReply
    {
        try await network.agree()
        let reply = try await person.post("/api/v1/packs/\(action)", json: json)
        try #require(
            fails.map { reply.status >= 400 && reply.shows($0) } ?? (reply.status == 200),
            "\(action): \(reply.text)")
        return reply
    }
}
