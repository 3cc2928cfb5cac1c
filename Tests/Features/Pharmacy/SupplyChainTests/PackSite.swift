import FHIR
import LedgerCore
@testable import NodeTestSupport
import Testing

/// Two members on running nodes, with the serial numbers, lots and containers of one delivery.
struct PackSite {
    private static let names = ["Maker", "Pharmacy"]
    private static let gtins = ["09521234543213", "09521234543220"]
    private static let items = ["9521234.054321", "9521234.054322"]
    private static let columns = [
        "available", "held", "coldChainBroken", "incoming", "outgoing", "dispensed", "destroyed",
    ]
    /// A little over a day, so that no receipt counts as early for a later shipping.
    private static let dayMs: Int64 = 25 * 3_600_000
    /// More than any history has.
    private static let daysBack: Int64 = 60

    private let network: TestNetwork
    private let people: [TestPerson]
    private let startMs: Int64
    private var batch = 0

    /// Starts the nodes, and registers two products of the first member.
    static func with(_ body: (inout PackSite) async throws -> Void) async throws {
        try await TestNetwork.with(names) { network in
            let maker = try await network[0].enrol(.supplyChainOfficer, .pharmacist)
            let pharmacist = try await network[1].enrol(.supplyChainOfficer, .pharmacist)
            for (gtin, limit) in zip(gtins, PackModel.celsiusMax) {
                let range = #""minCelsius":2,"maxCelsius":\#(limit)"#
                let product = #"{"gtin":"\#(gtin)","name":"Up to \#(limit)",\#(range)}"#
                let reply = try await maker.post("/api/v1/packs/products", json: product)
                try #require(reply.status == 200, "\(reply.text)")
            }
            var site = PackSite(network, people: [maker, pharmacist])
            try await body(&site)
        }
    }

    private init(_ network: TestNetwork, people: [TestPerson]) {
        self.network = network
        self.people = people
        startMs = Int64(network.nowMs) - Self.daysBack * Self.dayMs
    }

    /// From now on, the units' numbers stand for new packs and containers.
    mutating func renew() { batch += 1 }

    // MARK: Capturing

    /// Captures one member's events in one document; gives the job.
    @discardableResult
    func capture(_ events: [PackEvent], story: String = "") async throws -> TestReply {
        try await network.agree()
        let member = try #require(events.first).member
        let document = "[\(events.map(json).joined(separator: ","))]"
        let reply = try await people[member].post("/epcis/capture", json: document)
        try #require(reply.shows(#""success":true"#), "\(events): \(reply.text)\n\(story)")
        return reply
    }

