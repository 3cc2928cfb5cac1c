@testable import AccessAudit
import AccessPolicy
import ClientKit
import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import NodeSupport
import StandardContracts
import Testing

/// Who read a patient's records, over HTTP.
@Suite(.serialized, .sharedServer) struct AccessRouteTests {
    func patient(_ server: TestServer, of person: Identifier) async throws -> String {
        let made = try await server.send(
            "POST", "/fhir/Patient",
            json: #"{"resourceType":"Patient","identifier":[{"system":"urn:cairn:person","#
                + #""value":"\#(person)"}]}"#)
        return try #require(made.json["id"] as? String, "\(made.text)")
    }

    /// Every kind of read leaves an audit event, and so does reading the access log.
    @Test func readsAppearInThePatientsAccessLog() async throws {
        let server = try SharedServer.server
        let own = WalletKey.generate()
        let nurse = WalletKey.generate()
        let auditor = WalletKey.generate()
        let person = try await server.enrol(own, roles: [.patient])
        let id = try await patient(server, of: person)
        let reader = try await server.enrol(nurse, roles: [.nurse])
        _ = try await server.enrol(auditor, roles: [.auditor])
        let workstation = [("cairn-workstation", "ward-3")]
        for path in ["/fhir/Patient/\(id)", "/fhir/Patient?_id=\(id)", "/patients/\(id)"] {
            let read = try await server.send("GET", path, as: .wallet(nurse), headers: workstation)
            #expect(read.status == 200, "\(read.text)")
        }
        // So does a number that can be about nobody else.
        _ = try await server.send(
            "GET", "/fhir/Patient?_id=\(id)&_summary=count", as: .wallet(nurse),
            headers: [("cairn-workstation", "ward-4")])

        let path = "/fhir/AuditEvent?patient=\(id)"
        let seen = try await server.send("GET", path, as: .wallet(auditor))
        #expect(seen.status == 200, "\(seen.text)")
        let entries = try #require(seen.json["entry"] as? [[String: Any]])
        let events = entries.compactMap { $0["resource"] as? [String: Any] }
        let byNurse = events.filter { "\($0["agent"] ?? "")".contains("\(reader)") }
        #expect(byNurse.count >= 3 && seen.text.contains("ward-3"), "\(seen.text)")
        #expect(seen.text.contains(#""value":"ward-4""#), "\(seen.text)")
        #expect(!seen.text.contains(#""address":"ward-"#), "\(seen.text)")
        #expect(byNurse.contains { $0["action"] as? String == "E" })
        let agents = try #require(byNurse.first?["agent"] as? [Any])
        #expect(agents.count == 3, "who, at which place, and this node: \(agents)")
        // It is one of FHIR's: this server takes no malformed resource.
        let event = try JSONSerialization.data(withJSONObject: try #require(byNurse.first))
        let stored = try await server.send(
            "POST", "/fhir/AuditEvent", json: String(decoding: event, as: UTF8.self))
        #expect(stored.status == 201, "\(stored.text)")

        let mine = try await server.send("GET", path + "&_count=2", as: .wallet(own))
        let total = try #require(mine.json["total"] as? Int)
        #expect(total == events.count + 1, "the auditor's look, and this one")
        #expect((mine.json["entry"] as? [Any])?.count == 2 && mine.text.contains("_cursor="))
        let page = try await server.send("GET", "/patients/\(id)/access", as: .wallet(own))
        #expect(page.status == 200 && page.text.contains("\(reader)"), "\(page.text)")

        let list = try await server.send("GET", "/patients/\(id)/access/list", as: .wallet(own))
        #expect(list.status == 200, "\(list.text)")
        let trust = ProofTrust.genesis(server.node.identity.genesis.bytes)
        let proven = try AccessListVerifier(trust: trust, contracts: .standard).verify(list.body)
        #expect(proven.entries.count == total + 2)
    }

    /// Applications poll for new events, and keep the patient's ID out of the URL.
    @Test func auditEventsAreSearchedByDateWithPOST() async throws {
        let server = try SharedServer.server
        let own = WalletKey.generate()
        let id = try await patient(server, of: try await server.enrol(own, roles: [.patient]))
        for (date, isThere) in [
            ("date=ge2020", true), ("date=ge2020&date=lt2999&_count=1", true),
            ("date=ge2999", false), ("date=lt2020", false),
        ] {
            let seen = try await server.send(
                "POST", "/fhir/AuditEvent/_search", as: .wallet(own),
                headers: [("content-type", "application/x-www-form-urlencoded")],
                body: Array("patient=\(id)&\(date)".utf8))
            #expect(seen.status == 200, "\(seen.text)")
            #expect((seen.json["entry"] != nil) == isThere, "\(date): \(seen.text)")
        }
        let wrong = try await server.send(
            "GET", "/fhir/AuditEvent?patient=\(id)&date=soon", as: .wallet(own))
        #expect(wrong.status == 400, "\(wrong.text)")
    }

    /// Nothing is written, but the response reveals that the patient exists.
    @Test func failedPreconditionAppearsInTheAccessLog() async throws {
        let server = try SharedServer.server
        let own = WalletKey.generate()
        let nurse = WalletKey.generate()
        let id = try await patient(server, of: try await server.enrol(own, roles: [.patient]))
        let person = try await server.enrol(nurse, roles: [.nurse])
        let tried = try await server.send(
            "PUT", "/fhir/Patient/\(id)", as: .wallet(nurse),
            json: #"{"resourceType":"Patient","id":"\#(id)"}"#, headers: [("if-match", "W/\"7\"")])
        #expect(tried.status == 412, "\(tried.text)")
        let seen = try await server.send("GET", "/fhir/AuditEvent?patient=\(id)", as: .wallet(own))
        #expect(seen.text.contains("\(person)"), "\(seen.text)")
    }

    /// An administrator's purpose of use is HOPERAT, never TREAT.
    @Test func administrativeReadIsAuditedAsOperations() async throws {
        let server = try SharedServer.server
        let own = WalletKey.generate()
        let officer = WalletKey.generate()
        let id = try await patient(server, of: try await server.enrol(own, roles: [.patient]))
        _ = try await server.enrol(officer, roles: [.administrator])
        let places = try await server.send(
            "GET", "/api/v1/storage/places?subject=\(id)", as: .wallet(officer))
        #expect(places.status == 200, "\(places.text)")
        let seen = try await server.send("GET", "/fhir/AuditEvent?patient=\(id)", as: .wallet(own))
        #expect(seen.text.contains("HOPERAT") && !seen.text.contains("TREAT"), "\(seen.text)")
    }

    /// By name, role or department.
    @Test func memberPolicyDecidesHowReadersAreShownToPatients() async throws {
        let server = try SharedServer.server
        let own = WalletKey.generate()
        let nurse = WalletKey.generate()
        let officer = WalletKey.generate()
        let id = try await patient(server, of: try await server.enrol(own, roles: [.patient]))
        let reader = try await server.enrol(nurse, roles: [.nurse])
        let decider = try await server.enrol(officer, roles: [.privacyOfficer])
        var grant = WirePeopleCommand()
        grant.grantAttribute.person = reader.bytes.field
        grant.grantAttribute.name = "unit"
        grant.grantAttribute.value = "cardiology"
        try await server.govern(grant, version: 4)
        _ = try await server.send("GET", "/fhir/Patient/\(id)", as: .wallet(nurse))
        // Another member tells of a department, and this one shows no more than it does of its own.
        var read = WireToldRead()
        read.kind = "opening"
        read.unit = "oncology"
        var there = WireAccessReceipt()
        there.kind = read.kind
        there.subject = try server.node.subject(ofPatient: id).bytes.field
        there.told.read = Wire.encode(read).field
        try await server.node.access.log.keep(told: [there])
        let shows = ["name": "\(reader)", "role": "nurse", "department": "cardio"]
        for (readers, word) in shows {
            var policy = WireAccessPolicy()
            policy.readers = readers
            try await server.demand(policy, by: decider, officer)
            for path in ["/patients/\(id)/access", "/fhir/AuditEvent?patient=\(id)"] {
                let shown = try await server.send("GET", path, as: .wallet(own))
                #expect(shown.text.contains(word), "\(readers): \(shown.text)")
                #expect(shown.text.contains("\(reader)") == (readers == "name"))
                #expect(shown.text.contains("cardio") == (readers == "department"))
                #expect(shown.text.contains("oncology") == (readers != "role"))
            }
        }
        try await server.demand(WireAccessPolicy(), by: decider, officer)
    }

    /// Where a statute delays notice, the patient does not see who prepares the disclosure either.
    @Test func preparingALegalDisclosureIsCountedButWithheld() async throws {
        let server = try SharedServer.server
        let own = WalletKey.generate()
        let officer = WalletKey.generate()
        let id = try await patient(server, of: try await server.enrol(own, roles: [.patient]))
        let person = try await server.enrol(officer, roles: [.privacyOfficer])
        var policy = WireAccessPolicy()
        policy.dutyDelays = [WireDutyDelay()]
        policy.dutyDelays[0].statute = "inquiry-7"
        policy.dutyDelays[0].days = 30
        try await server.demand(policy, by: person, officer)
        let made = try await server.send(
            "POST", "/api/v1/duties?statute=inquiry-7", as: .wallet(officer),
            json: #"{"resourceType":"Consent","patient":{"reference":"Patient/\#(id)"},"#
                + #""provision":{"type":"permit"}}"#)
        #expect(made.status == 201, "\(made.text)")
        let seen = try await server.send("GET", "/fhir/AuditEvent?patient=\(id)", as: .wallet(own))
        let total = seen.json["total"] as? Int
        let shown = seen.json["entry"] as? [Any]
        #expect(!seen.text.contains("\(person)"), "\(seen.text)")
        #expect(total ?? 0 > shown?.count ?? 0, "it counts: \(seen.text)")
        try await server.demand(WireAccessPolicy(), by: person, officer)
    }

    /// The history has the author and the old and new labels. Malformed input clears no label.
    @Test func officerSetsSensitivityLabelsWithAHistory() async throws {
        let server = try SharedServer.server
        let officer = WalletKey.generate()
        let person = try await server.enrol(officer, roles: [.privacyOfficer])
        let patient = try await self.patient(server, of: person)
        let made = try await server.send(
            "POST", "/fhir/Condition",
            json: #"{"resourceType":"Condition","subject":{"reference":"Patient/\#(patient)"}}"#)
        let record = "Condition/\(try #require(made.json["id"] as? String, "\(made.text)"))"
        for (classes, status) in [(#""hiv""#, 400), (#"["x"]"#, 400), (#"["hiv"]"#, 200)] {
            let answer = try await server.send(
                "POST", "/api/v1/labels", as: .wallet(officer),
                json: #"{"record":"\#(record)","classes":\#(classes)}"#)
            #expect(answer.status == status, "\(answer.text)")
        }
        let shown = try await server.send(
            "GET", "/api/v1/labels/\(record)", as: .wallet(officer))
        let labels = try #require(shown.json["labels"] as? [[String: Any]], "\(shown.text)")
        #expect(labels.map { $0["to"] as? [String] } == [["hiv"], []])
        #expect(labels.first?["from"] as? [String] == [])
        #expect(labels.first?["person"] as? String == "\(person)")
    }

    /// Who looks again and again at somebody whom they never wrote about is named, with why.
    @Test func readsWithoutTreatmentAreReported() async throws {
        let server = try SharedServer.server
        let nurse = WalletKey.generate()
        let officer = WalletKey.generate()
        let person = try await server.enrol(nurse, roles: [.nurse])
        _ = try await server.enrol(officer, roles: [.privacyOfficer])
        let id = try await self.patient(server, of: person)
        let clerk = try await server.enrol(WalletKey.generate(), roles: [.administrator, .patient])
        let other = try await self.patient(server, of: clerk)
        for path in [id, id, id, other, other, other].map({ "/fhir/Patient/\($0)" }) {
            #expect(try await server.send("GET", path, as: .wallet(nurse)).status == 200)
        }
        let answer = try await server.send(
            "GET", "/api/v1/access/report?days=1", as: .wallet(officer))
        let reads = try #require(answer.json["reads"] as? [[String: Any]], "\(answer.text)")
        let hers = reads.filter { $0["person"] as? String == "\(person)" }
        // Her own record is hers to read.
        #expect(hers.map { $0["patient"] as? String } == ["Patient/\(other)"], "\(answer.text)")
        #expect(hers.first?["reasons"] as? [String] == ["no-relationship", "co-worker"])
        #expect((hers.first?["receipts"] as? [Any])?.count == 3)
    }

    /// A break-glass access is logged even without a read, and the network page has statistics.
    @Test func breakGlassAppearsInTheAccessLogAndStatistics() async throws {
        let server = try SharedServer.server
        let own = WalletKey.generate()
        let nurse = WalletKey.generate()
        let person = try await server.enrol(own, roles: [.patient])
        let id = try await patient(server, of: person)
        let reader = try await server.enrol(nurse, roles: [.nurse])
        func open(_ identifier: String) async throws -> TestResponse {
            try await server.send(
                "POST", "/api/v1/emergencies", as: .wallet(nurse),
                headers: [
                    ("content-type", "application/x-www-form-urlencoded"),
                    ("cairn-workstation", "ward-7"),
                ], body: Array("identifier=\(identifier)&name=Ada&reason=unconscious".utf8))
        }
        // That nobody is found is something to know, too.
        let log = server.node.access.log
        let before = log.count
        #expect(try await open("nobody").json["patients"] as? [String] == [])
        let left = try log.receipts(after: before, limit: 100)
        #expect(left.contains { Identifier($0.person) == reader && $0.rule == "emergency" })
        let opened = try await open("\(person)")
        #expect(opened.json["patients"] as? [String] == ["Patient/\(id)"], "\(opened.text)")
        let seen = try await server.send("GET", "/fhir/AuditEvent?patient=\(id)", as: .wallet(own))
        for words in ["\(reader)", "ward-7", "emergency"] {
            #expect(seen.text.contains(words), "\(words): \(seen.text)")
        }
        let network = try await server.send("GET", "/network", as: .wallet(own))
        #expect(network.text.contains(#"id="emergencies""#), "\(network.text)")
    }

    @Test func releaseRequestsAreRateLimited() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        _ = try await server.enrol(key, roles: [.patient])
        var statuses: [Int] = []
        for _ in 0...256 {
            let asked = try await server.send(
                "POST", "/api/v1/releases", as: .wallet(key),
                json: #"{"record":"Patient/x","card":"x"}"#)
            statuses.append(asked.status)
        }
        #expect(statuses.dropLast().allSatisfy { $0 == 400 } && statuses.last == 429)
    }

    /// Each snapshot carries the whole history of keys and members, so its growth is limited.
    @Test func membershipTransactionsAreRateLimited() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let person = try await server.enrol(key, roles: [.nurse])
        var plan = WirePeopleCommand()
        plan.plan.person = person.bytes.field
        let items = try (0...64).map { _ in
            try server.stamped(Wire.encode(plan), of: "people", version: 3, by: person, key)
        }
        let results = try await submit(items, key)
        #expect(results.dropLast().allSatisfy { $0.error.isEmpty && $0.receipt.refused.isEmpty })
        #expect(results.count == 65 && results.last?.error.hasPrefix("busy") == true)
    }

    /// Each transaction carries the same signature 64 times.
    @Test func repeatedSignaturesCountTowardTheRateLimit() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let person = try await server.enrol(key, roles: [.nurse])
        var plan = WirePeopleCommand()
        plan.plan.person = person.bytes.field
        let items = try (0..<16).map { _ in
            var item = try server.stamped(
                Wire.encode(plan), of: "people", version: 3, by: person, key)
            item.stamps = Array(repeating: item.stamps[0], count: 64)
            return item
        }
        let results = try await submit(items, key)
        #expect(results.first?.error == "" && results.first?.receipt.refused == "")
        #expect(results.count == 16 && results.last?.error.hasPrefix("busy") == true)
    }

    private func submit(
        _ items: [WireSubmitItem], _ key: WalletKey
    ) async throws -> [WireSubmitResult] {
        var request = WireSubmitRequest()
        request.items = items
        let answer = try await SharedServer.server.send(
            "POST", "/api/v1/ledger/main/transactions", as: .wallet(key),
            headers: [("content-type", "application/x-protobuf")], body: Wire.encode(request))
        return try Wire.decode(
            WireSubmitResponse.self, from: answer.body, what: "response", limitBytes: 1 << 20
        ).results
    }

    @Test func accessLogIsHiddenFromOtherPatients() async throws {
        let server = try SharedServer.server
        let own = WalletKey.generate()
        let other = WalletKey.generate()
        let id = try await patient(server, of: try await server.enrol(own, roles: [.patient]))
        let curious = try await server.enrol(other, roles: [.patient])
        for path in ["/patients/\(id)/access", "/patients/\(id)/access/list"] {
            #expect(try await server.send("GET", path, as: .wallet(other)).status == 403, "\(path)")
        }
        // Whose records they are sees that somebody tried.
        let seen = try await server.send("GET", "/fhir/AuditEvent?patient=\(id)", as: .wallet(own))
        let entries = try #require(seen.json["entry"] as? [[String: Any]], "\(seen.text)")
        let refused = entries.compactMap { $0["resource"] as? [String: Any] }
            .filter { $0["outcome"] as? String == "4" }
        #expect(refused.count == 2 && "\(refused)".contains("\(curious)"), "\(seen.text)")
        // Who acts for them sees the same.
        let guardian = WalletKey.generate()
        let acting = try await server.enrol(guardian, roles: [.guardian])
        let related = try await server.send(
            "POST", "/fhir/RelatedPerson",
            json: #"{"resourceType":"RelatedPerson","patient":{"reference":"Patient/\#(id)"},"#
                + #""relationship":[{"coding":[{"code":"GUARD"}]}],"period":{"end":"2099"},"#
                + #""identifier":[{"system":"urn:cairn:person","value":"\#(acting)"}]}"#)
        #expect(related.status == 201, "\(related.text)")
        for path in ["/patients/\(id)/access", "/fhir/AuditEvent?patient=\(id)"] {
            let shown = try await server.send("GET", path, as: .wallet(guardian))
            #expect(shown.status == 200 && shown.text.contains("\(curious)"), "\(shown.text)")
        }
        // Names and departments tell too much to a guardian who does not see everything.
        let narrowed = try await server.send(
            "POST", "/fhir/RelatedPerson",
            json: #"{"resourceType":"RelatedPerson","patient":{"reference":"Patient/\#(id)"},"#
                + #""relationship":[{"coding":[{"code":"GUARD"}]}],"period":{"end":"2099"},"#
                + #""identifier":[{"system":"urn:cairn:person","value":"\#(acting)"}],"#
                + #""extension":[{"url":"urn:cairn:guardian-scope","extension":"#
                + #"[{"url":"except","valueCode":"psy"}]}]}"#)
        #expect(narrowed.status == 201, "\(narrowed.text)")
        for path in ["/patients/\(id)/access", "/fhir/AuditEvent?patient=\(id)"] {
            let shown = try await server.send("GET", path, as: .wallet(guardian))
            #expect(shown.status == 200 && !shown.text.contains("\(curious)"), "\(shown.text)")
        }
        // The curious find what clients stored, as before: of this patient, nothing.
        let found = try await server.send(
            "GET", "/fhir/AuditEvent?patient=\(id)", as: .wallet(other))
        #expect(found.status == 200 && found.json["total"] as? Int == 0, "\(found.text)")
        let unknown = try await server.send(
            "GET", "/fhir/AuditEvent?patient=\(id)&_sort=date", as: .wallet(own))
        #expect(unknown.status == 400, "\(unknown.text)")
    }
}
