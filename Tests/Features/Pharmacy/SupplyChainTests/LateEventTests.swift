import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import SupplyChainContract
import Testing

@testable import NodeTestSupport

/// Captured events that hold packs, arrive late or are taken back.
@Suite(.features) struct LateEventTests {
    @Test func eventsHaveTheirEffectWheneverTheyArrive() async throws {
        try await TestNetwork.with(["Maker", "Pharmacy"]) { network in
            let maker = try await network[0].enrol(.supplyChainOfficer)
            let pharmacist = try await network[1].enrol(.pharmacist)
            let product =
                #"{"gtin":"\#(PackLedger.gtin)","name":"Insulin","minCelsius":2,"maxCelsius":8}"#
            let registered = try await maker.post("/api/v1/packs/products", json: product)
            try #require(registered.status == 200)
            try await stolenAndDamagedPacksAreNotGenuine(maker)
            try await newestFirstShipsAndADeclarationUndoes(maker, pharmacist)
            try await aReadingConcernsWhatWasInsideThen(maker)
            try await shippingExpiredPacksAsksFirst(maker)
            try await onlyAnInspectionReleasesAndNoWriteOff(maker)
            try await anUnfitDispenseCountsInBothOrders(maker, pharmacist, network)
            try await waitingEventsPrecedeAReturn(maker, pharmacist, network)
        }
    }

