import ArgumentParser
import CLIKit
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
import NodeSupport
import RecordStore
import Studies
import StudiesContract
import SwiftProtobuf
import Testing

@testable import NodeTestSupport
@testable import PublicAnchor

@Suite(.features, TestChain.isInstalled) struct HashLockTests {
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
                let unredeemed = try await stage.claims()
                try await stage.genome()
                #expect(
                    try await network[0].administrator.post(unredeemed, json: "{}").status == 200)
                try await stage.withdrawal()
            }
        }
    }
}

private let locks = "/api/v1/anchor/locks"
private let invoices = "/api/v1/anchor/invoices"

private struct PaymentStage {
    let chain: TestChain
    let network: TestNetwork
    let payee, payer: AnchorService
    let patient: TestPerson

    private func lock(_ invoice: String) async throws -> TestReply {
        try await network[1].administrator.byOwnKey
            .post(locks, json: #"{"invoice":"\#(invoice)","study":"Genes"}"#)
    }

    private func lock(_ amount: String, claim: String) async throws -> String {
        try await network[1].administrator.byOwnKey
            .field("invoice", locks, #"{"amount":"\#(amount)","claim":"\#(claim)"}"#)
    }

    private func state(_ invoice: String, at member: Int) async throws -> String? {
        try await network[member].administrator.get("/api/v1/anchor").json.items("payments")
            .first { $0.at("invoice") == invoice }?.at("state")
    }

    private func approved(_ code: String, by officer: TestPerson) async throws -> String {
        let claim = """
            {"resourceType":"Claim","status":"active","type":{"text":"professional"},"use":"claim",\
            "patient":{"reference":"Patient/41"},"created":"2025-06-01","priority":{"text":"a"},\
            "insurer":{"display":"Meridian"},"provider":{"display":"Ward 3"},"insurance":[{\
            "sequence":1,"focal":true,"coverage":{"display":"A"}}],"item":[{"sequence":1,\
            "productOrService":{"coding":[{"code":"\(code)"}]},"servicedDate":"2025-03-01",\
            "net":{"value":900,"currency":"USD"}}]}
            """
        let id = try await network[0].administrator.field("id", "/fhir/Claim/$submit", claim)
        _ = try await officer.wait("/api/v1/claims/\(id)", for: "pending")
        _ = try await officer.field("id", "/api/v1/claims/\(id)/decision", #"{"approve":true}"#)
        return id
    }

    /// Returns where to confirm a payment that the provider's node has forgotten.
    func claims() async throws -> String {
        let officer = try await network[1].enrol(.insurerOfficer)
        try await network.agree()
        func pay(_ id: String, _ reference: String) async throws -> TestReply {
            try await officer.post(
                "/api/v1/claims/\(id)/payment", json: #"{"reference":"\#(reference)"}"#)
        }
        func confirm(_ id: String) async throws -> TestReply {
            try await network.agree()
            return try await network[0].administrator.post(
                "/api/v1/claims/\(id)/confirmation", json: "{}")
        }
        let id = try await approved("X", by: officer)
        let other = try await approved("Y", by: officer)
        try await chain("freeze")
        let invoice = try await lock("2", claim: id)
        #expect(try await lock("2.0", claim: id) == invoice)
        try await payer.advance()
        #expect(try await pay(id, invoice).shows("absent"))
        try await chain("reorganise")
        try await chain("set", "finalized")
        try await network.pass(ms: 120_000)
        // A mistyped amount is never released, and goes back.
        try await network[1].administrator.anchor("lock", "0.2", "--claim", id)
        try await payer.advance(2)
        try await payee.advance()
        let contract = try await payee.deployed()
        #expect(try await chain.balance(contract.address) == "2.2")
        let terms = try [Invoice(invoice).hash.bytes, Ether.wei("2").scalar]
        for name in ["refund", "redeem"] {
            let call = contract.call(name + "(bytes32,uint256)", terms)
            #expect(try await !chain.accepts(call, from: payer.address))
        }
        for reference in ["", "SEPA-1"] { #expect(try await pay(id, reference).shows(invoice)) }
        #expect(try await pay(other, invoice).shows("no open lock"))
        #expect(try await pay(id, invoice).status == 200)
        #expect(try await pay(id, invoice).shows("nothing is due"))
        #expect(try payee.stores.allPayments().values.allSatisfy { $0.reveal?.nonce == nil })
        #expect(try await confirm(id).shows("has not arrived"))
        try await chain("freeze")
        try await payee.advance(2)
        #expect(try await confirm(id).shows("has not arrived"))
        try await chain("freeze")
        try await chain("wait", 1)
        #expect(try await confirm(id).status == 200)
        try await chain("set", "finalized")
        #expect(try await chain.balance(payee.address).hasPrefix("11.9"))
        #expect(try await !chain.received("raw").joined().contains(id))
        #expect(throws: NodeError.self) {
            try payee.expect(.init(invoice: Invoice(invoice), deadline: 0, token: .sha256([])))
        }

        let forgotten = try await lock("1", claim: other)
        try await payer.advance()
        #expect(try await state(invoice, at: 1) == "paid")
        #expect(try await pay(other, forgotten).status == 200)
        try payee.stores.payments.remove(Payment.name(.incoming, Invoice(forgotten).hash))
        return "/api/v1/claims/\(other)/confirmation"
    }

    private func study() async throws -> Identifier {
        var terms = WireStudyTerms()
        terms.title = "Genes"
        terms.purpose = "To count"
        terms.classes = ["gdis"]
        terms.untilMs = network.nowMs + 86_400_000
        terms.budget = 1_000
        terms.members = [network[0].id.bytes.field]
        let proposal = try await network[1].enrol(.researcher)
            .stamp("studies", StudyContractCommand.propose(terms).bytes)
        let id = try #require(StudyContract.id(proposedIn: proposal))
        try await network[0].administrator
            .stamp("studies", StudyContractCommand.decide(id, approves: true).bytes)
        return id
    }

    private func offer(_ amount: String, _ more: String = "") -> String {
        #"{"amount":"\#(amount)","patient":"41","study":"Genes"\#(more)}"#
    }

    /// The invoice, and the fields with which her wallet asks whether it may sign.
    private func invoice(_ amount: String) async throws -> (text: String, ready: String) {
        let consent = Hex.decode(try await patient.field("consent", invoices, offer(amount))) ?? []
        let (salt, nonce) = try patient.wallet.lockSecret(consent, wei: Ether.wei(amount))
        let hash = #","hash":"\#(Payment.hash(salt, nonce: nonce))""#
        let text = try await patient.field("invoice", invoices, offer(amount, hash))
        return (text, hash + #","salt":"\#(salt)""#)
    }

    func genome() async throws {
        let study = try await study()
        let studies = network[0].node.services[StudyService.self]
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

        let link = #","link":[{"type":"seealso","other":{"reference":"Patient/41"}}]"#
        let twin = try await network[0].put("Patient", "twin", link)
        try await studies.record(
            .no, subjects: [#require(try network[0].node.records.index.subject(of: twin))],
            study: nil, by: network[0].administrator.id)
        #expect(try await patient.post(invoices, json: offer("1")).shows("linked Patient"))
        try await network[0].put("Patient", "twin")
        try await network.agree()
        try await refusal()

        let second = try await invoice("1.5").text
        try await network[1].administrator.anchor("lock", second, "--study=Genes")
        try await payer.advance()
        for _ in 0..<2 {
            try await patient.anchor("invoice", "1.5", "--patient=41", "--study=Genes", "--collect")
        }
        let subject = try #require(
            try studies.participants(of: studies.study(study)).subjects.first)
        // Not even an open payment has the salt that leads to her consent.
        #expect(try payee.stores.allPayments().values.allSatisfy { $0.reveal == nil })
        try await payee.advance(2)
        #expect(try await network[0].administrator.field("state", invoices, offer("1.5")) == "paid")
        #expect(try await patient.field("invoice", invoices, offer("3")) == second)
        let published = try await chain.received("raw").joined()
        for secret in [subject, study, patient.id] { #expect(!published.contains("\(secret)")) }
    }

    /// She never consents, so the money goes back.
    private func refusal() async throws {
        let (text, ready) = try await invoice("1")
        #expect(try await patient.post(invoices, json: offer("1", ready)).shows("no open lock"))
        #expect(try await lock(text.replacing(":1:", with: ":7:")).shows("mistyped"))
        let terms = try Invoice(text)
        for (chain, contract, why) in [
            (9, terms.contract, "on chain 9"), (terms.chain, try payee.address, "not an anchor"),
            (terms.chain, try await payer.deployed().address, "no member"),
        ] {
            let wrong = Invoice(chain: chain, contract: contract, hash: terms.hash, wei: terms.wei)
            #expect(try await lock("\(wrong)").shows(why))
        }
        #expect(try await lock(text).status == 200)
        try await payer.advance()
        let unsigned = offer("1", ready + #","transaction":"\#(terms.hash)""#)
        #expect(try await patient.post(invoices, json: unsigned).shows("no consent"))
        // The payer takes up a lock that it has forgotten.
        try payer.stores.payments.remove(Payment.name(.outgoing, terms.hash))
        try await network[1].administrator.anchor("lock", text)
        try await chain("wait", 7 * 86_400)
        #expect(try await patient.post(invoices, json: offer("1", ready)).shows("a day left"))
        try await payer.advance(4)
        try await payee.advance()
        for member in 0..<2 { #expect(try await state(text, at: member) == "refunded") }
        #expect(try await chain.balance(payer.address).hasPrefix("6.9"))
        #expect(try await lock(text).status == 409)
    }

    func withdrawal() async throws {
        let receiver = try EVMKey().address()
        let administrator = network[0].administrator
        try await administrator.anchor("withdraw", "3", "--to=\(receiver)")
        let again = #"{"amount":"3","receiver":"\#(receiver)","id":"\#(patient.id)"}"#
        let reply = try await administrator.byOwnKey.post("/api/v1/anchor/withdrawals", json: again)
        #expect(reply.shows("under way"))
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
