import ClientKit
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import PrescriptionsContract
import RecordStore
import Replication
import TestSupport
import Testing

@testable import NodeTestSupport
@testable import Prescriptions

/// Dispenses, transfers of packs and votes are confirmed only once they are final.
@Suite(.features) struct FinalityTests {
    /// The founder runs two copies of its data folder, and each serves some of the others.
    @Test func anOrdererWithTwoHistoriesGetsOnlyOneDispenseConfirmed() async throws {
        var random = SeededGenerator()
        let followers = [1, 2, 3].shuffled(using: &random)
        let favoured = followers[0]
        let misled = followers[1]
        try await PrescriptionStage.with(["North", "South", "West"]) { stage in
            let net = stage.net
            let token = try await stage.prescribe("rx")
            try await net.agree()
            for member in net.members.reversed() { try await net.stop(member) }
            var configuration = net[0].node.configuration
            configuration.directory = DataDirectory(net[0].directory.path + "-copy")
            try FileManager.default.copyItem(
                atPath: net[0].directory.path, toPath: configuration.directory.path)
            try await net[0].start()
            let copy = try await TestMember("Hospital", configuration, net[0].clock)
            do {
                for place in followers {
                    try await net.start(net[place], following: place == misled ? copy : net[0])
                }
                async let first = stage.pharmacists[misled].dispense(token, "30", key: "k")
                try await net.eventually("the copy has ordered a fill") {
                    try copy.pharmacy.ledger.entry(
                        PrescriptionToken(text: token).id(issuer: copy.id))?.remaining == 0
                }
                async let again = stage.pharmacists[misled].dispense(token, "30", key: "k")
                let confirmed = try await stage.pharmacists[favoured].dispense(token, "30")
                #expect(confirmed.status == 201, "\(confirmed.text)")
                for reply in try await [first, again] { reply.expectUnconfirmed() }
            } catch {
                try await copy.stop()
                throw error
            }
            try await copy.stop()
        }
    }

    @Test func decisionsWaitForCosignersAndChartWritesDoNot() async throws {
        try await PrescriptionStage.with(["Pharmacy", "North", "South"]) { stage in
            let net = stage.net
            let pharmacist = stage.pharmacists[1]
            let token = try await stage.prescribe("rx")
            let shipment = try await stage.commissionAPack(for: "Pharmacy")
            for member in net.members[2...] { try await net.stop(member) }

            async let dispensed = pharmacist.dispense(token, "30", key: "k")
            async let shipped = stage.ship(shipment)
            async let voted = #expect(throws: SharingParty.Refused.self) {
                try await net[0].administrator.stamp(
                    "members", Act.role("midwife", like: .nurse), version: 4,
                    approvedBy: net.members[1...2].map(\.administrator))
            }
            try await stage.write("another")
            for reply in try await [dispensed, shipped] { reply.expectUnconfirmed() }
            #expect(await voted?.reason.contains("not-confirmed") == true)

            let counter = try await pharmacist.post("/pharmacy", form: ["token": token])
            #expect(counter.status == 503 && counter.shows("Do not hand anything over yet."))
            let fill = try #require(try await pharmacist.find("MedicationDispense").first?.at("id"))
            let page = "/pharmacy/dispenses/\(fill)"
            #expect(try await pharmacist.get(page).status == 503)
            #expect(try net[1].node.engine.state.shares(of: net[1].id).isEmpty)
            let code = try #require(shipment.firstMatch(of: /\["(.+?)"\]/)).1
            let scan = #"{"code":"\#(code)"}"#
            _ = try await pharmacist.post("/api/v1/packs/receive", json: #"{"codes":["\#(code)"]}"#)
            let verdict = try await pharmacist.post("/api/v1/packs/verify", json: scan)
            #expect(verdict.shows("transfer is not confirmed"), "\(verdict.text)")

            try await net.start(net[2])
            let repeated = try await pharmacist.dispense(token, "30", key: "k")
            #expect(repeated.status == 200 && repeated.shows(fill), "\(repeated.text)")
            #expect(try await stage.ship(shipment).status == 200)
            #expect(try await pharmacist.page(page).contains("Dispensed: 30"))
            try await stage.doctor.wait("/prescriptions/rx", for: "Pharmacy")
        }
    }

    @Test func ofTwoMembersEachDispensesItsOwnPrescriptionsWithoutTheOthersSignature() async throws
    {
        try await PrescriptionStage.with(["Clinic"]) { stage in
            let net = stage.net
            for member in net.members {
                // No checkpoint covers a block that does not exist.
                let own = Decision(at: .height(.max), isOwn: true)
                #expect(try member.node.main.isSettled(own))
                #expect(try !member.node.main.isSettled(Decision(at: .height(.max), isOwn: false)))
            }
            try await net.stop(net[1])
            let token = try await stage.prescribe("rx")
            let reply = try await stage.pharmacists[0].dispense(token, "30")
            #expect(reply.status == 201, "\(reply.text)")
            #expect(try await stage.pharmacists[0].ask("undo", ["token": token]).status == 200)
        }
    }
}

extension TestReply {
    fileprivate func expectUnconfirmed(at place: SourceLocation = #_sourceLocation) {
        #expect(
            status == 503 && shows("not-confirmed", "do not hand"), "\(text)", sourceLocation: place
        )
    }
}

extension TestNetwork {
    fileprivate func start(_ member: TestMember, following orderer: TestMember) async throws {
        var membership = try Membership.read(member.directory)
        membership.url = orderer.peerURL
        try membership.write(member.directory)
        try await member.start()
        try await eventually("\(member.name) reaches its orderer") {
            member.node.follower?.status.isConnected == true
        }
    }
}

extension PrescriptionStage {
    /// Gives the request that ships it.
    fileprivate func commissionAPack(for recipient: String) async throws -> String {
        let gtin = #""gtin":"09521234543213""#
        let maker = net[0].administrator
        _ = try await maker.post("/api/v1/packs/products", json: #"{\#(gtin),"name":"Insulin"}"#)
        let made = try await maker.post(
            "/api/v1/packs/commission", json: #"{\#(gtin),"lot":"L","expiry":"2099-01","count":1}"#)
        let code = try #require(try made.json.items("codes").first?.string, "\(made.text)")
        return #"{"codes":["\#(code)"],"to":"\#(recipient)"}"#
    }

    fileprivate func ship(_ request: String) async throws -> TestReply {
        try await net[0].administrator.post(
            "/api/v1/packs/ship", json: request, headers: ["Idempotency-Key": "ship"])
    }
}
