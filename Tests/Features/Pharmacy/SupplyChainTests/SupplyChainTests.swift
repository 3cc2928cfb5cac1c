import CivilTime
import Contracts
import EPCIS
import FHIR
import FHIRAPI
import FeatureKit
import Foundation
import Identity
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import SupplyChainContract
import SwiftProtobuf
import Testing

/// Packs on their way through three members, over HTTP.
@Suite(.features) struct SupplyChainTests {
    private static let gtin = PackLedger.gtin
    private static let box = "095212340000000013"
    private static let pallet = "095212340000000020"
    private static let product =
        #"{"gtin":"\#(gtin)","name":"Insulin \#(TestPerson.markup)","minCelsius":2,"maxCelsius":8}"#

    @Test func packsGoFromTheirManufacturerToTheCounterAndAreRecalled() async throws {
        try await with(["Pharmacy", "Maker", "Whole Sale"]) { network in
            let pharmacist = try await network[0].enrol(.pharmacist)
            let maker = try await network[1].enrol(.supplyChainOfficer)
            let dealer = try await network[2].enrol(.supplyChainOfficer)
            try await maker.act("products", Self.product)
            try await dealer.act("products", Self.product, fails: "another member")
            let expiry = FHIRTime.date(Int64(network.nowMs + Duration.days(30).ms))
            let lot = #""gtin":"\#(Self.gtin)","lot":"L7""#
            let order = #"{\#(lot),"expiry":"\#(expiry)","count":5}"#
            try await dealer.act("commission", order, fails: "belongs to Maker")
            let made = try await maker.act("commission", order, key: "once")
            #expect(try await maker.act("commission", order, key: "once").text == made.text)
            let codes = try made.json.items("codes").compactMap(\.string)
            try await maker.act("aggregate", list(codes, #""container":"\#(Self.box)""#))
            try await maker.act("aggregate", list([Self.box], #""container":"\#(Self.pallet)""#))
            let shipped = try await maker.act("ship", list([Self.pallet], #""to":"whole-sale""#))
            let shipment = try #require(try shipped.json.at("shipment"))

            try await pharmacist.act("receive", list([Self.pallet]), fails: "not shipped it to you")
            try await maker.act(
                "receive", #"{"shipment":"\#(shipment)"}"#, fails: "only Whole Sale")
            try await dealer.wait(
                "/home", for: "5 packs from Maker", shipment, "5 × Insulin", "lot L7")
            for _ in 0..<2 {
                let reply = try await dealer.post("/packs/receive", form: ["shipment": shipment])
                #expect(reply.shows("Received 1 container."), "\(reply.text)")
            }
            try await dealer.act("temperature", list([Self.pallet], #""readings":[{"celsius":8}]"#))
            try await dealer.act("ship", list(Array(codes[..<4]), #""to":"Pharmacy""#))
            // The four have left the pallet by now.
            try await dealer.act(
                "temperature", list([Self.pallet], #""readings":[{"celsius":31}]"#))
            try await pharmacist.act("dispense", list([codes[0]]), fails: "another member holds it")
            try await pharmacist.act("receive", list(Array(codes[..<4])))
            // What a former holder measures later says nothing about the pack.
            try await dealer.act("temperature", list([codes[3]], #""readings":[{"celsius":31}]"#))
            try await dispense(codes, by: pharmacist)

            let journey = try await pharmacist.get("/api/v1/packs/journey?code=\(codes[1])").json
            #expect(
                journey.items("steps").compactMap { $0.at("step") } == [
                    "commissioning", "packing", "packing", "shipping", "receiving",
                    "sensor_reporting",
                    "shipping", "receiving", "sensor_reporting",
                ])
            #expect(
                journey.items("temperatures").map { $0["celsius"]?.numberText } == ["8", "-0.5"])
            let plot = try await pharmacist.get("/packs/journey?code=\(codes[1])")
            #expect(
                plot.shows("Maker → Whole Sale → Pharmacy", "1 outside", #"<circle class="alarm""#))
            #expect(try await pharmacist.get("/packs/journey?code=\(codes[4])").status == 403)

            try await dealer.act("recall", "{\(lot)}", fails: "belongs to Maker")
            #expect(try await pharmacist.get("/packs/recall").status == 403)
            let recall = ["gtin": Self.gtin, "lot": "L7", "reason": "Glass \(TestPerson.markup)"]
            #expect(try await maker.post("/packs/recall", form: recall).shows("Recalled lot L7"))
            for holder in [pharmacist, dealer] {
                try await holder.wait("/api/v1/inbox", for: "lot-recalled")
                try await holder.wait("/home", for: "Glass", "to set aside")
            }
            try await pharmacist.act("dispense", list([codes[3]]), fails: "recalled")

            try await network.stop(network[1])
            try await network.restart(network[0])
            try await checkStock(of: pharmacist)
        }
    }

    private func checkStock(of pharmacist: TestPerson) async throws {
        let stock = try #require(
            try await pharmacist.get("/api/v1/packs/stock").json.items("lots").first)
        let counts = ["available", "blocked", "dispensed", "destroyed"]
        #expect(counts.map { stock[$0]?.numberText } == ["0", "2", "1", "1"])
        #expect(try await pharmacist.get("/packs/stock").shows("Insulin", "lot L7", "Glass"))
    }

    private func dispense(_ codes: [String], by pharmacist: TestPerson) async throws {
        #expect(
            try await pharmacist.get("/packs?code=\(codes[0])").shows("Genuine", "/packs/dispense"))
        #expect(
            try await pharmacist.page("/packs/stock").contains("Nothing in stock expires") == false)
        try await pharmacist.act("dispense", list([codes[0]]))
        try await pharmacist.act("undo", list([codes[0]]))
        for _ in 0..<2 { try await pharmacist.act("dispense", list([codes[0]]), key: "sale") }
        try await pharmacist.act("dispense", list([codes[0]]), fails: "already dispensed")
        try await pharmacist.act("temperature", list([codes[1]], #""readings":[{"celsius":-0.5}]"#))
        try await pharmacist.act(
            "dispense", list([codes[3], codes[1]]), fails: "set the pack aside")
        try await pharmacist.act("destroy", list([codes[2]]))
        let broken = "cold-chain-broken"
        #expect(
            try await pharmacist.verdicts(codes)
                == ["already-dispensed", broken, "destroyed", "genuine", broken])
    }

    @Test func capturedEventsBecomeLedgerSteps() async throws {
        try await with(["Maker", "Pharmacy"]) { network in
            let maker = try await network[0].enrol(.supplyChainOfficer)
            let pharmacist = try await network[1].enrol(.pharmacist)
            try await maker.act("products", Self.product)
            try await network[1].administrator.act("locations", #"{"gln":"9521234000013"}"#)
            let epcs = (1...3).map { "urn:epc:id:sgtin:9521234.054321.S\($0)" }
            let sscc = "urn:epc:id:sscc:9521234.0000000001"
            let ilmd = #""ilmd":{"cbvmda:lotNumber":"L1","cbvmda:itemExpirationDate":"2099-01-31"}"#
            let to = #""destinationList":[{"type":"owning_party","destination":"#
            let made = [
                event("commissioning", "ADD", #""epcList":\#(epcs),\#(ilmd)"#),
                event("packing", "ADD", #""parentID":"\#(sscc)","childEPCs":\#(epcs[..<2])"#),
            ]
            func shipping(_ party: String) -> String {
                event(
                    "shipping", "OBSERVE", #""epcList":["\#(sscc)"],\#(to)"\#(party)"}]"#, hour: 1)
            }
            try await maker.capture(
                made + [shipping("urn:epc:id:pgln:9521234.99999")], fails: "GLN")
            #expect(try await maker.verdicts([epcs[0]]) == ["unknown-serial"])
            for _ in 0..<2 {
                try await maker.capture(made + [shipping("urn:epc:id:pgln:9521234.00001")])
            }
            let sale = event("dispensing", "OBSERVE", #""epcList":["\#(epcs[2])"]"#)
            try await maker.capture([sale], fails: "only the role")
            try await pharmacist.capture([made[0]], fails: "only the role")

            let warm = #""sensorReport":[{"type":"Temperature","uom":"FAH","maxValue":46.5}]"#
            let foreign = "urn:epc:id:sgtin:9521234.054322.S1"
            try await pharmacist.capture([
                event("receiving", "OBSERVE", #""epcList":["\#(sscc)","\#(foreign)"]"#, hour: 2),
                event(
                    "sensor_reporting", "OBSERVE",
                    #""epcList":["\#(epcs[1])","\#(epcs[2])"],"sensorElementList":[{\#(warm)}]"#,
                    hour: 3),
                event("decommissioning", "DELETE", #""epcList":["\#(sscc)"]"#, hour: 4),
            ])
            #expect(
                try await pharmacist.verdicts(epcs) == ["genuine", "cold-chain-broken", "genuine"])
            #expect(
                try await pharmacist.get("/api/v1/packs/shipments").json.items("shipments").isEmpty)

            let first = #""epcList":["\#(epcs[0])"]"#
            let third = #"["\#(epcs[2])"]"#
            try await pharmacist.capture([
                event("decommissioning", "DELETE", first + #","disposition":"dispensed""#, hour: 5)
            ])
            let repacking = event(
                "repackaging", "ADD", #""inputEPCList":\#(third),"outputEPCList":["\#(foreign)"]"#)
            try await maker.capture([
                repacking.replacing(
                    #""ObjectEvent","action":"ADD""#, with: #""TransformationEvent""#)
            ])
            #expect(
                try await maker.verdicts([epcs[0], epcs[2]]) == ["already-dispensed", "destroyed"])
            try await shipTooWarm(from: maker, to: pharmacist)
            try await tamper(as: maker, in: network)
        }
    }

    private func shipTooWarm(from maker: TestPerson, to pharmacist: TestPerson) async throws {
        let order = #"{"gtin":"\#(Self.gtin)","lot":"W2","expiry":"2099-01","count":3}"#
        let codes = try await maker.act("commission", order).json.items("codes").compactMap(
            \.string)
        let shipped = try await maker.act("ship", list(codes, #""to":"Pharmacy""#))
        let shipment = try #require(try shipped.json.at("shipment"))
        let slip = #""readings":[{"celsius":55}]"#
        try await pharmacist.act("temperature", list(codes, slip), fails: "--confirm")
        let epc = try PackCode(codes[0]).uri
        let glitch = #""sensorReport":[{"type":"Temperature","uom":"CEL","value":-127}]"#
        try await pharmacist.capture(
            [
                event(
                    "sensor_reporting", "OBSERVE",
                    #""epcList":["\#(epc)"],"sensorElementList":[{\#(glitch)}]"#)
            ],
            fails: "urn:cairn:confirmed")
        #expect(try await pharmacist.verdicts(codes) == ["genuine", "genuine", "genuine"])

        let reading = ["codes": codes[0], "celsius": "55"]
        try await pharmacist.confirm(
            "/packs/temperature", reading, "55 °C is implausible", then: "is broken")
        try await pharmacist.act(
            "temperature", list([codes[1]], #""readings":[{"celsius":12},{"celsius":55}]"#))
        try await pharmacist.wait("/home", for: "lot W2", "Cold chain broken for 2 packs")
        try await pharmacist.act("receive", list(codes), fails: "2 of 3 packs")
        try await pharmacist.act(
            "receive", list([codes[2]], #""shipment":"\#(shipment)""#), fails: "either")
        try await pharmacist.act("receive", list([codes[2]]))
        try await pharmacist.confirm(
            "/packs/receive", ["shipment": shipment], "Refuse the shipment",
            then: "Received 2 packs")
    }

    /// Neither a changed record nor a person's own transaction counts.
    private func tamper(as maker: TestPerson, in network: TestNetwork) async throws {
        var step = WirePackStep()
        step.id = maker.id.bytes.field
        step.destroy = PackLedger.pack("S3")
        var command = WirePacksCommand()
        command.steps = [step]
        await #expect(throws: SharingParty.Refused.self) {
            try await maker.stamp("packs", Wire.encode(command))
        }
        let doctor = network[0].administrator
        for id in try await doctor.find("Medication").compactMap({ $0.at("id") }) {
            #expect(try await doctor.send("DELETE", "/fhir/Medication/\(id)").status < 300)
        }
        try await network.restart(network[0])
        #expect(try await maker.get("/api/v1/packs/stock").shows("Insulin", #""lot":"L1""#))
    }

    /// Ends a capture after its ledger step and before its event is stored.
    private struct Crash: CaptureParticipant {
        func admit(_ events: [EPCISEvent], behaviour: CaptureErrorBehaviour, by caller: Caller)
            throws -> [Int: EventEffect]
        {
            throw NodeError(.unavailable, "crashed")
        }
    }

    @Test func aRestartStoresTheEventOfAnInterruptedCommand() async throws {
        try await with(["Maker"]) { network in
            let maker = network[0].administrator
            let administrator = try await network[0].enrol(.administrator)
            let misspelt = Self.product.replacing("maxCelsius", with: "maxCelcius")
            try await administrator.act("products", misspelt, fails: "unknown field")
            try await administrator.act("products", Self.product)
            network[0].node.services.add(Crash(), as: (any CaptureParticipant).self)
            let order = #"{"gtin":"\#(Self.gtin)","lot":"L7","expiry":"2099-01","count":2}"#
            try await maker.act("commission", order, key: "once", fails: "crashed")
            try await network.restart(network[0])
            let events = try await maker.wait("/epcis/events", for: "commissioning")
            let codes = try await maker.act("commission", order, key: "once").json.items("codes")
            #expect(try events.shows(PackCode(codes.last?.string ?? "").serial))
            #expect(try await maker.get("/epcis/events").text.ranges(of: "eventID").count == 1)
            #expect(try await maker.get("/api/v1/packs/stock").shows(#""available":2"#))
        }
    }

    @TaskLocal fileprivate static var network: TestNetwork?

    private func with(_ names: [String], _ body: (TestNetwork) async throws -> Void) async throws {
        try await TestNetwork.with(names) { network in
            try await Self.$network.withValue(network) { try await body(network) }
        }
    }

    private func list(_ codes: [String], _ more: String = "") -> String {
        #"{"codes":\#(codes)\#(more.isEmpty ? "" : ",")\#(more)}"#
    }

    private func event(_ step: String, _ action: String, _ rest: String, hour: Int = 0) -> String {
        let type = rest.contains("parentID") ? "AggregationEvent" : "ObjectEvent"
        return #"{"type":"\#(type)","action":"\#(action)","bizStep":"\#(step)",\#(rest),"#
            + #""eventTime":"2026-01-01T0\#(hour):00:00Z","eventTimeZoneOffset":"+00:00"}"#
    }
}

extension TestPerson {
    /// Posts to a route under /api/v1/packs once all members have the same blocks.
    @discardableResult
    fileprivate func act(_ action: String, _ json: String, key: String? = nil, fails: String? = nil)
        async throws -> TestReply
    {
        try await SupplyChainTests.network?.agree()
        let headers = key.map { ["Idempotency-Key": $0] } ?? [:]
        let reply = try await post("/api/v1/packs/\(action)", json: json, headers: headers)
        try #require(
            fails.map { reply.status >= 400 && reply.shows($0) } ?? (reply.status == 200),
            "\(action): \(reply.text)")
        return reply
    }

    /// Sends a form that must ask for a confirmation, and confirms it.
    fileprivate func confirm(
        _ path: String, _ form: [String: String], _ warning: String, then: String
    )
        async throws
    {
        let question = try await post(path, form: form)
        try #require(question.status == 422 && question.shows(warning), "\(question.text)")
        var form = form
        form["confirmed"] = question.text.firstMatch(of: /value="([0-9a-f]{64})"/).map {
            String($0.1)
        }
        let done = try await post(path, form: form)
        #expect(done.shows(then), "\(done.text)")
    }

    fileprivate func capture(_ events: [String], fails: String? = nil) async throws {
        try await SupplyChainTests.network?.agree()
        let reply = try await post("/epcis/capture", json: "[\(events.joined(separator: ","))]")
        try #require(reply.shows(fails ?? #""success":true"#), "\(reply.text)")
    }

    fileprivate func verdicts(_ codes: [String]) async throws -> [String?] {
        var found: [String?] = []
        for code in codes {
            found.append(try await act("verify", #"{"code":"\#(code)"}"#).json.at("result"))
        }
        return found
    }
}
