import Contracts
import FHIR
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import PrescriptionsContract
import RecordStore
import SupplyChainContract
import Synchronization
import TestSupport
import Testing

@testable import FeatureKit
@testable import NodeTestSupport
@testable import Prescriptions

/// The hospital makes the packs, so it knows every code, and watches the pharmacy's fills.
extension PrescriptionStage {
    private static let gtins = [
        "09528731000010", "09528731000027", "09528731000034", "09528731000041", "09528731000058",
        "09528731000065",
    ]
    private static let box = "095212340000000013"

    @discardableResult
    private func trade(_ member: Int, _ action: String, _ json: String) async throws -> JSONView {
        let reply = try await net[member].administrator.post("/api/v1/packs/\(action)", json: json)
        try #require(reply.status == 200, "\(reply.text)")
        return try reply.json
    }

    private func verdict(_ code: String, at member: Int) async throws -> String? {
        try await trade(member, "verify", #"{"code":"\#(code)"}"#).at("result")
    }

    /// The codes of each product, all of which the pharmacy has in one box.
    private func deliver() async throws -> [[String]] {
        var codes = [[String]]()
        for gtin in Self.gtins {
            try await trade(0, "products", #"{"gtin":"\#(gtin)","name":"Xqzw"}"#)
            let order = #"{"gtin":"\#(gtin)","lot":"A","expiry":"2099-01","count":6}"#
            codes.append(
                try await trade(0, "commission", order).items("codes").compactMap(\.string))
        }
        let all = Array(codes.joined())
        try await trade(0, "aggregate", #"{"container":"\#(Self.box)","codes":\#(all)}"#)
        try await trade(0, "ship", #"{"codes":["\#(Self.box)"],"to":"Linden"}"#)
        try await net.agree()
        try await trade(1, "receive", #"{"codes":["\#(Self.box)"]}"#)
        try await net.agree()
        return codes
    }

    private func fill(with code: String, _ number: Int) async throws -> TestReply {
        try await pharmacists[1].dispense(order(numbered: number), "1", pack: code)
    }

    /// The token of a new prescription.
    private func order(numbered number: Int) async throws -> String {
        _ = try await doctor.put(
            "/fhir/MedicationRequest/r\(number)",
            json: """
                {"resourceType":"MedicationRequest","id":"r\(number)","status":"active",
                "intent":"order","subject":{"reference":"Patient/41"},
                "medicationCodeableConcept":{"text":"Xqzw"},
                "dispenseRequest":{"quantity":{"value":1}}}
                """)
        let issued = try await doctor.ask("token", ["prescription": "r\(number)"])
        return try #require(try issued.json.at("token"), "\(issued.text)")
    }

    /// The lot is recalled after the node has taken the pack, and before the ledger has the fill.
    private func refuseOvertakenFill(with code: String, of gtin: String, _ number: Int) async throws
    {
        let text = try await order(numbered: number)
        let token = try PrescriptionToken(text: text)
        let pharmacy = net[1].pharmacy
        let caller = try pharmacists[1].caller
        let id = token.fill(by: net[1].id, key: "\(caller.person)/overtaken")
        let scan = try pharmacy.locate(pack: code)
        let redeemed = try await pharmacy.redeem(token, as: caller)
        let command = try pharmacy.command(id, token, Amount(1_000), [scan], redeemed, caller)
        try #require(try await pharmacy.handedPacks.take([scan], for: id) == nil)
        try await trade(0, "recall", #"{"gtin":"\#(gtin)","lot":"A"}"#)
        try await net.agree()
        try #require(try await pharmacy.ledger.submit(.fill(command)) == nil)

        let reply = try await pharmacists[1].dispense(text, "1", pack: code, key: "overtaken")
        #expect(reply.status == 409 && reply.shows("just recalled"), "\(reply.text)")
        #expect(try pharmacy.ledger.entry(redeemed.view.id)?.dispensed == 0)
    }

    /// All that the hospital's node keeps of the contract `packs`.
    private func packState() throws -> [[UInt8]] {
        var entries = [[UInt8]]()
        try net[0].node.records.state.entries(prefix: StateKey(contract: .packs, []).bytes) {
            entries.append($0 + $1)
        }
        return entries
    }

    private func expectNoTrace(of codes: [String], after height: UInt64) throws {
        let reader = net[0].node.records.reader
        let chain = try (height + 1...net[0].node.engine.heads.height).flatMap {
            try reader.transactions(of: reader.whole($0)).flatMap(\.bytes)
        }
        let names = try codes.map { try PackCode($0) }.flatMap {
            [
                $0.token, PackToken.serialHash($0.gtin, $0.serial), PackToken.product($0.gtin),
                PackToken.lot($0.gtin, "A"), PackToken.lotHash($0.gtin, "A"),
            ]
        }
        let bytes = Data(chain)
        #expect(Set(names).allSatisfy { bytes.range(of: Data($0.bytes)) == nil })
    }

    func hideWhichPacksFilledPrescriptions() async throws {
        var random = SeededGenerator(seed: 15)
        let madeAt = Instant.format(Int64(net.nowMs) - 60_000)
        let codes = try await deliver()
        let common = codes.dropLast().flatMap { $0.shuffled(using: &random).dropLast() }
        let rare = codes[5][0]
        let handed = (common + [rare]).shuffled(using: &random)
        let before = try packState()
        let height = net[0].node.engine.heads.height
        for (number, code) in handed.enumerated() {
            let reply = try await fill(with: code, number)
            try #require(reply.status == 201, "\(reply.text)")
        }
        try await net[1].pharmacy.handedPacks.report()
        try await net.agree()
        #expect(try !before.isEmpty && packState() == before)
        try expectNoTrace(of: Array(codes.joined()), after: height)

        try await net.restart(net[1])
        #expect(try await fill(with: rare, handed.count).shows("already dispensed"))
        for action in ["dispense", "ship", "destroy", "undo"] {
            let recipient = action == "ship" ? #","to":"Hospital""# : ""
            let reply = try await net[1].administrator.post(
                "/api/v1/packs/\(action)", json: #"{"codes":["\#(rare)"]\#(recipient)}"#)
            #expect(reply.status == 409, "\(action): \(reply.text)")
        }

        try await net.pass(days: 42)
        // A backup from before the fills has no notes.
        for store in net[1].node.services[FeatureStores.self].folders
        where store.declaration == HandedPacks.declaration {
            for name in try store.names() { try store.change(name) { nil } }
        }
        #expect(try await verdict(rare, at: 1) == "genuine")
        net[1].pharmacy.handedPacks.isRebuilt.withLock { $0 = false }
        #expect(try await fill(with: rare, handed.count + 1).status == 409)
        try await net[1].pharmacy.handedPacks.report()
        try await net.agree()
        for code in handed {
            #expect(try await verdict(code, at: 1) == "already-dispensed")
            #expect(
                try await verdict(code, at: 0) == (code == rare ? "genuine" : "already-dispensed"))
        }

        try await refuseOvertakenFill(with: codes[5][1], of: Self.gtins[5], handed.count + 2)

        // The maker finds that a pack was damaged before it left.
        let late = #""condition":"damaged","time":"\#(madeAt)""#
        try await trade(0, "hold", #"{"code":"\#(rare)",\#(late)}"#)
        try await pharmacists[1].wait("/api/v1/inbox", for: "dispense-unfit")

        // The box returns with what is left in it.
        try await trade(1, "ship", #"{"codes":["\#(Self.box)"],"to":"Hospital","confirm":true}"#)
        try await net.agree()
        let state = net[0].node.records.state.overlay
        for code in codes.joined() {
            let pack = try #require(try state.pack(PackCode(code).token))
            #expect(pack.shipment.isEmpty == handed.contains(code))
        }
    }
}

@Suite struct PackReportTests {
    @Test func aReportedPackHidesAmongOtherProductsAndPrescriptions() {
        var random = SeededGenerator(seed: 31)
        var reports = 0
        for _ in 0..<200 {
            let products = (0..<8).map { _ in Identifier(using: &random) }
            let due = (0..<Int.random(in: 0...80, using: &random)).map { _ in
                HandedPacks.Due(
                    pack: Identifier(using: &random),
                    product: products[Int.random(in: products.indices, using: &random)],
                    prescription: .sha256([UInt8.random(in: 0..<12, using: &random)]),
                    isExpiring: Int.random(in: 0..<20, using: &random) == 0)
            }
            let reported = Set(HandedPacks.reportable(due))
            let expiring = due.filter(\.isExpiring).map(\.pack)
            #expect(reported.isSuperset(of: expiring))
            guard reported.count > expiring.count else { continue }
            reports += 1
            let shown = Dictionary(
                grouping: due.filter { reported.contains($0.pack) }, by: \.product
            ).filter { !$0.value.allSatisfy(\.isExpiring) }
            #expect(shown.count + expiring.count / 5 >= 5)
            #expect(shown.values.allSatisfy { Set($0.map(\.prescription)).count >= 5 })
        }
        #expect((20..<180).contains(reports))
    }
}
