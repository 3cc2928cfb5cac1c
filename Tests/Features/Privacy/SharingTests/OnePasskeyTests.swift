import AccessPolicy
import ClientKit
import Contracts
import FHIR
import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import TestSupport
import Testing

@testable import NodeTestSupport

/// A patient of the hospital connects the clinic with her passkey, and never opens its console.
@Suite(.features) struct OnePasskeyTests {
    private static func born(_ date: String, _ given: String) -> String {
        #","birthDate":"\#(date)","name":[{"family":"Quill","given":["\#(given)"]}]"#
    }

    private func patient(_ id: String, _ details: String, _ network: TestNetwork) async throws
        -> PasskeyHolder
    {
        try await PasskeyHolder(network[0].enrolPatient(id, details), of: id, with: network[1])
    }

    @Test func sheHasOneRecordOneAccessLogAndAllHerCodes() async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let clinic = network[1]
            let details = Self.born("1980-02-03", "Ada")
            let ada = try await patient("ada", details, network)
            let clerk = try await clinic.enrol(.registrationClerk)
            let doctor = try await clinic.enrol(.practitioner, name: "Dr. Lee")
            try await clinic.put("Patient", "c", details)
            try await prescribe(by: doctor)
            #expect(try await ada.reconnect().shows("does not know your account"))

            let invitation = try await FrontDeskInvitation(
                by: clerk, "/patients/c/accounts/patient")
            let code = try #require(try await ada.accept(invitation).json.at("code"))
            #expect(try await ada.reconnect().status == 403)
            #expect(try await clerk.page(invitation.path).contains("(born 1980-02-03) at Hospital"))
            // The link does not show the code to whoever else has it.
            let asked = try await clerk.post(
                "/invitations/\(invitation.person)", form: ["invitation": invitation.secret])
            #expect(asked.status == 403 && !asked.shows(code))
            try await ada.connect(by: invitation, confirmedBy: clerk, doctor)
            #expect(try await ada.accept(invitation).json["isActive"]?.bool == true)