    private func json(_ event: PackEvent) -> String {
        var fields = [
            #""eventTime":"\#(time(event.day))","eventTimeZoneOffset":"+00:00""#, content(event),
        ]
        if event.isDeclaration {
            let when = #""declarationTime":"\#(time(event.day + 1))""#
            fields.append(#""errorDeclaration":{\#(when),"reason":"did_not_occur"}"#)
        }
        return "{\(fields.joined(separator: ","))}"
    }

    private func content(_ event: PackEvent) -> String {
        let epcs: [String] = event.units.map(epc)
        func object(_ step: String, _ action: String = "OBSERVE") -> String {
            #""type":"ObjectEvent","action":"\#(action)","bizStep":"\#(step)","epcList":\#(epcs)"#
        }
        func aggregation(_ step: String, _ action: String, _ parent: Int) -> String {
            #""type":"AggregationEvent","action":"\#(action)","bizStep":"\#(step)","#
                + #""parentID":"\#(epc(parent))","childEPCs":\#(epcs)"#
        }
        switch event.act {
        case .commission:
            let expiry = #""cbvmda:itemExpirationDate":"2099-01-31""#
            let data = #""ilmd":{"cbvmda:lotNumber":"L\#(batch)",\#(expiry)}"#
            return "\(object("commissioning", "ADD")),\(data)"
        case .pack(let container): return aggregation("packing", "ADD", container)
        case .unpack(let container): return aggregation("unpacking", "DELETE", container)
        case .ship:
            let party = "urn:cairn:member:\(network[1 - event.member].id)"
            let to = #""destinationList":[{"type":"owning_party","destination":"\#(party)"}]"#
            return #"\#(object("shipping")),\#(to),"urn:cairn:confirmed":true"#
        case .receive: return object("receiving")
        case .cancel: return object("void_shipping")
        case .dispense: return object("dispensing")
        case .undo: return object("urn:cairn:bizstep:undo_dispensing")
        case .destroy: return object("destroying", "DELETE")
        case .release: return object("inspecting") + #","disposition":"active""#
        case .hold(let hold):
            let disposition = hold == .quarantined ? "non_sellable_other" : "\(hold)"
            return object("inspecting") + #","disposition":"\#(disposition)""#
        case .measure(let celsius, let since):
            let value = since == nil ? "value" : "maxValue"
            var element =
                #""sensorReport":[{"type":"Temperature","uom":"CEL","\#(value)":\#(celsius)}]"#
            if let since {
                let start = #""startTime":"\#(time(since, laterMs: 60_000))""#
                element += #","sensorMetadata":{\#(start),"endTime":"\#(time(event.day))"}"#
            }
            return object("sensor_reporting") + #","sensorElementList":[{\#(element)}]"#
        }
    }

    private func time(_ day: Int, laterMs: Int64 = 0) -> String {
        Instant.format(startMs + Int64(day) * Self.dayMs + laterMs)
    }

    private func epc(_ unit: Int) -> String {
        guard PackModel.packs.contains(unit) else {
            return "urn:epc:id:sscc:9521234.\(1_000_000_000 + batch * 100 + unit)"
        }
        return "urn:epc:id:sgtin:\(Self.items[PackModel.product(of: unit)]).B\(batch)P\(unit)"
    }

    // MARK: Comparing

    func verdict(_ pack: Int) async throws -> String? {
        try await network.agree()
        return try await verify(pack).at("result")
    }

    /// Waits until the packs and both members' stock are as in the model of these events.
    ///
    /// - Parameter waits: whether an event is then still waiting.
    func require(_ events: [PackEvent], waits: Bool = false, story: String = "") async throws {
        let model = PackModel(events)
        var found: [String] = []
        _ = try await TestNetwork.value(([""] + found + [story]).joined(separator: "\n")) {
            () async throws -> Bool? in
            try await network.agree()
            found = try await packDifferences(from: model)
            found += try await stockDifferences(from: model)
            let waiting = try await waitingEvents()
            if waiting.isEmpty == waits { found.append("waiting: \(waiting)") }
            return found.isEmpty ? true : nil
        }
    }

    private func verify(_ pack: Int) async throws -> JSONView {
        let request = #"{"code":"\#(epc(pack))"}"#
        return try await people[pack % 2].post("/api/v1/packs/verify", json: request).json
    }

    private func packDifferences(from model: PackModel) async throws -> [String] {
        var differences: [String] = []
        for pack in PackModel.packs {
            guard let unit = model.units[pack] else { continue }
            let answer = try await verify(pack)
            let found: [String] = ["result", "holder", "shippedTo"].compactMap { answer.at($0) }
            var expected = [unit.verdict, Self.names[unit.holder]]
            if unit.isInTransit { expected.append(Self.names[1 - unit.holder]) }
            if found != expected { differences.append("pack \(pack): \(found), not \(expected)") }
        }
        return differences
    }

    private func stockDifferences(from model: PackModel) async throws -> [String] {
        var differences: [String] = []
        for (member, person) in people.enumerated() {
            let lots = try await person.get("/api/v1/packs/stock").json.items("lots")
            for (product, gtin) in Self.gtins.enumerated() {
                let line = lots.first { $0.at("gtin") == gtin && $0.at("lot") == "L\(batch)" }
                let packs = PackModel.packs.filter { PackModel.product(of: $0) == product }
                let counted: [String] = packs.compactMap { model.units[$0]?.column(at: member) }
                for column in Self.columns {
                    let found = line?.at(column) ?? "0"
                    let expected = counted.filter { $0 == column }.count
                    guard found != "\(expected)" else { continue }
                    differences.append(
                        "member \(member), product \(product): \(found) \(column), not \(expected)")
                }
            }
        }
        return differences
    }

    private func waitingEvents() async throws -> [String] {
        var waiting: [String] = []
        for (member, person) in people.enumerated() {
            let reply = try await person.get("/api/v1/packs/events")
            try #require(reply.status == 200, "\(reply.text)")
            for line in try reply.json.items("events") where line.at("effect.result") == "waiting" {
                let words: [String] = ["time", "step", "effect.detail"].compactMap { line.at($0) }
                waiting.append("member \(member): \(words.joined(separator: ", "))")
            }
        }
        return waiting
    }
}
