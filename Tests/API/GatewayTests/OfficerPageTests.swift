import ClientKit
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import TestSupport
import Testing

/// The pages of privacy officers, auditors and administrators.
@Suite(.serialized) struct OfficerPageTests {
    private static let markup = "<b>Ada</b> & co"
    private static let escaped = "&lt;b&gt;Ada&lt;/b&gt; &amp; co"

    /// Somebody at the console, whose wallet key stands in for the browser's.
    struct User {
        let server: TestServer
        let person: Identifier
        let key: WalletKey

        init(administratorOf server: TestServer) {
            self.server = server
            person = server.wallet.person
            key = server.wallet.defaultKey
        }

        init(_ role: Role, at server: TestServer) async throws {
            self.server = server
            key = WalletKey.generate()
            person = try await server.enrol(key, roles: [role])
        }

        func get(_ path: String) async throws -> TestResponse {
            try await server.send("GET", path, as: .wallet(key), headers: [("accept", "text/html")])
        }

        func post(_ path: String, _ fields: [String: String]) async throws -> TestResponse {
            try await OfficerPageTests.post(path, fields, server, as: .wallet(key))
        }

        /// Posts a form and signs the commands of the page that comes back, which it returns.
        @discardableResult
        func sign(_ path: String, _ fields: [String: String]) async throws -> String {
            let page = try await post(path, fields).text
            for command in try value(after: "data-commands=\"", in: page).split(separator: " ") {
                let parts = command.split(separator: ":").map(String.init)
                let item = try server.stamped(
                    try #require(Hex.decode(parts[2])), of: parts[0],
                    version: try #require(UInt32(parts[1])), by: person, key)
                let result = try await server.submit(item, as: .wallet(key))
                try #require(result.error + result.receipt.refused == "")
            }
            return page
        }
    }

    static func post(
        _ path: String, _ fields: [String: String], _ server: TestServer,
        as credential: TestServer.Credential
    ) async throws -> TestResponse {
        let body = fields.map { "\($0)=\(RequestTarget.segment($1))" }.joined(separator: "&")
        return try await server.send(
            "POST", path, as: credential,
            headers: [("content-type", "application/x-www-form-urlencoded")], body: Array(body.utf8)
        )
    }

    private static func value(after mark: String, in page: String) throws -> String {
        let rest = try #require(page.components(separatedBy: mark).dropFirst().first, "\(page)")
        return String(rest.prefix { $0 != "\"" && $0 != "<" })
    }

    private static func writePatient(_ server: TestServer) async throws {
        let patient = #"{"resourceType":"Patient","id":"41","name":[{"text":"\#(markup)"}]}"#
        try #require(await server.send("PUT", "/fhir/Patient/41", json: patient).status == 201)
    }

