import CairnKit
@testable import NodeTestSupport
import Testing

/// What one person, one key or one link must not be enough for.
@Suite(.features) struct SinglePowerTests {
    private let subject = #","subject":{"reference":"Patient/41"}"#

    private func put(_ reference: String, _ more: String, as person: TestPerson) async throws -> Int
    {
        let parts = reference.split(separator: "/")
        return try await person.put(
            "/fhir/" + reference,
            json: #"{"resourceType":"\#(parts[0])","id":"\#(parts[1])"\#(more)}"#
        ).status
    }

    private func member(_ member: TestMember) -> String {
        #""actor":[{"reference":{"identifier":"#
            + #"{"system":"urn:cairn:member","value":"\#(member.id)"}}}]"#
    }

    @Test func breakGlassIsForCareProvidersAndStolenKeysConsentIsVoid() async throws {
        try await TestNetwork.with(["Clinic", "Insurer"]) { net in
            let patient = try await net[0].enrolPatient("41", identifiers: #",{"value":"4711"}"#)
            try await net[0].put("Condition", "c", subject + #","code":{"text":"Gout"}"#)
            let first = net[0].administrator
            let other = net[1].administrator
            #expect(try await first.get("/api/v1/checks").shows("even an insurer"))
            let vote = PeopleCommand.nameAuthorities(
                attribute: CareProviders.attribute, members: [net[0].id])
            try await first.stamp("people", vote.bytes, version: vote.version, approvedBy: [other])
            try await net.agree()
            let refused = try await other.byOwnKey.post(
                "/api/v1/emergencies",
                form: [
                    "identifier": "4711", "name": "Reed", "reason": "other",
                    "custodian": "\(net[0].id)",
                ])
            #expect(refused.status == 403 && refused.shows("care provider"))

            let consent = try await patient.consent(
                about: "41", #""type":"permit","# + member(net[1]))
            try await other.wait("/fhir/Condition", for: "Gout")
            let key = try patient.wallet.defaultKey.signingKey.publicKey().id
            let path = "/api/v1/stolen-keys/\(key)"
            #expect(try await first.send("POST", path).status == 409)
            try await first.stamp(
                "people", PeopleCommand.revokeKey(person: patient.id, key: key).bytes)
            #expect(try await net[0].enrol(.nurse).send("POST", path).status == 404)
            #expect(try await first.send("POST", path).shows("consent for Insurer", "\(consent)"))
            try await net.eventually("the copies are closed") {
                try await !other.get("/fhir/Condition").shows("Gout")
            }
            #expect(
                try await net[0].enrol(.privacyOfficer).get("/api/v1/consents?subject=41").shows(
                    #""inactive""#))
            try await net.restart(net[0])
            #expect(net[0].node.access.rules.isVoid(consent))
        }
    }

    @Test func linkingAnAccountIsRestrictedAndNotifiesThePatient() async throws {
        try await TestNetwork.with(["Clinic"]) { net in
            let patient = try await net[0].enrolPatient("41")
            let stranger = try await net[0].enrol(.patient)
            let nurse = try await net[0].enrol(.nurse)
            let clerk = try await net[0].enrol(.registrationClerk)
            let mother = try await net[0].enrol(.guardian)
            try await net[0].put("Condition", "c", subject)
            let both = patient.identifier.dropLast() + "," + stranger.identifier.drop { $0 != "{" }
            #expect(try await put("Patient/41", String(both), as: clerk) == 403)
            #expect(
                try await put("Patient/41", patient.identifier + #","active":true"#, as: clerk)
                    == 200)
            _ = try await net[0].enrolPatient("7")
            let merged = #","link":[{"type":"replaced-by","other":{"reference":"Patient/7"}}]"#
            #expect(try await put("Patient/41", patient.identifier + merged, as: clerk) == 403)
            func guardian(until year: Int) -> String {
                mother.identifier
                    + #","patient":{"reference":"Patient/41"},"period":{"end":"\#(year)"},"#
                    + #""relationship":[{"coding":[{"code":"MTH"}]}]"#
            }
            for (year, author, status) in [
                (2090, nurse, 403), (2090, net[0].administrator, 201), (2091, nurse, 403),
                (2089, nurse, 200),
            ] {
                #expect(
                    try await put("RelatedPerson/m", guardian(until: year), as: author) == status)
            }
            try await mother.save("/patients/41/messages", ["text": "Hello"])
            try await patient.wait(
                "/inbox", for: "Another account was given access", "A guardian wrote")

            try await net[0].put("Patient", "42")
            try await net[0].put("Condition", "d", subject.replacing("41", with: "42"))
            for author in [clerk, nurse] {
                #expect(
                    try await put("Patient/42", merged.replacing("/7", with: "/41"), as: author)
                        == 403)
            }
            let page = try await nurse.save(
                "/patients/42/accounts/patient", ["account": "\(stranger.id)"])
            #expect(try await nurse.post(page).status == 409)
            try await clerk.save(page)
            #expect(try await stranger.get("/fhir/Condition/d").status == 200)

            let officer = try await net[0].enrol(.privacyOfficer)
            let plain = try await patient.save("/patients/41/messages", ["text": "A cough"])
            let hidden = try await patient.save("/patients/41/messages", ["text": "My HIV test"])
            try await officer.sign(officer.post("/setup/sensitive", form: ["readers": "consent"]))
            #expect(try await net[0].administrator.get("/setup").shows("need consent"))
            #expect(try await [nurse.get(plain).status, nurse.get(hidden).status] == [200, 404])
            #expect(try await net[0].administrator.get(hidden).status == 200)
            try await officer.label("Communication", String(plain.suffix(32)), as: "psy")
            #expect(try await nurse.get(plain).status == 404)
            let download = try await patient.get("/patients/41/download")
            #expect(download.shows("A cough", "My HIV test") && !download.shows("Hello"))
        }
    }

    @Test func anOrderCarriesNoOlderResultAndNoAttachmentPastAnObjection() async throws {
        try await TestNetwork.with(["Clinic", "Laboratory"]) { net in
            let patient = try await net[0].enrolPatient("41")
            let result = subject + #","status":"final","code":{"text":"Swab"}"#
            let technician = net[1].administrator
            #expect(try await put("Observation/old", result, as: technician) == 201)
            try await net[0].put("Condition", "c", subject + #","code":{"text":"Gout"}"#)
            try await net[0].put(
                "Organization", "lab",
                #","identifier":[{"system":"urn:cairn:member","value":"\#(net[1].id)"}]"#)
            let order = try await net[0].put(
                "ServiceRequest", "o",
                subject + #","status":"active","intent":"order","#
                    + #""performer":[{"reference":"Organization/lab"}],"#
                    + #""supportingInfo":[{"reference":"Condition/c"}]"#)
            try await technician.wait("/fhir/Condition", for: "Gout")
            let linked = result + #","basedOn":[{"reference":"ServiceRequest/\#(order)"}]"#
            #expect(try await put("Observation/old", linked, as: technician) == 403)
            #expect(
                try await put(
                    "DiagnosticReport/r", linked + #","result":[{"reference":"Observation/old"}]"#,
                    as: technician) == 403)
            #expect(try await put("Observation/new", result, as: technician) == 201)
            #expect(try await put("Observation/new", linked, as: net[1].enrol(.nurse)) == 403)
            #expect(try await put("Observation/new", linked, as: technician) == 200)
            try await net[0].administrator.wait("/fhir/Observation", for: "Swab")
            #expect(try await put("Observation/new", result, as: technician) == 200)
            try await net.eventually("the unlinked result is closed") {
                try await !net[0].administrator.get("/fhir/Observation").shows("Swab")
            }
            try await patient.consent(about: "41", #""type":"deny","# + member(net[1]))
            try await net.eventually("the attachment is closed") {
                try await !technician.get("/fhir/Condition").shows("Gout")
            }
            #expect(try await technician.get("/fhir/ServiceRequest/\(order)").status == 200)

            try await net[0].put("Patient", "ada", #","name":[{"family":"Reed","given":["Ada"]}]"#)
            let file = "mrn,name,dob,date,weight_kg\nX9,\"Reed, Ada\",1980-02-03,2024-03-09,heavy\n"
            let queued = try await net[0].administrator.send(
                "POST", "/api/v1/imports", body: Array(file.utf8))
            let officer = try await net[0].enrol(.privacyOfficer)
            let error = await #expect(throws: SharingParty.Refused.self) {
                try await officer.erase(.subject("ada"))
            }
            #expect(error?.reason.contains("unmatched") == true)
            _ = try await officer.erase(
                .record("Task/intake-\(try #require(queued.json.at("items.queue_id")))"))
            _ = try await officer.erase(.subject("ada"))
        }
    }
}