    @Test func holdsAndDeclarationsWaitForTheActivation() async throws {
        let asReleased = { (configuration: inout NodeConfiguration) in
            configuration.founding.earlierVersions[.packs] = Packs.channelsVersion
        }
        try await TestNetwork.with(["Maker"], configure: asReleased) { network in
            let maker = try await network[0].enrol(.supplyChainOfficer)
            let product = #"{"gtin":"\#(PackLedger.gtin)","name":"Insulin"}"#
            let registered = try await maker.post("/api/v1/packs/products", json: product)
            try #require(registered.status == 200)
            let packs = ["O1", "O2"]
            let theft = event("inspecting", 2, list(["O1"]) + #","disposition":"stolen""#)
            let wrong = event("destroying", 1, list(["O2"]))
            let packed = packing([epc("O1")], into: box(1), 1)
            try await capture([commissioning(packs), wrong, packed], as: maker)
            for early in [theft, declaration(of: wrong)] {
                let job = try await maker.post("/epcis/capture", json: early)
                #expect(job.shows(#""success":false"#, "cairn network activate"))
            }
            try await activateFacts(network[0])
            let job = try await capture([theft, declaration(of: wrong)], as: maker)
            #expect(try await verdicts(packs, maker) == ["stolen", "destroyed"])
            for reply in [job, try await maker.get("/api/v1/packs/events")] {
                #expect(reply.shows("whatever it did before version 3"))
            }
            #expect(try await maker.get("/api/v1/packs/events").shows("with a new eventID"))
            let report = #"{"sensorReport":[{"type":"Temperature","uom":"CEL","value":15}]}"#
            let reading = event(
                "sensor_reporting", 3, #""epcList":["\#(box(1))"],"sensorElementList":[\#(report)]"#
            )
            #expect(try await capture([reading], as: maker).shows("hold them by hand"))
            let journey = "/api/v1/packs/journey?code="
            #expect(try await maker.get(journey + epc("O1")).shows(#""condition":"stolen""#))
            #expect(try await maker.get(journey + epc("O2")).shows("destroying"))
            try await capture([declaration(of: theft)], as: maker)
            #expect(try await verdicts(["O1"], maker) == ["genuine"])
        }
    }

    private func activateFacts(_ member: TestMember) async throws {
        var version = WireContractVersion()
        version.contract = Packs.name.rawValue
        version.version = Packs.factsVersion
        var command = WireMembersCommand()
        command.activate.versions = [version]
        command.activate.height = member.node.engine.head.tip.height + 8
        command.activate.release = "1"
        try await member.administrator.stamp("members", Wire.encode(command), version: 2)
        while member.node.engine.head.tip.height <= command.activate.height {
            try await member.put("Patient", "p\(member.node.engine.head.tip.height)")
        }
    }

    private func declaration(of event: String) -> String {
        String(event.dropLast())
            + #","errorDeclaration":{"declarationTime":"2026-01-02T00:00:00Z"}}"#
    }

    private func stolenAndDamagedPacksAreNotGenuine(_ maker: TestPerson) async throws {
        let packs = ["H1", "H2", "H3", "H4"]
        func observed(_ pack: String, _ disposition: String, hour: Int = 1) -> String {
            event("inspecting", hour, list([pack]) + #","disposition":"\#(disposition)""#)
        }
        let job = try await capture(
            [
                commissioning(packs), observed("H1", "stolen"), observed("H2", "damaged"),
                observed("H3", "non_sellable_other"), observed("H4", "urn:example:odd"),
            ], as: maker)
        #expect(job.shows(#""appliedEvents":4"#, "marked as stolen", "is not understood"))
        #expect(
            try await verdicts(packs, maker) == ["stolen", "damaged", "quarantined", "genuine"])
        try await capture(packs.map { observed($0, "active", hour: 2) }, as: maker)
        #expect(try await verdicts(packs, maker) == ["stolen", "damaged", "genuine", "genuine"])
    }

    private func newestFirstShipsAndADeclarationUndoes(
        _ maker: TestPerson, _ pharmacist: TestPerson
    ) async throws {
        let shipping = event("shipping", 2, #""epcList":["\#(box(1))"],\#(Self.destination)"#)
        let wrong = event("destroying", 3, list(["N2"]))
        let receipt = event("receiving", 3, #""epcList":["\#(box(1))"]"#)
        #expect(try await capture([receipt], as: pharmacist).shows(#""waitingEvents":1"#))
        try await capture(
            [wrong, shipping, packing([epc("N1")], into: box(1), 1), commissioning(["N1", "N2"])],
            as: maker)
        try await pharmacist.wait("/api/v1/packs/stock", for: #""available":1"#)
        #expect(try await verdicts(["N1", "N2"], maker) == ["genuine", "destroyed"])
        #expect(try await capture([declaration(of: wrong)], as: maker).shows(#""appliedEvents":1"#))
        #expect(try await verdicts(["N2"], maker) == ["genuine"])
    }

    private func aReadingConcernsWhatWasInsideThen(_ maker: TestPerson) async throws {
        let pallet = box(2)
        let report = #"{"type":"Temperature","uom":"CEL","value":14,"time":"2026-01-01T03:00:00Z"}"#
        let reading = event(
            "sensor_reporting", 6,
            #""epcList":["\#(pallet)"],"sensorElementList":[{"sensorReport":[\#(report)]}]"#)
        try await capture(
            [
                commissioning(["R1", "R2", "R3"]), packing([epc("R1")], into: box(3), 1),
                packing([box(3)], into: pallet, 2), packing([epc("R2")], into: pallet, 5),
                packing([box(3)], into: pallet, 4, action: "DELETE"),
            ], as: maker)
        try await capture([reading], as: maker)
        try await capture([packing([epc("R3")], into: box(3), 1)], as: maker)
        let broken = "cold-chain-broken"
        #expect(try await verdicts(["R1", "R2", "R3"], maker) == [broken, "genuine", broken])
    }

    private func shippingExpiredPacksAsksFirst(_ maker: TestPerson) async throws {
        try await capture([commissioning(["X1"], expiry: "2025-12-31")], as: maker)
        let fields = list(["X1"]) + "," + Self.destination
        let asked = try await maker.post("/epcis/capture", json: event("shipping", 1, fields))
        #expect(asked.shows(#""success":false"#, "1 expired pack", "urn:cairn:confirmed"))
        let lot = #""quantityList":[{"epcClass":"urn:epc:class:lgtin:9521234.054321.X1"}]"#
        let recall = event("holding", 0, lot + #","disposition":"recalled""#)
        let both = "[\(recall),\(event("shipping", 1, fields))]"
        #expect(try await maker.post("/epcis/capture", json: both).shows("not even its recall"))
        let confirmed = event("shipping", 1, fields + #","urn:cairn:confirmed":true"#)
        #expect(try await capture([confirmed], as: maker).shows("shipped 1 unit"))
        #expect(try await capture([confirmed], as: maker).shows("it was already stored"))
    }

    private func onlyAnInspectionReleasesAndNoWriteOff(_ maker: TestPerson) async throws {
        let packs = ["non_sellable_other", "disposed", "expired", "recalled"]
        let holds = packs.map { event("holding", 1, list([$0]) + #","disposition":"\#($0)""#) }
        let fit = list(packs) + #","disposition":"active""#
        let job = try await capture(
            [commissioning(packs)] + holds + [event("cycle_counting", 2, fit)], as: maker)
        #expect(job.shows("the hold stays", "it recalls no lot"))
        #expect(try await verdicts([packs[0]], maker) == ["quarantined"])
        try await capture([event("inspecting", 3, fit)], as: maker)
        let held = "quarantined"
        #expect(try await verdicts(packs, maker) == ["genuine", held, held, held])
        let release = #"{"code":"\#(epc(packs[1]))"}"#
        #expect(try await maker.post("/api/v1/packs/release", json: release).shows("correction"))
        try await capture([declaration(of: holds[1])], as: maker)
        #expect(try await verdicts([packs[1]], maker) == ["genuine"])
    }

    private func anUnfitDispenseCountsInBothOrders(
        _ maker: TestPerson, _ pharmacist: TestPerson, _ network: TestNetwork
    ) async throws {
        let packs = ["D1", "D2"]
        func warm(_ pack: String) -> String {
            let report = #"{"sensorReport":[{"type":"Temperature","uom":"CEL","value":15}]}"#
            return event(
                "sensor_reporting", 1, list([pack]) + #","sensorElementList":[\#(report)]"#)
        }
        try await capture([commissioning(packs), warm("D1")], as: maker)
        let order = #"{"code":"\#(epc("D1"))","to":"Pharmacy"}"#
        #expect(try await maker.post("/api/v1/packs/ship", json: order).shows("--confirm"))
        let shipping = event("shipping", 2, list(packs) + "," + Self.destination)
        let fault = "(cold chain broken): (01)\(PackLedger.gtin)(21)D1"
        #expect(try await capture([shipping], as: maker).shows("shipped 2 units", fault))
        try await network.agree()
        let receipt = [event("receiving", 4, list(packs))]
        #expect(try await capture(receipt, as: pharmacist).shows("received 2 units", fault))
        let sale = [event("dispensing", 6, list(packs))]
        #expect(try await capture(sale, as: pharmacist).shows("dispensed 2 units", fault))
        try await network.agree()
        try await capture([warm("D2")], as: maker)
        try await pharmacist.wait("/api/v1/inbox", for: "dispensed-pack-unfit", "(21)D1", "(21)D2")
        #expect(try await verdicts(packs, maker) == ["already-dispensed", "already-dispensed"])
    }

    private func waitingEventsPrecedeAReturn(
        _ maker: TestPerson, _ pharmacist: TestPerson, _ network: TestNetwork
    ) async throws {
        let whole = #""epcList":["\#(box(4))"]"#
        try await capture(
            [
                commissioning(["W1", "W2", "W3"]),
                packing([epc("W1"), epc("W2")], into: box(4), 1),
                event("receiving", 8, whole),
            ], as: maker)
        try await network.agree()
        try await capture(
            [
                event("receiving", 3, whole),
                packing([epc("W1")], into: box(4), 4, action: "DELETE"),
                event("dispensing", 5, list(["W1"])),
            ], as: pharmacist)
        try await capture([event("shipping", 2, whole + "," + Self.destination)], as: maker)
        try await network.agree()
        let back = Self.destination.replacing("Pharmacy", with: "Maker")
        try await capture([event("shipping", 7, whole + "," + back)], as: pharmacist)
        #expect(try await verdicts(["W1"], pharmacist) == ["already-dispensed"])
        try await network.agree()
        let job = try await capture([packing([epc("W3")], into: box(4), 6)], as: maker)
        #expect(job.shows(#""waitingEvents":1"#, "(00)") && !job.shows("(21)W3"))
    }

    private static let destination =
        #""destinationList":[{"type":"owning_party","destination":"urn:cairn:member:Pharmacy"}]"#

    private func epc(_ serial: String) -> String { "urn:epc:id:sgtin:9521234.054321.\(serial)" }
    private func box(_ number: Int) -> String { "urn:epc:id:sscc:9521234.000000000\(number)" }
    private func list(_ serials: [String]) -> String { #""epcList":\#(serials.map(epc))"# }

    private func commissioning(_ serials: [String], expiry: String = "2099-01-31") -> String {
        let lot = #""cbvmda:lotNumber":"\#(serials[0])","cbvmda:itemExpirationDate":"\#(expiry)""#
        return event("commissioning", 0, list(serials) + #","ilmd":{\#(lot)}"#, action: "ADD")
    }

    private func packing(
        _ children: [String], into parent: String, _ hour: Int, action: String = "ADD"
    ) -> String {
        event(
            action == "ADD" ? "packing" : "unpacking", hour,
            #""parentID":"\#(parent)","childEPCs":\#(children)"#, action: action)
    }

    private func event(_ step: String, _ hour: Int, _ rest: String, action: String = "OBSERVE")
        -> String
    {
        let type = rest.contains("parentID") ? "AggregationEvent" : "ObjectEvent"
        return #"{"type":"\#(type)","action":"\#(action)","bizStep":"\#(step)",\#(rest),"#
            + #""eventTime":"2026-01-01T0\#(hour):00:00Z","eventTimeZoneOffset":"+00:00"}"#
    }

    @discardableResult
    private func capture(_ events: [String], as person: TestPerson) async throws -> TestReply {
        let body = "[\(events.joined(separator: ","))]"
        let reply = try await person.post("/epcis/capture", json: body)
        try #require(reply.shows(#""success":true"#), "\(reply.text)")
        return reply
    }

    private func verdicts(_ serials: [String], _ person: TestPerson) async throws -> [String?] {
        var found: [String?] = []
        for serial in serials {
            let body = #"{"code":"\#(epc(serial))"}"#
            found.append(
                try await person.post("/api/v1/packs/verify", json: body).json.at("result"))
        }
        return found
    }
}
