import ArgumentParser
import CLIKit
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
import NodeSupport
import Studies
import StudiesContract
import SwiftProtobuf
import Testing

@testable import NodeTestSupport
@testable import PublicAnchor

@Suite(TestChain.isInstalled) struct HashLockTests {
    @Test func locksArePaidOnceOrRefunded() async throws {
        try await TestChain.with { chain in
            try await TestNetwork.with(["Hospital", "Meridian"]) { network in
                let services = network.members.map { chain.connect($0, minutes: 600) }
                for service in services {
                    try await chain("fund", "\(try service.address)")
                    try await service.advance(2)
                }
                let stage = PaymentStage(
                    chain: chain, network: network, payee: services[0], payer: services[1],
                    patient: try await network[0].enrolPatient("41"))
                try await stage.claim()
                try await stage.genome()
                try await stage.withdrawal()
            }
        }
    }
}

private let invoices = "/api/v1/anchor/invoices"

private struct PaymentStage {
    let chain: TestChain
    let network: TestNetwork
    let payee, payer: AnchorService
    let patient: TestPerson

    private func lock(_ invoice: String) async throws -> TestReply {
        try await network[1].administrator.byOwnKey
            .post("/api/v1/anchor/locks", json: #"{"invoice":"\#(invoice)"}"#)
    }

    private func state(_ invoice: String, at member: Int) async throws -> String? {
        try await network[member].administrator.get("/api/v1/anchor").json.items("payments")
            .first { $0.at("invoice") == invoice }?.at("state")
    }

    func claim() async throws {
        let (clerk, officer) = (
            network[0].administrator, try await network[1].enrol(.insurerOfficer)
        )
        try await network.agree()
        let claim = """
            {"resourceType":"Claim","status":"active","type":{"text":"professional"},"use":"claim",\
            "patient":{"reference":"Patient/41"},"created":"2025-06-01","priority":{"text":"a"},\
            "insurer":{"display":"Meridian"},"provider":{"display":"Ward 3"},"insurance":[{\
            "sequence":1,"focal":true,"coverage":{"display":"A"}}],"item":[{"sequence":1,\
            "productOrService":{"coding":[{"code":"X"}]},"servicedDate":"2025-03-01",\
            "net":{"value":900,"currency":"USD"}}]}
            """
        let id = try await clerk.field("id", "/fhir/Claim/$submit", claim)
        let (path, ask) = ("/api/v1/claims/\(id)", #"{"amount":"2","claim":"\#(id)""#)
        let collect = ask + #","collect":true}"#
        #expect(try await clerk.post(invoices, json: collect).shows("nothing is due"))
        _ = try await officer.wait(path, for: "pending")
        _ = try await officer.field("id", path + "/decision", #"{"approve":true}"#)
        try await network.agree()
        let invoice = try await clerk.field("invoice", invoices, ask + "}")
        #expect(try await clerk.post(invoices, json: collect).shows("signed no payment"))
        _ = try await officer.field("id", path + "/payment", "{}")
        try await network.agree()

        let contract = try await payee.deployed()
        let misdirected = invoice.replacing("\(contract.address)", with: "\(try payee.address)")
        for wrong in ["9" + invoice, invoice + "00", misdirected] {
            #expect(try await lock(wrong).status == 409)
        }
        try await chain("freeze")
        for _ in 0..<2 { #expect(try await lock(invoice).status == 200) }
        #expect(try await lock(invoice + ".1").status == 409)
        try await payer.advance()
        #expect(try await clerk.post(invoices, json: collect).shows("absent"))
        try await chain("reorganise")
        try await chain("set", "finalized")
        try await network.pass(ms: 120_000)
        try await payer.advance(2)
        #expect(try await chain.balance(contract.address) == "2")

        let terms = try [Invoice(invoice).hash.bytes, Ether.wei("2").scalar]
        for name in ["refund", "redeem"] {
            let call = contract.call(name + "(bytes32,uint256)", terms)
            #expect(try await !chain.accepts(call, from: payee.address))
        }
        #expect(try await patient.post(invoices, json: collect).status == 403)
        #expect(try await clerk.field("state", invoices, collect) == "locked")
        try await payee.advance(2)
        try await payer.advance()
        #expect(try await clerk.field("state", invoices, collect) == "paid")
        #expect(try await state(invoice, at: 1) == "paid")
        #expect(try await chain.balance(payee.address).hasPrefix("11.9"))
        #expect(try await !chain.received("raw").joined().contains(id))
    }

    private func study() async throws -> Identifier {
        var terms = WireStudyTerms()
        (terms.title, terms.purpose, terms.classes) = ("Genes", "To count", ["gdis"])
        (terms.untilMs, terms.budget) = (network.nowMs + 86_400_000, 1_000)
        terms.members = [network[0].id.bytes.field]
        let proposal = try await network[1].enrol(.researcher)
            .stamp("studies", StudyContractCommand.propose(terms).bytes)
        let id = try #require(StudyContract.id(proposedIn: proposal))
        try await network[0].administrator
            .stamp("studies", StudyContractCommand.decide(id, approves: true).bytes)
        return id
    }

    func genome() async throws {
        let (study, studies) = (try await study(), network[0].node.services[StudyService.self])
        func offer(_ amount: String, collect: Bool = false) -> String {
            #"{"amount":"\#(amount)","patient":"41","study":"Genes","collect":\#(collect)}"#
        }
        #expect(try await patient.post(invoices, json: offer("1")).shows("no genome"))
        let file = """
            ##fileformat=VCFv4.2
            #CHROM POS ID REF ALT QUAL FILTER INFO FORMAT S
            7 100 . A G . . . GT 0/1

            """
        _ = try await network[0].administrator.send(
            "POST", "/api/v1/patients/41/genomes",
            body: Array(file.replacing(" ", with: "\t").utf8),
            type: "application/octet-stream")
        #expect(try await network[0].administrator.post(invoices, json: offer("1")).status == 403)
        let stranger = try await network[0].enrolPatient("42")
        #expect(try await stranger.post(invoices, json: offer("1")).status == 404)

        // She never signs, so the money goes back.
        let first = try await patient.field("invoice", invoices, offer("1"))
        #expect(try await lock(first).status == 200)
        try await payer.advance()
        let intent = try await patient.field("intent", invoices, offer("1", collect: true))
        try await payee.advance()
        try await chain("wait", 7 * 86_400)
        #expect(
            try await patient.post(invoices, json: offer("1", collect: true)).shows("a day left"))
        try await payer.advance(2)
        try await payee.advance()
        for member in 0..<2 { #expect(try await state(first, at: member) == "refunded") }
        #expect(try await chain.balance(payer.address).hasPrefix("7.9"))
        #expect(try await lock(first).status == 409)

        let second = try await patient.field("invoice", invoices, offer("1.5"))
        try await network[1].administrator.anchor("lock", second)
        try await payer.advance()
        try await patient.anchor("invoice", "1.5", "--patient=41", "--study=Genes", "--collect")
        try await payee.advance(2)
        #expect(try await network[0].administrator.field("state", invoices, offer("1.5")) == "paid")
        #expect(try await patient.post(invoices, json: offer("3")).status == 409)
        let subject = try #require(
            try studies.participants(of: studies.study(study)).subjects.first)
        let nonce = try Intent(bytes: Hex.decode(intent) ?? []).nonce
        let published = try await chain.received("raw").joined()
        for secret in [subject, nonce, study, patient.id] {
            #expect(!published.contains("\(secret)"))
        }
        #expect(try payee.stores.payments.all().values.allSatisfy { $0.reveal == nil })
    }

    func withdrawal() async throws {
        let (receiver, administrator) = (try EVMKey().address(), network[0].administrator)
        try await administrator.anchor("withdraw", "3", "--to=\(receiver)")
        try await payee.advance(2)
        // One that cannot be sent within a day is given up.
        try await administrator.anchor("withdraw", "1", "--to=\(receiver)")
        try await chain("wait", 86_400)
        try await payee.advance()
        #expect(try payee.openPayments().isEmpty)
        #expect(try await chain.balance(receiver) == "3")
        try await administrator.anchor("status")
    }
}

extension TestPerson {
    /// A field of the answer to a POST.
    fileprivate func field(_ name: String, _ path: String, _ json: String) async throws -> String {
        let reply = try await post(path, json: json)
        return try #require(reply.status == 200 ? try reply.json.at(name) : nil, "\(reply.text)")
    }

    fileprivate func anchor(_ arguments: String...) async throws {
        let folder = try TestFolder()
        defer { withExtendedLifetime(folder) {} }
        try wallet.write(to: folder.path + "/wallet", passphrase: nil)
        let options = ["--server", member.url, "--wallet", folder.path + "/wallet"]
        try #require(
            await CommandRun<AnchorCommand>.run(arguments + options, features: []) == .done)
    }
}
