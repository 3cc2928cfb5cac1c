import Contracts
import FHIR
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import ChannelTestSupport
@testable import NodeTestSupport
@testable import Prescriptions
import SupplyChainContract
import Testing

extension Trade {
    /// Leaves the third pack of the private lot dispensed.
    func fillAPrescription() async throws -> Counter {
        let counter = try await Counter(self)
        let pack = hidden[2]
        try await counter.dispense(hidden[0], key: "a", fails: "already dispensed")
        try await counter.dispense(hidden[3], key: "a", fails: "another member holds it")
        // Not even the maker, who is in the channel, sees anything of a fill's pack.
        let packSteps = try channelSteps()
        try await counter.dispense(pack, key: "packed", quantity: 31, fails: "30")
        try await counter.dispense(pack, key: "packed")
        try await expect(pharmacist, [pack], "already-dispensed")
        try await expect(maker, [pack], "genuine")
        try await act(pharmacist, "move?", [pack], #""to":"main""#, fails: "already dispensed")
        try await counter.undo()
        #expect(try channelSteps() == packSteps)
        try await fillWithSeveralPacks(at: counter)
        try await counter.dispense(pack, key: "a")
        try await counter.dispense(pack, key: "a")
        try await counter.dispense(hidden[0], key: "a", fails: "another request")
        try await counter.dispense(pack, key: "b", fails: "already dispensed")
        try await act(pharmacist, "undo?", [pack], fails: "on a prescription")
        try await counter.undo()
        try await expect(maker, [pack], "genuine")

        try await counter.interrupt(key: "b")
        try await counter.bindAsEarlierNodesDid(key: "b")
        try await net.restart(net[2])
        try await net.settle("trade", [net[1], net[2]])
        try await counter.dispense(pack, key: "c", fails: "an unfinished dispense")
        try await net.pass(ms: 301_000)
        try await expect(pharmacist, [pack], "genuine")

        try await counter.interrupt(key: "c")
        try await counter.dispense(pack, key: "c")
        try await counter.bindAsEarlierNodesDid(key: "c")
        try await expect(rival, [pack], "in-channel")
        let names = [
            try PackCode(pack).token,
            PackToken.serialHash(PackLedger.gtin, try PackCode(pack).serial),
        ]
        let chain = Data(try publicTransactions().flatMap(\.bytes))
        #expect(names.allSatisfy { chain.range(of: Data($0.bytes)) == nil })
        return counter
    }

    /// Two packs in the channel and one on main, which end up written off.
    private func fillWithSeveralPacks(at counter: Counter) async throws {
        let order = #"\#(gtin),"expiry":"2099-01","count":3,"lot":"M""#
        let codes = try await act(maker, "commission?", [], order).strings("codes")
        try await act(maker, "ship?", codes, #""to":"Pharmacy""#)
        try await act(pharmacist, "receive?", codes)
        try await act(pharmacist, "move?", [codes[2]], #""to":"main""#)
        let further = Array(codes[1...])
        try await counter.dispense(codes[0], further, key: "m", quantity: 31, fails: "30")
        try await expect(pharmacist, codes, "genuine", "genuine", "genuine")
        try await counter.dispense(codes[0], further, key: "m")
        let gone = "already-dispensed"
        try await expect(pharmacist, codes, gone, gone, gone)
        try await counter.undo()
        try await expect(pharmacist, codes, "genuine", "genuine", "genuine")
        try await act(pharmacist, "destroy?", Array(codes[..<2]))
        try await act(pharmacist, "destroy", [codes[2]])
    }

    /// How many transactions of the supply chain the pharmacy's copy of the channel has.
    private func channelSteps() throws -> Int {
        let channel = try net[2].node.ledgers.require("trade")
        return try (1...channel.engine.heads.height)
            .flatMap { try channel.reader.transactions(of: channel.reader.whole($0)) }
            .count { $0.intent.contract == Packs.name.rawValue }
    }

    /// A prescription of 30 at the pharmacy.
    struct Counter {
        let trade: Trade
        let patient: TestPerson
        let token: String

        private var pharmacy: TestMember { trade.net[2] }

        init(_ trade: Trade) async throws {
            self.trade = trade
            let doctor = try await trade.net[2].enrol(.practitioner)
            patient = try await trade.net[2].enrolPatient("41")
            _ = try await doctor.put(
                "/fhir/MedicationRequest/rx",
                json: """
                    {"resourceType":"MedicationRequest","id":"rx","status":"active",
                    "intent":"order","subject":{"reference":"Patient/41"},
                    "dispenseRequest":{"quantity":{"value":30}},
                    "medicationCodeableConcept":{"text":"Amoxicillin 500 mg"}}
                    """)
            let reply = try await doctor.post(
                "/api/v1/prescriptions/token", json: #"{"prescription":"rx"}"#)
            token = try #require(try reply.json.at("token"))
        }

        func dispense(
            _ pack: String?, _ further: [String] = [], key: String, quantity: Int = 10,
            fails: String? = nil
        )
            async throws
        {
            let scan = pack.map { #","pack":"\#($0)","packs":\#(further)"# } ?? ""
            let reply = try await trade.net.value("an answer to a dispense") {
                let reply = try await trade.pharmacist.post(
                    "/api/v1/prescriptions/dispense",
                    json: #"{"token":"\#(token)","quantity":\#(quantity)\#(scan)}"#,
                    headers: ["Idempotency-Key": key])
                return reply.status == 503 ? nil : reply
            }
            try #require(
                fails.map { reply.status >= 400 && reply.shows($0) } ?? (reply.status < 300),
                "\(reply.text)")
        }

        func undo() async throws {
            let reply = try await trade.pharmacist.post(
                "/api/v1/prescriptions/undo", json: #"{"token":"\#(token)"}"#)
            try #require(reply.status == 200, "\(reply.text)")
        }

        private func fill(_ key: String) throws -> Identifier {
            try PrescriptionToken(text: token)
                .fill(by: pharmacy.id, key: "\(trade.pharmacist.id)/\(key)")
        }

        /// All that a node leaves if it is killed before it submits a fill.
        func interrupt(key: String) async throws {
            let service = pharmacy.node.services[Pharmacy.self]
            let scan = try service.locate(pack: trade.hidden[2])
            let refusal = try await service.handedPacks.take([scan], for: fill(key))
            try #require(refusal == nil)
        }

        /// Dispenses the pack in its channel, as a node of 0.8.0 did before a fill.
        func bindAsEarlierNodesDid(key: String) async throws {
            let pack = try PackCode(trade.hidden[2]).token
            let deadlineMs = trade.net.nowMs + 300_000
            let binding = try FillCipher(pack, pharmacy.node.records)
                .encrypt(
                    fill(key).bytes + withUnsafeBytes(of: deadlineMs.bigEndian) { [UInt8]($0) })
            try await trade.begin(on: "trade", at: 2) {
                $0.cross.channel = "trade"
                $0.cross.bind.pack = pack.bytes.field
                $0.cross.bind.binding = binding
            }
        }

        /// By now the lot is recalled, and the binding's deadline has passed.
        func undoAfterTheExit() async throws {
            try await patient.wait("/api/v1/inbox", for: "medicine-recalled")
            try await trade.pharmacist.wait(
                "/pharmacy/dispenses/rx-\(fill("c"))", for: "was recalled on", PackLedger.gtin)
            let pack = try PackCode(trade.hidden[2]).token
            await pharmacy.node.services[ChannelPacks.self].settleSoon(pack)
            try await trade.net.agree()
            #expect(try trade.main.pack(pack) == nil)
            try await undo()
            try await trade.net.eventually("the pack is in the pharmacy's stock on main") {
                try trade.main.pack(pack)?.canExit(with: pharmacy.id) == true
            }
        }
    }
}
