import AccessPolicy
import Contracts
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Testing

@testable import Inbox
@testable import Notifications

import struct LedgerCore.Digest

/// Two servers with the same records, of which the full one has hidden ones besides, and a nurse at
/// both.
struct InferenceStage: Sendable {
    /// By what some records are hidden from the nurse.
    enum Hiding: String {
        /// The patients forbade it.
        case objection
        /// Staff see whom they treat, and of these nothing about HIV.
        case policy
        /// By nothing, as at a node that forgets to ask.
        case nothing
    }

    /// One of the servers.
    struct Side: Sendable {
        let server: TestServer
        let nurse: Identifier
        let officer: Identifier
        /// What stands in braces in questions.
        let names: [String: String]
    }

    let full: Side
    let bare: Side
    let nurse: WalletKey
    private let officer: WalletKey
    let family: Family
    private let deletedPart: Identifier

    init(_ full: TestServer, _ bare: TestServer) async throws {
        family = try Family()
        nurse = WalletKey.generate()
        officer = WalletKey.generate()
        for transaction in family.transactions {
            for server in transaction.isHidden ? [full] : [full, bare] {
                let loaded = try await server.send("POST", "/fhir", json: transaction.json)
                #expect(loaded.status == 200, "\(loaded.text)")
            }
        }
        let scan = try await full.send(
            "PUT", "/fhir/Binary/parent-scan", headers: [("content-type", "text/plain")],
            body: Array("HIV positive".utf8))
        #expect(scan.status == 201)
        let mistake = #"""
            {"resourceType":"Condition","id":"child-mistake",
            "code":{"coding":[{"system":"http://snomed.info/sct","code":"86406008"}]},
            "subject":{"reference":"Patient/child"}}
            """#
        let made = try await full.send("PUT", "/fhir/\(Family.deletedPart)", json: mistake)
        deletedPart = try #require(made.headers["cairn-record"].flatMap { Identifier(hex: $0) })
        let deleted = try await full.send("DELETE", "/fhir/\(Family.deletedPart)")
        #expect(deleted.status == 204)
        let sugar = try await full.node.records.read(
            type: "Observation", id: "parent-sugar", for: .rule)
        let team = try await full.node.records.read(type: "CareTeam", id: "parent-team", for: .rule)
        let keys = (nurse: nurse, officer: officer)
        let hidden = ["{record}": "\(sugar.row.record)", "{team}": "\(team.row.record)"]
        self.full = try await Side(full, keys, hidden)
        self.bare = try await Side(bare, keys, hidden)
        let patients = family.entries.filter { !$0.isHidden }.map(\.reference)
            .filter { $0.hasPrefix("Patient/") }
        for side in [self.full, self.bare] {
            for patient in patients { try await side.treat(String(patient.dropFirst(8))) }
        }
    }

    /// Hides what is to be hidden by this alone. Something has happened just before to a record
    /// that is hidden, and to one that is not.
    func hide(by hiding: Hiding) async throws {
        for side in [full, bare] { try await demand(WireAccessPolicy(), at: side) }
        for patient in Family.hidden.union(["child"]) {
            try full.server.node.access.rules.remove(Digest.sha256(Array(patient.utf8)))
        }
        try await write(Family.hiddenPart, at: full, hiding.rawValue)
        for side in [full, bare] {
            try await write("Observation/child-weight", at: side, hiding.rawValue)
        }
        switch hiding {
        case .objection: try await forbid()
        case .policy:
            var policy = WireAccessPolicy()
            policy.needsRelationship = true
            policy.restricted = Choice<Sensitivity>([.hiv]).bits
            for side in [full, bare] { try await demand(policy, at: side) }
        case .nothing: break
        }
        for side in [full, bare] { await side.server.node.subscriptions.look() }
    }

    private func forbid() async throws {
        let node = full.server.node
        func forbid(_ patient: String, _ records: [Identifier]) async throws {
            let stored = try await node.records.read(type: "Patient", id: patient, for: .rule)
            let source = Digest.sha256(Array(patient.utf8))
            var rule = AccessRule(.objection, source: source, .init(.people([full.nurse])))
            rule.records = records
            let subject = try #require(stored.sidecar.patient)
            try node.access.rules.put([rule], from: source, about: subject)
        }
        let patients = Set(family.entries.map(\.reference))
        for patient in Family.hidden where patients.contains("Patient/\(patient)") {
            try await forbid(patient, [])
        }
        let part = Family.hiddenPart.split(separator: "/").map(String.init)
        let stored = try await node.records.read(type: part[0], id: part[1], for: .rule)
        try await forbid("child", [stored.row.record, deletedPart])
    }

    /// Writes a record of the family again, with a tag.
    private func write(_ reference: String, at side: Side, _ tag: String) async throws {
        let entry = try #require(family.entries.first { $0.reference == reference })
        let json = #"{"meta":{"tag":[{"code":"\#(tag)"}]},"# + entry.json.dropFirst()
        let written = try await side.server.send("PUT", "/fhir/\(reference)", json: json)
        #expect(written.status == 200, "\(written.text)")
    }

    /// Lets the privacy officer say what the member demands of its staff.
    private func demand(_ policy: WireAccessPolicy, at side: Side) async throws {
        try await side.server.demand(policy, by: side.officer, officer)
    }

    // MARK: Answers

    private static let pages = [
        "?_count=1", "?_count=1&_sort=_lastUpdated", "?_count=1&_sort=-_lastUpdated",
        "?_count=1&_sort=code,-date&_include=Observation:focus",
    ]

    /// What the nurse is answered otherwise by one server than by the other: each question with
    /// both answers.
    func differences() async throws -> [String: String] {
        var found = try await searches { _ in .wallet(nurse) }
        func compare(_ name: String, _ ask: (Side) async throws -> String) async throws {
            let first = try await ask(full)
            let second = try await ask(bare)
            if first != second { found[name] = "\(first)\ninstead of \(second)" }
        }
        for query in InferenceStage.pages {
            try await compare(query) { try await pages(query, at: $0) }
        }
        try await compare("what an erasure takes") { try await scope(at: $0) }
        for question in Question.all {
            try await compare(question.name) { try await answer(to: question, at: $0) }
        }
        return found
    }

    /// What `differences` must have where nothing is hidden: no question asks in vain.
    func telling() throws -> [String] {
        try Probes(family.entries).all.filter(\.findsHidden).map(\.url)
            + InferenceStage.pages + ["what an erasure takes"]
            + Question.all.filter { $0.tells == .nurse }.map(\.name)
    }

    /// The same of searches and reads, all in one request.
    func searches(
        as credential: (Side) -> TestServer.Credential
    ) async throws -> [String: String] {
        let urls = try Probes(family.entries).all.map(\.url)
        #expect(urls.count > 80)
        let entries = urls.map { #"{"request":{"method":"GET","url":"\#($0)"}}"# }
        var answers: [[String]] = []
        for side in [full, bare] {
            let answer = try await side.server.send(
                "POST", "/fhir", as: credential(side), json: Family.bundle("batch", entries))
            #expect(answer.status == 200, "\(answer.text)")
            let found = try JSONDocument(parsing: answer.body).root["entry"]
            answers.append(found.map { $0.elements.map { Masked.text($0.rawBytes) } } ?? [])
        }
        try #require(answers.allSatisfy { $0.count == urls.count })
        var found: [String: String] = [:]
        for (index, url) in urls.enumerated() where answers[0][index] != answers[1][index] {
            found[url] = "\(answers[0][index])\ninstead of \(answers[1][index])"
        }
        return found
    }

    /// What somebody is answered by both servers.
    func answers(
        to question: Question, as key: WalletKey
    ) async throws -> (full: String, bare: String) {
        (
            try await answer(to: question, at: full, as: key),
            try await answer(to: question, at: bare, as: key)
        )
    }

    /// Status, headers and body; of a stream, what it tells from the very beginning on.
    private func answer(
        to question: Question, at side: Side, as key: WalletKey? = nil
    ) async throws -> String {
        let credential = TestServer.Credential.wallet(key ?? nurse)
        guard !question.isStream else {
            let lines = try await side.server.stream(question.path, as: credential, after: "0.0.0")
            let told = lines.filter { $0.hasPrefix("data: ") }
            return Masked.text(told.joined(separator: "\n").utf8)
        }
        func own(_ text: String) -> String {
            side.names.reduce(text) { $0.replacing($1.key, with: $1.value) }
        }
        let type = question.body == nil ? [] : [("content-type", question.type)]
        let answer = try await side.server.send(
            question.method, own(question.path), as: credential,
            headers: question.headers + type, body: question.body.map { Array(own($0).utf8) })
        guard !question.isByStatus else { return "\(answer.status)" }
        let passing: Set<String> = ["date", "last-modified", "x-request-id"]
        let shown = answer.headers.filter { !passing.contains($0.key) }
            .sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }
        return Masked.text("\(answer.status) \(shown)".utf8) + Masked.text(answer.body)
    }

    /// Pages end where they would end without what is hidden, and so do their links.
    private func pages(_ query: String, at side: Side) async throws -> String {
        var pages: [String] = []
        var path: String? = "/fhir/Observation\(query)"
        while let next = path, pages.count < 100 {
            let page = try await side.server.send("GET", next, as: .wallet(nurse))
            pages.append(Masked.text(page.body))
            let links = page.json["link"] as? [[String: Any]] ?? []
            let url = links.first { $0["relation"] as? String == "next" }?["url"]
            path = (url as? String).map { "/fhir/Observation\($0.drop { $0 != "?" })" }
        }
        #expect(pages.count > 1)
        return pages.joined(separator: "\n")
    }

    /// Somebody's records and how many versions they have. The answers come in the order of random
    /// ids, and with the sizes of packs.
    private func scope(at side: Side) async throws -> String {
        let scope = try await side.server.send(
            "GET", "/api/v1/erasures/scope?subject=child", as: .wallet(nurse))
        let places = try await side.server.send(
            "GET", "/api/v1/storage/places?subject=child", as: .wallet(nurse))
        let records = scope.json["records"] as? [[String: Any]] ?? []
        let versions = try #require(places.json["versions"] as? Int, "\(places.text)")
        #expect(records.count > 3)
        let names = records.compactMap { $0["reference"] as? String }.map { Masked.text($0.utf8) }
        return "\(names.sorted()) \(versions)"
    }

    /// How many receipts a question leaves, for whoever is told of their own reads can count them.
    func receipts(_ question: Question, _ path: String) async throws -> UInt64 {
        let before = try full.server.node.access.newestPlace().receipts
        let type = question.body == nil ? [] : [("content-type", question.type)]
        _ = try await full.server.send(
            question.method, path, as: .wallet(nurse), headers: question.headers + type,
            body: question.body.map { Array($0.utf8) })
        return try full.server.node.access.newestPlace().receipts - before
    }
}

extension InferenceStage.Side {
    fileprivate init(
        _ server: TestServer, _ keys: (nurse: WalletKey, officer: WalletKey),
        _ hidden: [String: String]
    ) async throws {
        let nurse = try await server.enrol(keys.nurse, roles: [.nurse])
        let officer = try await server.enrol(keys.officer, roles: [.privacyOfficer])
        let wallet = try Wallet(
            network: server.node.identity.genesis.digest, person: nurse, member: nil,
            label: "nurse", server: nil, keys: [keys.nurse])
        let card = String(decoding: try SealingCard(wallet).bytes, as: UTF8.self)
        let told = try await server.send(
            "POST", "/fhir/Subscription", as: .wallet(keys.nurse),
            json: Question.subscription(to: "child"))
        var names = hidden
        names["{card}"] = card.replacing("\n", with: "\\n")
        names["{subscription}"] = try #require(told.json["id"] as? String, "\(told.text)")
        names["{application}"] = try server.application()
        self.init(server: server, nurse: nurse, officer: officer, names: names)
    }

    /// Lets the nurse treat somebody.
    fileprivate func treat(_ patient: String) async throws {
        let stored = try await server.node.records.read(type: "Patient", id: patient, for: .rule)
        let source = Digest.sha256(Array("Patient/\(patient)".utf8))
        var provision = AccessRule.Provision(.people([nurse]))
        provision.sensitivity = .all
        let rule = AccessRule(.relationship, source: source, provision)
        try server.node.access.rules.put(
            [rule], from: source, about: try #require(stored.sidecar.patient))
    }
}

extension TestServer {
    /// Lets a privacy officer say what the member demands of its staff, and shows of them.
    func demand(
        _ policy: WireAccessPolicy, by officer: Identifier, _ key: WalletKey
    ) async throws {
        var command = WireBasisCommand()
        command.policy = policy
        if policy.readers.isEmpty { command.policy.readers = "name" }
        let item = try stamped(Wire.encode(command), of: "basis", by: officer, key)
        let result = try await submit(item, as: .wallet(key))
        #expect(result.error == "" && result.receipt.refused == "")
    }

    /// Registers an application; gives the query with which it sends people to be let in.
    fileprivate func application() throws -> String {
        var registry = ClientRegistry()
        registry.clients = [
            OAuthClient(
                id: "app", name: "Charts", redirects: ["https://app.example/"], launch: nil,
                person: nil, keys: [])
        ]
        try Data(try registry.json()).write(
            to: URL(filePath: node.configuration.directory.clientsFile))
        let challenge = try #require(PKCE.challenge(ApplicationTests.verifier))
        return "client_id=app&redirect_uri=https%3A%2F%2Fapp.example%2F&response_type=code"
            + "&scope=launch%20patient%2FPatient.read%20patient%2FObservation.read"
            + "&aud=http%3A%2F%2F127.0.0.1%3A\(port)%2Ffhir&state=s"
            + "&code_challenge=\(challenge)&code_challenge_method=S256"
    }

    /// The token of that application, which somebody lets in for one patient.
    func token(for patient: String, by key: WalletKey) async throws -> String {
        let question = "/oauth/request?\(try application())&launch=\(patient)"
        let allowed = try await send(
            "POST", question, as: .wallet(key), body: Array(#"{"answer":"allow"}"#.utf8))
        let location = try #require(allowed.json["location"] as? String, "\(allowed.text)")
        let code = try #require(
            URLComponents(string: location)?.queryItems?.first { $0.name == "code" }?.value)
        let form =
            "grant_type=authorization_code&client_id=app&code=\(code)"
            + "&redirect_uri=https%3A%2F%2Fapp.example%2F"
            + "&code_verifier=\(ApplicationTests.verifier)"
        let issued = try await send(
            "POST", "/oauth/token", as: Credential.none,
            headers: [("content-type", "application/x-www-form-urlencoded")],
            body: Array(form.utf8))
        return try #require(issued.json["access_token"] as? String, "\(issued.text)")
    }
}
