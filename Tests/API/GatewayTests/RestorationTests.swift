import ClientKit
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import TestSupport
import Testing

/// Same-day access for those whom two signatures alone do not restore.
struct RestorationTests {
    private typealias User = OfficerPageTests.User

    @Test func trusteesAndASoleAdministratorLockNobodyOut() async throws {
        let time = TestServer.Ahead()
        try await TestServer.withStop(skipped: time) { server, _ in
            let founder = User(administratorOf: server)
            let nurse = try await User(.nurse, at: server)
            let doctor = try await User(.practitioner, at: server)
            let ada = try await User(.patient, at: server)
            for user in [doctor, ada] {
                try await submit(
                    .planRecovery(
                        person: user.person, trustees: [nurse.person], members: [], needed: 1,
                        delayMs: 86_400_000), by: user)
            }
            try await submit(
                .grantAttribute(person: doctor.person, name: "unit", value: "icu"), by: founder)
            time.turn(toMinutes: 4 * 24 * 60)
            try await restore(doctor, by: founder, nurse)
            try await inviteAgain(ada, by: founder)
            try await addPasskeyWithWallet(founder)
            try await founder.sign("/people/\(nurse.person)/grant", ["role": "administrator"])
            _ = try await User(.nurse, at: server)
            #expect(try await founder.get("/setup").text.contains("cannot restore your access"))
            time.turn(toMinutes: 8 * 24 * 60)
            #expect(try await founder.get("/setup").text.contains("can restore your access"))
        }
    }

    private func submit(_ change: PeopleCommand, by user: User) async throws {
        let item = try user.server.stamped(
            change.bytes, of: "people", version: 5, by: user.person, user.key)
        let result = try await user.server.submit(item, as: .wallet(user.key))
        try #require(result.error + result.receipt.refused == "")
    }

    private func restore(_ doctor: User, by founder: User, _ nurse: User) async throws {
        let form = "/accounts/\(doctor.person)/invite"
        #expect(try await nurse.post(form, [:]).status == 404)
        #expect(try await founder.sign(form, [:]).contains("Remove the trustees"))
        let lost = try await Invitee(by: founder, form)
        for staff in [founder, nurse] { try await lost.confirm(by: staff) }
        #expect(try await lost.get("/patients").status == 200)
        #expect(try doctor.server.node.people.person(doctor.person)?.attributes == ["unit=icu"])
        try await founder.sign("/people/\(doctor.person)/change", ["do": "suspend"])
        #expect(try await founder.post(form, [:]).text.contains("staff under People"))
    }

    private func inviteAgain(_ ada: User, by founder: User) async throws {
        let patient = """
            {"resourceType":"Patient","id":"ada",
            "identifier":[{"system":"urn:cairn:person","value":"\(ada.person)"}]}
            """
        _ = try await ada.server.send(
            "PUT", "/fhir/Patient/ada", as: .wallet(founder.key), json: patient)
        let refused = try await founder.post("/accounts/\(ada.person)/invite", [:])
        #expect(refused.text.contains("chosen trustees") && refused.text.contains("End access"))
        try await founder.endAccess(of: "\(ada.person)", "/patients/ada/accounts")
        let new = try await Invitee(by: founder, "/patients/ada/accounts/patient")
        try await new.confirm(by: founder)
        #expect(try await new.get("/patients/ada").status == 200)
    }

    private func addPasskeyWithWallet(_ founder: User) async throws {
        let device = try SoftAuthenticator()
        let fields = [
            "key": "webauthn:\(Base64.encodeURL(try device.publicKey().bytes))",
            "relying-party": device.party.id, "origin": device.party.origins[0],
        ]
        _ = try await founder.post("/key-requests", fields)
        try await founder.sign("/people/\(founder.person)/change", ["do": "register"])
        #expect(try founder.server.node.people.holder(ofKey: device.publicKey().id) != nil)
    }
}

extension OfficerPageTests.User {
    func endAccess(of person: String, _ chart: String) async throws {
        let warning = try await post(chart, ["person": person]).text
        let digest = try #require(warning.firstMatch(of: /value="(\w{64})"/), "\(warning)").1
        let ended = try await post(chart, ["person": person, "confirmed": "\(digest)"])
        #expect(ended.status == 204, "\(ended.text)")
    }
}