            try await ada.person.wait("/patients/ada/download", for: "Amoxicillin")
            _ = try await doctor.page("/fhir/MedicationRequest/m")
            try await ada.person.wait("/patients/ada/access-log", for: "Dr. Lee", "Clinic")
            let path = try await collectCode(as: ada.person, from: doctor)
            #expect(try await !network[0].administrator.get(path).shows("RX1"))
            #expect(try await ada.person.page("/prescriptions?copies=0").contains(path))
            #expect(try await !ada.person.page("/prescriptions?copies=1").contains(path))
            #expect(try await ada.person.get("/prescriptions?copies=-1").status == 400)
            try await network.stop(clinic)
            #expect(try await ada.person.page("/prescriptions").contains("Clinic did not answer"))
        }
    }

    @Test func sheSeesWhatHerHomeReportsToTheClinicAndIsToldWhenThatLeaves() async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let hospital = network[0]
            let clinic = network[1]
            let details = Self.born("1980-02-03", "Ada")
            let ada = try await patient("ada", details, network)
            let ben = try await hospital.enrolPatient("ben", details)
            let copy = try await clinic.put("Patient", "c", details)
            let staff = clinic.administrator
            try await prescribe(by: staff)
            try await ada.connect(
                by: FrontDeskInvitation(by: staff, "/patients/c/accounts/patient"),
                confirmedBy: staff)
            try await ada.person.wait("/prescriptions", for: "Amoxicillin")
            try await clinic.share(patient: "c", with: hospital)
            try await hospital.administrator.wait("/fhir/Patient/\(copy)", for: "Quill")
            try await hospital.put(
                "Observation", "k",
                #","status":"final","code":{"text":"Potassium"},"valueString":"high","#
                    + #""subject":{"reference":"Patient/\#(copy)"}"#)
            try await ada.person.wait("/fhir/Observation?patient=ada", for: "Potassium")
            #expect(try await ben.get("/fhir/Observation/k").status == 404)

            try await staff.stamp("members", Act.strike(clinic.id), version: 3)
            try await ada.person.wait("/inbox", for: "/departures")
            #expect(try await !ben.page("/inbox").contains("/departures"))
            let codes = try await ada.person.page("/prescriptions")
            #expect(codes.contains("Clinic has left") && !codes.contains("did not answer"))
            #expect(try await !ada.person.page(ada.sharing).contains("Disconnect"))
        }
    }

    @Test func sheIsToldOfWhatALaboratoryReportsToTheClinic() async throws {
        try await TestNetwork.with(["Hospital", "Clinic", "Laboratory"]) { network in
            let staff = network[1].administrator
            let laboratory = network[2]
            let details = Self.born("1980-02-03", "Ada")
            let ada = try await patient("ada", details, network)
            let copy = try await network[1].put("Patient", "c", details)
            try await ada.connect(
                by: FrontDeskInvitation(by: staff, "/patients/c/accounts/patient"),
                confirmedBy: staff)
            let notice = "Clinic has results or dispensing records from Laboratory"
            #expect(try await !ada.person.page("/patients/ada/test-results").contains(notice))

            let technician = try await laboratory.enrol(.laboratoryTechnician)
            let form = ["test": "24321-2", "priority": "routine", "performer": "\(laboratory.id)"]
            let order = try await network.value("the clinic knows the laboratory") {
                try await staff.post("/new-order/c", form: form).location
            }
            try await technician.wait("/worklist", for: order)
            try await laboratory.put(
                "Observation", "k",
                #","status":"final","code":{"text":"Potassium"},"valueString":"high","#
                    + #""basedOn":[{"reference":"ServiceRequest/\#(order.suffix(32))"}],"#
                    + #""subject":{"reference":"Patient/\#(copy)"}"#)
            for page in ["test-results", "medicines", "download"] {
                try await ada.person.wait("/patients/ada/" + page, for: notice)
            }
        }
    }

    private func prescribe(by doctor: TestPerson) async throws {
        let reply = try await doctor.put(
            "/fhir/MedicationRequest/m",
            json: """
                {"resourceType":"MedicationRequest","id":"m","status":"active","intent":"order",
                "subject":{"reference":"Patient/c"},"dosageInstruction":[{"text":"500 mg tid"}],
                "medicationCodeableConcept":{"text":"Amoxicillin 500 mg capsules"},
                "dispenseRequest":{"quantity":{"value":21,"unit":"capsule"}}}
                """)
        try #require(reply.status == 201, "\(reply.text)")
    }

    /// Returns the path of the prescription at home.
    private func collectCode(as patient: TestPerson, from doctor: TestPerson) async throws -> String
    {
        let list = try await patient.wait("/prescriptions", for: "Amoxicillin", "Clinic").text
        let path = String(try #require(list.firstMatch(of: /\/prescriptions\/\w+/)).0)
        let token = String(try #require(try await patient.page(path).firstMatch(of: /RX1\w{64}/)).0)
        #expect(try await doctor.page("/prescriptions/m").contains(token))
        try await doctor.save("/prescriptions/m/cancel")
        let cancelled = try await patient.page(path)
        #expect(cancelled.contains("Cancelled") && !cancelled.contains(token))
        return path
    }

    /// The rule: exactly her current keys at home change her rules at the clinic, and the ledger
    /// gets none of their signatures there.
    @Test func onlyHerCurrentPasskeysSignForTheClinic() async throws {
        var random = SeededGenerator(announcing: #function)
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let clinic = network[1]
            let details = Self.born("1980-02-03", "Ada")
            var ada = try await patient("ada", details, network)
            try await clinic.put("Patient", "c", details)
            let staff = clinic.administrator
            let invitation = try await FrontDeskInvitation(
                by: staff, "/patients/c/accounts/patient")
            try await ada.connect(by: invitation, confirmedBy: staff)
            var valid = [ada.device]
            var invalid = [
                try await patient("ben", details, network).device, try SoftAuthenticator(),
            ]
            var rules: [Digest] = []
            for _ in 0..<24 {
                let step = Int.random(in: 0..<8, using: &random)
                if step == 0 {
                    valid.append(try await PasskeyHolder.newPasskey(for: ada.person))
                    try await PasskeyHolder.awaitKey(
                        valid[valid.count - 1], at: clinic, isRevoked: false)
                } else if step == 1, valid.count > 1 {
                    try await ada.revoke(valid[0])
                    invalid.append(valid.removeFirst())
                }
                let isValid = Int.random(in: 0..<3, using: &random) > 0
                ada.device = try #require((isValid ? valid : invalid).randomElement(using: &random))
                let ends = step > 5 && !rules.isEmpty
                let (id, reply) =
                    ends
                    ? try await ada.sign(.end(rules[0], reason: "withdrawn"), as: invitation.person)
                    : try await ada.addRule(step % 2 == 0 ? "permit" : "deny")
                #expect(reply.status == (isValid ? 204 : 403), "\(reply.text)")
                guard isValid else { continue }
                if ends { rules.removeFirst() } else { rules.append(id) }
                let written = try #require(try clinic.node.records.reader.written(id))
                let stamps = clinic.node.records.state.signed(written).stamps
                let keys = try #require(try clinic.node.people.person(invitation.person)).keys
                #expect(stamps.map(\.key) == keys.map(\.id) && keys.map(\.scheme) == [.ed25519])
            }
            let page = try await ada.person.page(ada.sharing)
            #expect(
                page.matches(of: /data-end="(\w+)"/).map { String($0.1) } == rules.map { "\($0)" })
            ada.device = valid[0]
            // Her person at home has no say at the clinic.
            let own = try await ada.sign(.end(.zero, reason: "withdrawn"), as: ada.person.id)
            #expect(own.reply.status == 403)
            try await disconnectAndReconnect(ada, as: invitation.person)
            try await reportTheft(of: ada)
        }
    }

    private func disconnectAndReconnect(_ ada: PasskeyHolder, as person: Identifier) async throws {
        let id = try #require(try await ada.connection().flatMap { Digest(hex: $0) })
        #expect(try await ada.sign(.end(id, reason: "withdrawn"), as: person).reply.status == 204)
        _ = try await TestNetwork.value("it is over") {
            try await ada.connection() == nil ? true : nil
        }
        #expect(try await ada.reconnect().status == 204)
        try await ada.person.wait(ada.sharing, for: "Disconnect Clinic")
    }

    private func reportTheft(of ada: PasskeyHolder) async throws {
        var thief = ada
        thief.device = try await PasskeyHolder.newPasskey(for: ada.person)
        try await PasskeyHolder.awaitKey(thief.device, at: ada.provider, isRevoked: false)
        let own = try await ada.addRule("permit").id
        let stolen = try await thief.addRule("permit").id
        try await ada.revoke(thief.device)
        let report = try await ada.person.byOwnKey.send(
            "POST", "/api/v1/stolen-keys/\(try thief.device.publicKey().id)")
        #expect(
            report.shows("1 consent at another member") && !report.shows("Clinic"), "\(report.text)"
        )
        let page = try await ada.person.page(ada.sharing)
        #expect(page.contains("\(own)") && !page.contains("\(stolen)"))
    }

    @Test func theWrongPersonIsRefusedOrShownAndCanBeCutOff() async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let clinic = network[1]
            let staff = clinic.administrator
            let form = "/patients/c/accounts/patient"
            let ada = try await patient("ada", Self.born("1980-02-03", "Ada"), network)
            let twin = try await patient("eve", Self.born("1980-02-03", "Adah"), network)
            let namesake = try await patient("ben", Self.born("1955-06-07", "Ada"), network)
            let stranger = try await patient("cem", Self.born("1980-02-03", "Cem"), network)
            try await clinic.put("Patient", "c", Self.born("1980-02-03", "Ada"))
            try await clinic.put(
                "Condition", "g", #","subject":{"reference":"Patient/c"},"code":{"text":"Gout"}"#)

            let locked = try await FrontDeskInvitation(by: staff, form)
            for other in [stranger, namesake, stranger, namesake] {
                #expect(try await other.accept(locked).shows("for another patient"))
            }
            #expect(try await stranger.accept(locked).shows("locked"))
            #expect(try await ada.accept(locked).shows("locked"))

            let taken = try await FrontDeskInvitation(by: staff, form)
            #expect(try await twin.accept(taken).status == 200)
            #expect(try await ada.accept(taken).shows("used already"))
            #expect(try await staff.page(taken.path).contains("The name differs"))
            try await twin.connect(by: taken, confirmedBy: staff)
            try await twin.person.wait("/fhir/Condition", for: "Gout")
            try await endAccess(of: taken.person, at: clinic)
            _ = try await TestNetwork.value("the copies are gone") {
                try await twin.person.get("/fhir/Condition").shows("Gout") ? nil : true
            }
            #expect(try await twin.addRule("permit").reply.status == 403)
            #expect(try await twin.reconnect().status == 404)

            let first = try await FrontDeskInvitation(by: staff, form)
            try await ada.connect(by: first, confirmedBy: staff)
            // A second account takes the place of one that was closed.
            try await endAccess(of: first.person, at: clinic)
            try await ada.connect(by: FrontDeskInvitation(by: staff, form), confirmedBy: staff)
            _ = try await TestNetwork.value("one connection is left") {
                let page = try await ada.person.page(ada.sharing)
                return page.contains("not connected") || !page.contains("Disconnect") ? nil : true
            }
            try await ada.person.wait("/patients/ada/download", for: "Gout")
            // The twin's dead connection does not join her chart to her sister's.
            let charts = try ["ada", "eve"].map {
                try network[0].node.records.row(named: $0, type: "Patient").record
            }
            let links = network[0].node.services.all((any PatientLinkSource).self)
            #expect(
                try charts.map { chart in try links.flatMap { try $0.linked(to: chart) }.count }
                    == [1, 0])
        }
    }

    private func endAccess(of person: Identifier, at clinic: TestMember) async throws {
        let staff = clinic.administrator
        let asked = try await staff.post("/patients/c/accounts", form: ["person": "\(person)"])
        try await staff.save(
            "/patients/c/accounts", ["person": "\(person)", "confirmed": asked.value("confirmed")])
    }

    /// She had a login at each member. The guardian has the default scope, and decides nothing.
    @Test func aSecondLoginIsMergedAndAGuardianConnectsTheRightTwin() async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let hospital = network[0]
            let clinic = network[1]
            let staff = clinic.administrator
            let nurse = try await clinic.enrol(.nurse)
            let details = Self.born("1980-02-03", "Ada")
            let ada = try await patient("ada", details, network)
            let second = try await clinic.enrolPatient("c", details)
            let restoration = try await FrontDeskInvitation(
                by: staff, "/accounts/\(second.id)/invite")
            try await ada.connect(by: restoration, confirmedBy: staff, nurse)
            #expect(try await ada.addRule("deny").reply.status == 204)
            #expect(try await nurse.get("/fhir/Patient/c").status == 404)
            #expect(try await second.byOwnKey.get("/fhir/Patient/c").status == 401)

            var mother = try await PasskeyHolder(hospital.enrol(.guardian), of: "Ida", with: clinic)
            for name in ["Ida", "Uma"] {
                let patient = #"{"reference":"Patient/\#(name)"}"#
                for member in [hospital, clinic] {
                    try await member.put("Patient", name, Self.born("2020-02-02", name))
                }
                try await hospital.put(
                    "RelatedPerson", name,
                    mother.person.identifier
                        + #","name":[{"given":["Ada","M"],"family":"Quill"}]"#
                        + #","patient":\#(patient),"period":{"end":"2099-01-01"},"#
                        + #""relationship":[{"coding":[{"code":"MTH","system":"#
                        + #""http://terminology.hl7.org/CodeSystem/v3-RoleCode"}]}]"#)
                try await clinic.put(
                    "Condition", name,
                    #","subject":\#(patient),"code":{"text":"Croup of \#(name)"}"#)
            }
            try await clinic.put(
                "Condition", "psy",
                #","subject":{"reference":"Patient/Uma"},"code":{"text":"Anxiety"},"meta":{"security":"#
                    + #"[{"system":"http://terminology.hl7.org/CodeSystem/v3-ActCode","code":"PSY"}]}"#
            )
            let invitation = try await FrontDeskInvitation(
                by: staff, "/patients/Uma/accounts/guardian",
                ["name": "Ada Quill", "relationship": "PRN", "until": "2098-01-01"])
            #expect(try await mother.accept(invitation).shows("for another patient"))
            mother.patient = "Uma"
            let fathers = try await FrontDeskInvitation(
                by: staff, "/patients/Uma/accounts/guardian",
                ["name": "Tom Quill", "relationship": "PRN", "until": "2098-01-01"])
            #expect(try await mother.accept(fathers).shows("for another guardian"))
            try await mother.connect(by: invitation, confirmedBy: staff)
            let record = try await mother.person.wait("/patients/Uma/download", for: "Croup of Uma")
            #expect(!record.shows("Croup of Ida") && !record.shows("Anxiety"))
            #expect(try await mother.addRule("permit").reply.shows("not manage consent"))
            try await disconnectAndReconnect(mother, as: invitation.person)
        }
    }
}