    @Test func breakGlassReviewNoteIsErasedWithThePatient() async throws {
        try await TestServer.with { server in
            let nurse = try await User(.nurse, at: server)
            let officer = try await User(.privacyOfficer, at: server)
            let auditor = try await User(.auditor, at: server)
            try await Self.writePatient(server)
            let opened = try await nurse.post(
                "/api/v1/emergencies", ["identifier": "Patient/41", "reason": "unconscious"])
            let path = "/emergencies/\(try #require(opened.json["id"] as? String))"
            #expect(try await nurse.get("/fhir/Patient/41?_format=json").status == 200)

            #expect(try await officer.get("/home").text.contains(path))
            let page = try await officer.get(path).text
            for fact in [Self.escaped, "unconscious", "1 record: patient (1)", "(nurse, "] {
                #expect(page.contains(fact), "\(fact): \(page)")
            }
            for path in ["/inbox", "/patients/41/access", "/patients/41/consents"] {
                #expect(try await officer.get(path).text.contains(Self.escaped), "\(path)")
                #expect(try await !auditor.get(path).text.contains("Ada"), "\(path)")
            }
            let awaited = try await User(administratorOf: server).get("/inbox").text
            #expect(awaited.contains("awaits review") && !awaited.contains("Ada"))
            let audited = try await auditor.get(path).text
            #expect(audited.contains("Patient 41") && !audited.contains("Ada"))
            let administered = try await User(administratorOf: server).get(path).text
            #expect(!administered.contains("/patients/41") && !administered.contains("Ada"))
            #expect(try await nurse.get(path).status == 403)
            #expect(try await auditor.post(path, ["finding": "justified"]).status == 409)
            #expect(try await officer.post("\(path)/note", ["note": "early"]).status == 409)
            let draft = try await officer.post(path, ["note": "<i>kept</i>"])
            #expect(draft.status == 422 && draft.text.contains("&lt;i&gt;kept"))

            let signed = try await officer.sign(path, ["finding": "not-justified", "note": "<i>"])
            #expect(signed.contains("was not justified.") && !signed.contains("<i>"))
            for (note, status) in [("<i>", 204), ("<i>", 204), ("another", 409)] {
                #expect(try await officer.post("\(path)/note", ["note": note]).status == status)
            }
            #expect(try await nurse.get("/inbox").text.contains(Self.escaped))
            let reviewed = try await auditor.get(path).text
            #expect(reviewed.contains("Not justified, signed by") && reviewed.contains("&lt;i&gt;"))
            #expect(try await !User(administratorOf: server).get(path).text.contains("&lt;i&gt;"))
            #expect(try await !officer.get("/home").text.contains(path))
            #expect(try await officer.get("/emergencies").text.contains(path))

            let stored = try await server.send("GET", "/fhir/Patient/41")
            let record = try #require(stored.headers["cairn-record"].flatMap(Identifier.init(hex:)))
            let act = ErasureContractCommand.request(
                records: [record], ground: "unlawful", reason: "checked")
            let item = try server.stamped(act.bytes, of: "erasure", by: officer.person, officer.key)
            let result = try await server.submit(item, as: .wallet(officer.key))
            try #require(result.error + result.receipt.refused == "")
            let erasure = Intent.id(of: [UInt8](item.intent))
            // Each request waits a while, and gets 503 if the erasure is still running.
            var status = 503
            for _ in 0..<10 where status == 503 {
                status = try await Int(
                    officer.get("/api/v1/erasures/\(erasure)/certificate").status)
            }
            try #require(status == 200)
            let erased = try await officer.get(path)
            #expect(erased.status == 200 && !erased.text.contains("&lt;i&gt;"))
        }
    }

    @Test func theInsiderReportSpeaksInSentences() async throws {
        try await TestServer.with { server in
            let nurse = try await User(.nurse, at: server)
            let officer = try await User(.privacyOfficer, at: server)
            try await Self.writePatient(server)
            #expect(try await officer.get("/access-report").text.contains("No read in the last 7"))
            for _ in 0..<3 {
                _ = try await server.send("GET", "/fhir/Patient/41", as: .wallet(nurse.key))
            }
            let page = try await officer.get("/access-report?days=1").text
            #expect(page.contains("read records of \(Self.escaped)."), "\(page)")
            #expect(page.contains("No visit, order or consent explains it."))
            #expect(try await officer.get("/access-report?days=32").status == 400)
            #expect(try await nurse.get("/access-report").status == 403)
            let home = try await User(.auditor, at: server).get("/home").text
            #expect(home.contains("/access-report") && home.contains("The ledger is at block"))
        }
    }

