import ClientKit
import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import TestSupport
import Testing

/// Somebody with an invitation's link and a device.
struct Invitee {
    static let birthDate = "1980-05-17"

    let server: TestServer
    let id: String
    var secret: String
    var device: SoftAuthenticator

    var path: String { "/accounts/\(id)" }

    init(by staff: OfficerPageTests.User, _ form: String, _ fields: [String: String] = [:])
        async throws
    {
        let page = try await staff.post(form, fields).text
        let link = try #require(
            page.firstMatch(of: /invitations\/(\w+)#invitation=(\w+)/), "\(page)")
        #expect(!page.contains("Ada ") && !page.contains("born"))
        server = staff.server
        id = String(link.1)
        secret = String(link.2)
        device = try SoftAuthenticator()
    }

    func answer(born date: String = birthDate) async throws -> TestResponse {
        let fields = [
            "invitation": secret, "birth-date": date, "relying-party": device.party.id,
            "key": "webauthn:\(Base64.encodeURL(try device.publicKey().bytes))",
            "origin": device.party.origins[0],
        ]
        return try await OfficerPageTests.post("/invitations/\(id)", fields, server, as: .none)
    }

    func code() async throws -> [String: String] {
        let answer = try await answer()
        return ["code": try #require(answer.json["code"] as? String, "\(answer.text)")]
    }

    func confirm(by staff: OfficerPageTests.User) async throws {
        try await staff.sign(path, code())
        let finished = try await staff.post("\(path)/finish", code())
        try #require(finished.status == 204, "\(finished.text)")
    }

    func logIn() async throws -> TestResponse {
        let drawn = try await server.send("GET", "/console/challenge").json["challenge"] as? String
        return try await SessionTests.logIn(
            device, as: try #require(Identifier(hex: id)), to: drawn ?? "", server)
    }

    func get(_ path: String) async throws -> TestResponse {
        let cookie = try #require(try await logIn().headers["set-cookie"]).prefix { $0 != ";" }
        return try await server.send(
            "GET", path, as: TestServer.Credential.none, headers: [("cookie", String(cookie))])
    }
}

/// Invitations, restored access and the first administrator's passkey.
@Suite(.serialized, .sharedServer) struct AccountTests {
    private typealias User = OfficerPageTests.User

    private func user(_ role: Role) async throws -> User {
        try await User(role, at: SharedServer.server)
    }

    /// Registers a patient, and returns the path of the chart's accounts.
    private func chart(_ id: String, _ more: String = "") async throws -> String {
        let patient = """
            {"resourceType":"Patient","id":"\(id)","name":[{"text":"Ada \(id)"}],\(more)
            "identifier":[{"value":"mrn-\(id)"}],"birthDate":"\(Invitee.birthDate)"}
            """
        let server = try SharedServer.server
        try #require(await server.send("PUT", "/fhir/Patient/\(id)", json: patient).status == 201)
        return "/patients/\(id)/accounts"
    }

    @Test func aLinkOpensNothingUntilTwoOfStaffSignForTheCode() async throws {
        let clerk = try await user(.registrationClerk)
        let nurse = try await user(.nurse)
        _ = try await chart("other")
        let chart = try await chart("own")
        let ada = try await Invitee(by: clerk, "\(chart)/patient")
        let code = try await ada.code()
        #expect(try await ada.logIn().text.contains("not been activated"))
        var stranger = ada
        stranger.device = try SoftAuthenticator()
        #expect(try await stranger.answer().text.contains("used already"))

        #expect(try await user(.pharmacist).get(ada.path).status == 404)
        #expect(try await nurse.post(ada.path, ["code": "000000"]).status == 422)
        #expect(try await nurse.post("\(ada.path)/finish", code).status == 409)
        #expect(try await nurse.get("/home").text.contains(ada.path))
        try await ada.confirm(by: clerk)
        #expect(try await ada.logIn().status == 403)
        // The browser fails after the signature, and the nurse enters the code again.
        #expect(try await nurse.sign(ada.path, code).contains("Ada own (born 1980-05-17)"))
        #expect(try await nurse.post(ada.path, code).status == 204)
        #expect(try await ada.answer().json["isActive"] as? Bool == true)
        #expect(try await ada.get("/patients/own").status == 200)
        #expect(try await ada.get("/patients/other").status == 403)
        #expect(try await !ada.get("/home").text.contains("was restored"))
        #expect(try await nurse.post("\(chart)/patient", [:]).status == 409)

        #expect(try await !ada.get("/home").text.contains("no access to a record"))
        try await clerk.endAccess(of: ada.id, chart)
        #expect(try await ada.get("/home").text.contains("no access to a record"))
        #expect(try await ada.get("/patients/own").status == 403)
        #expect(try await nurse.post("\(ada.path)/finish", code).status == 404)
        #expect(try await ada.server.send("GET", "/fhir/Patient/own").text.contains("mrn-own"))

        let second = try await Invitee(by: nurse, "\(chart)/patient")
        try await second.confirm(by: nurse)
        #expect(try await nurse.post(second.path, second.code()).text.contains("Another member"))
        #expect(try await second.logIn().status == 403)
        try await nurse.sign("\(second.path)/withdraw", [:])
    }

    @Test func aDeadLinkSaysWhy() async throws {
        let nurse = try await user(.nurse)
        let form = try await chart("dead") + "/patient"
        let guessed = try await Invitee(by: nurse, form)
        #expect(try await guessed.answer(born: "").json["needsBirthDate"] as? Bool == true)
        for status in [422, 422, 422, 422, 403] {
            #expect(try await guessed.answer(born: "1980-05-18").status == status)
        }
        #expect(try await guessed.answer().text.contains("locked"))
        #expect(try await nurse.get(guessed.path).text.contains("right chart"))

        let replaced = try await Invitee(by: nurse, form)
        var last = try await Invitee(by: nurse, form)
        #expect(try await replaced.answer().text.contains("withdrawn"))
        let code = try await last.code()
        for staff in [nurse, try await user(.nurse)] { try await staff.sign(last.path, code) }
        #expect(try await nurse.post("\(last.path)/withdraw", [:]).status == 204)
        #expect(try await nurse.post("\(last.path)/finish", code).status == 409)
        #expect(try await last.get("/patients/dead").status == 403)
        last.secret = replaced.secret
        #expect(try await last.answer().text.contains("incomplete"))

        let late = try await Invitee(by: nurse, form)
        nurse.server.ahead.turn(toMinutes: 7 * 24 * 60)
        let answer = try await late.answer()
        nurse.server.ahead.turn(toMinutes: 0)
        #expect(answer.text.contains("expired"))
        let deceased = try await chart("deceased", #""deceasedBoolean":true,"#)
        for form in ["patient", "guardian"] {
            #expect(try await nurse.post("\(deceased)/\(form)", [:]).status == 409)
        }
    }

    @Test func aGuardianGetsTheChosenScopeAndCanBeRestored() async throws {
        let clerk = try await user(.registrationClerk)
        let sibling = try await chart("sibling")
        let nurse = try await user(.nurse)
        let chart = try await chart("ward")
        var fields = ["name": "Grace", "relationship": "PRN", "until": "2001-01-01"]
        #expect(try await nurse.post("\(chart)/guardian", fields).status == 422)
        fields["until"] = "2999-01-01"
        #expect(try await nurse.post("\(chart)/guardian", fields).text.contains("For an adult"))
        fields["relationship"] = "GUARD"
        let mistyped = try await Invitee(by: nurse, "\(chart)/guardian", fields)
        let grace = try await Invitee(by: nurse, "\(chart)/guardian", fields)
        #expect(try await mistyped.answer().text.contains("withdrawn"))
        for staff in [nurse, clerk] { try await grace.confirm(by: staff) }
        #expect(try await grace.get("/patients/ward").status == 200)
        let related = try await nurse.server.send("GET", "/fhir/RelatedPerson?patient=ward").text
        #expect(related.contains(#""valueCode":"psy""#) && related.contains(#""valueCode":"read""#))

        fields["account"] = grace.id
        #expect(try await nurse.post("\(chart)/guardian", fields).text.contains("here already"))
        for (name, status) in [("Gwen", 422), ("Grace", 204)] {
            fields["name"] = name
            #expect(try await nurse.post("\(sibling)/guardian", fields).status == status)
        }
        let listed = try await clerk.get(sibling).text
        let ward = String(try #require(listed.firstMatch(of: /\/accounts\/\w{32}/)).0)
        #expect(try await nurse.post(ward, [:]).status == 409)
        #expect(try await grace.get("/patients/sibling").status == 403)
        #expect(try await clerk.get(ward).text.contains("Add to their account"))
        for status in [204, 409] { #expect(try await clerk.post(ward, [:]).status == status) }

        let again = try await Invitee(by: nurse, "\(grace.path)/invite")
        #expect(try await nurse.get(again.path).text.contains("Grace, guardian of Ada "))
        for staff in [nurse, clerk] {
            try await again.confirm(by: staff)
        }
        #expect(try await again.get("/home").text.contains("Your access was restored"))
        #expect(try await again.get("/patients/ward").status == 200)
        try await nurse.endAccess(of: grace.id, chart)
        #expect(try await again.get("/patients/ward").status == 403)
        #expect(try await again.get("/patients/sibling").status == 200)
        #expect(try await grace.logIn().status == 403)
    }

    @Test func twoOfStaffRestoreADoctorWhoIsTold() async throws {
        let nurse = try await user(.nurse)
        let doctor = try await user(.practitioner)
        let phone = try await SessionTests.browser(nurse.server, as: .wallet(doctor.key))
        let administrator = User(administratorOf: nurse.server)
        let form = "/accounts/\(doctor.person)/invite"
        #expect(try await nurse.post(form, [:]).status == 404)
        let stopped = try await Invitee(by: administrator, form)
        try await stopped.confirm(by: administrator)
        #expect(try await doctor.post("\(stopped.path)/withdraw", [:]).status == 204)
        let state = nurse.server.node.engine.state
        let proposal = try #require(try state.proposals().first { $0.1.standing == .pending }).0
        let late = try nurse.server.stamped(
            Act.approve(proposal), of: "approvals", by: nurse.person, nurse.key)
        #expect(
            try await nurse.server.submit(late, as: .wallet(nurse.key)).error.contains("no open"))
        try await administrator.sign("\(stopped.path)/withdraw", [:])
        #expect(try state.proposal(proposal)?.standing == .refused)
        #expect(try await nurse.post(form, [:]).status == 403)

        let lost = try await Invitee(by: administrator, form)
        #expect(try await user(.nurse).post(lost.path, lost.code()).text.contains("three days"))
        try await lost.confirm(by: nurse)
        #expect(try await phone.send("GET", "/fhir/Patient").status == 200)
        #expect(try await nurse.post(lost.path, lost.code()).status == 422)
        #expect(try await lost.logIn().status == 403)
        #expect(try await doctor.get("/inbox").text.contains("adding a key for you"))
        #expect(try await !administrator.get("/votes").text.contains(#"value="approve""#))
        try await lost.confirm(by: administrator)
        #expect(try await lost.get("/keys").text.contains("with this key.</div><div>Added by"))
        let home = try await lost.get("/home").text
        #expect(home.contains("was restored") && home.contains("\(nurse.person)".prefix(8)))
        _ = try await Invitee(by: administrator, form)
        #expect(try await lost.get("/home").text.contains("was restored"))
        #expect(try await phone.send("GET", "/fhir/Patient").status == 401)
        let alone = try await administrator.post("/accounts/\(administrator.person)/invite", [:])
        #expect(alone.status == 409 && alone.text.contains("wallet file"))
        #expect(try await administrator.get("/setup").text.contains("cannot restore your access"))
    }

    @Test func anAdministratorOpensAChartAloneOnlyAsAClinicianAndOnRecord() async throws {
        let clerk = try await user(.registrationClerk)
        let nurse = try await user(.nurse)
        let server = clerk.server
        let manager = try await user(.registrationClerk)
        let founder = User(administratorOf: server)
        try await founder.sign("/people/\(manager.person)/grant", ["role": "administrator"])
        let officer = try await user(.privacyOfficer)
        _ = try await server.submit(
            server.stamped(
                LedgerSetting.leastPrivilege(true).bytes, of: "settings", by: officer.person,
                officer.key),
            as: .wallet(officer.key))
        let ada = try await Invitee(by: manager, chart("managed") + "/patient")
        try await ada.confirm(by: manager)
        _ = try await clerk.post(ada.path, ada.code())
        #expect(try await manager.get(ada.path).text.contains("nurse must now enter the code"))
        let linked = """
            {"resourceType":"Patient","id":"managed",
            "identifier":[{"system":"urn:cairn:person","value":"\(ada.id)"}]}
            """
        let put = try await server.send(
            "PUT", "/fhir/Patient/managed", as: .wallet(manager.key), json: linked)
        #expect(put.status == 403 && put.text.contains("not a clinician"))
        #expect(try await ada.get("/patients/managed").status == 403)
        #expect(try await nurse.post(ada.path, ada.code()).status == 204)
        #expect(try await ada.get("/patients/managed").status == 200)

        let alone = try await Invitee(by: founder, chart("alone") + "/patient")
        try await alone.confirm(by: founder)
        #expect(try await alone.get("/patients/alone").status == 200)
        let log = try await officer.get("/fhir/AuditEvent?patient=alone&_format=json").text
        #expect(log.contains(alone.id) && log.contains("\(founder.person)"))
    }

    /// The routes and the stored link are those of 0.5.0.
    @Test func keyRegisteredByOneAdministratorHasAWaitingPeriod() async throws {
        let nurse = try await user(.nurse)
        let administrator = User(administratorOf: nurse.server)
        let change = "/people/\(nurse.person)/change"
        let lost = try await Invitee(by: administrator, change, ["do": "invite"])
        #expect(try await lost.code() == lost.code())
        var stranger = lost
        stranger.device = try SoftAuthenticator()
        #expect(try await stranger.answer().status == 403)
        try await administrator.sign(change, ["do": "register"])
        #expect(try await lost.answer().json["isActive"] as? Bool == false)
        let refused = try await lost.logIn()
        #expect(refused.status == 403 && refused.text.contains("waiting period"))
    }

    @Test func theNodeRegistersOnlyTheFoundersFirstPasskey() async throws {
        let server = try SharedServer.server
        func isRegistered(from browser: SessionTests.Browser?) async throws -> Bool {
            let key = try SoftAuthenticator().publicKey()
            let body =
                "key=webauthn:\(Base64.encodeURL(key.bytes))&relying-party=hospital.example"
                + "&origin=https://hospital.example"
            let session = browser.map { [("cookie", $0.cookie), ("x-cairn-guard", $0.guardToken)] }
            let credential: TestServer.Credential =
                browser == nil ? .token(try await server.token()) : .none
            let answer = try await server.send(
                "POST", "/key-requests", as: credential,
                headers: [("content-type", "application/x-www-form-urlencoded")] + (session ?? []),
                body: Array(body.utf8))
            try #require(answer.status == 200, "\(answer.text)")
            return try server.node.people.holder(ofKey: key.id) != nil
        }
        let other = try await SessionTests.browser(server, as: .wallet(user(.administrator).key))
        for browser in [nil, other] { #expect(try await !isRegistered(from: browser)) }
        let old = try await SessionTests.browser(server)
        server.ahead.turn(toMinutes: 20)
        _ = try await old.send("GET", "/keys")
        server.ahead.turn(toMinutes: 31)
        #expect(try await !isRegistered(from: old))
        server.ahead.turn(toMinutes: 0)
        let fresh = try await SessionTests.browser(server)
        for expected in [true, false] { #expect(try await isRegistered(from: fresh) == expected) }
    }
}