    @Test func anInvitedPersonLogsInUntilTheyAreRemoved() async throws {
        try await TestServer.with { server in
            let administrator = User(administratorOf: server)
            let signed = try await administrator.sign(
                "/people/new", ["name": Self.markup, "role": "nurse"])
            #expect(signed.contains("Enrol \(Self.escaped) as nurse."))
            let id = String(try Self.value(after: "data-next=\"/accounts/", in: signed).prefix(32))
            let person = try #require(Identifier(hex: id))
            let change = "/people/\(id)/change"
            _ = try await administrator.post("/people/\(id)/name", ["name": Self.markup])
            let invited = try await administrator.post("/accounts/\(id)/invite", [:]).text
            let secret = try Self.value(after: "#invitation=", in: invited)

            let device = try SoftAuthenticator()
            let key = try device.publicKey()
            let party = try #require(key.relyingParty)
            let text = "webauthn:\(Base64.encodeURL(key.bytes))"
            let other = "webauthn:\(Base64.encodeURL(try SoftAuthenticator().publicKey().bytes))"
            var code: [String: String] = [:]
            for (secret, key, status) in [
                ("", text, 403), (secret, "p256:AA", 400), (secret, text, 200),
                (secret, other, 403),
            ] {
                let fields = [
                    "invitation": secret, "key": key, "relying-party": party.id,
                    "origin": party.origins[0],
                ]
                let answer = try await Self.post("/invitations/\(id)", fields, server, as: .none)
                #expect(answer.status == status, "\(answer.text)")
                if status == 200 { code["code"] = answer.json["code"] as? String }
            }
            #expect(try await administrator.get("/home").text.contains(Self.escaped))
            try await administrator.sign("/accounts/\(id)", code)
            #expect(try await administrator.post("/accounts/\(id)/finish", code).status == 204)
            #expect(try await !administrator.get("/home").text.contains(Self.escaped))
            #expect(try server.node.people.holder(ofKey: key.id)?.person.id == person)

            let token = TestServer.Credential.token(try server.token(of: person))
            #expect(try await server.send("GET", "/people", as: token).status == 403)
            #expect(try await Self.post("/introduction", [:], server, as: token).status == 204)
            let second = ["key": other, "relying-party": party.id, "origin": party.origins[0]]
            #expect(try await Self.post("/key-requests", second, server, as: token).status == 200)
            #expect(try await administrator.sign(change, ["do": "register"]).contains("delay"))
            let named = try await server.send("GET", "/fhir/Practitioner?identifier=\(id)")
            #expect(named.json["total"] as? Int == 1)

            for (path, fields, roles) in [
                ("/people/\(id)/grant", ["role": "auditor"], ["auditor", "nurse"]),
                (change, ["do": "suspend"], []),
                (change, ["do": "reinstate"], ["auditor", "nurse"]),
                (change, ["revoke": "nurse"], ["auditor"]), (change, ["do": "remove"], []),
            ] {
                try await administrator.sign(path, fields)
                #expect(try server.node.people.person(person)?.roles == roles, "\(fields)")
                #expect(try await administrator.get("/people").text.contains(Self.escaped))
            }
            #expect(try server.node.people.holder(ofKey: key.id) == nil)
            let own = "/people/\(administrator.person)/change"
            #expect(try await administrator.post(own, ["do": "remove"]).status == 409)
        }
    }

    @Test func administratorsProposeAndVote() async throws {
        try await TestServer.with { server in
            let administrator = User(administratorOf: server)
            let nurse = try await User(.nurse, at: server)
            for name in ["Mid wife", "nurse"] {
                let fields = ["name": name, "like": "nurse"]
                #expect(try await administrator.post("/votes/new/role", fields).status == 422)
            }
            for (motion, fields) in [
                ("role", ["name": "midwife", "like": "nurse"]), ("pause", ["choice": "records"]),
                ("resume", ["choice": "records"]), ("quorum", ["choice": "two-thirds"]),
                ("retire-role", ["choice": "midwife"]),
            ] {
                try await administrator.sign("/votes/new/\(motion)", fields)
            }
            let state = server.node.engine.state
            #expect(try state.proposals().map(\.1.standing) == Array(repeating: .run, count: 5))
            #expect(try state.parameters().ownRoles.map(\.name) == ["midwife"])

            for (vote, standing) in [("reject", WireProposalStanding.refused), ("approve", .run)] {
                let grant = PeopleCommand.grantRole(person: nurse.person, role: "auditor")
                let asked = try server.stamped(
                    grant.bytes, of: "people", by: nurse.person, nurse.key
                ).intent
                let proposal = try server.stamped(
                    Act.propose([UInt8](asked)), of: "approvals", by: nurse.person, nurse.key)
                _ = try await server.submit(proposal, as: .wallet(nurse.key))
                let id = Intent.id(of: [UInt8](asked))
                let home = try await administrator.get("/home").text
                #expect(home.contains("proposes to grant auditor to Person "), "\(home)")
                #expect(try await nurse.post("/votes/\(id)", ["vote": vote]).status == 403)
                try await administrator.sign("/votes/\(id)", ["vote": vote])
                #expect(try state.proposal(id)?.standing == standing)
                #expect(try await administrator.post("/votes/\(id)", ["vote": vote]).status == 409)
            }
        }
    }
}
