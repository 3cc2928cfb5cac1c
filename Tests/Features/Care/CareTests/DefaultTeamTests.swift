import CairnKit
import TestSupport
import Testing

@testable import NodeTestSupport

/// Who reads a chart at a member that has chosen nothing.
@Suite(.features) struct DefaultTeamTests {
    private static let hiv = #","code":{"text":"HIV infection"}"#
    private static let asthma = #","code":{"text":"Asthma"}"#

    func withDefaults(_ body: (TestNetwork) async throws -> Void) async throws {
        try await TestNetwork.$hasDefaultPolicy.withValue(true) {
            try await TestNetwork.$hasDefaultRules.withValue(true) {
                try await TestNetwork.with(
                    ["Clinic"], configure: { $0.founding.kind = .practice }, body)
            }
        }
    }

    private func subject(_ id: String) -> String { #","subject":{"reference":"Patient/\#(id)"}"# }

    func register(_ id: String, at site: TestMember) async throws {
        try await site.put("Patient", id, #","name":[{"family":"Reed\#(id)"}]"#)
        try await site.put("Condition", "plain-\(id)", subject(id) + Self.asthma)
        try await site.put("Condition", "secret-\(id)", subject(id) + Self.hiv)
    }

    func named(_ person: TestPerson) -> String {
        #"{"identifier":{"system":"urn:cairn:person","value":"\#(person.id)"}}"#
    }

    private func create(_ type: String, _ elements: String, as person: TestPerson) async throws {
        let answer = try await person.post(
            "/fhir/\(type)", json: #"{"resourceType":"\#(type)"\#(elements)}"#)
        try #require(answer.status == 201, "\(answer.text)")
    }

    func open(_ id: String, as person: TestPerson) async throws -> Int {
        try await person.post(
            "/api/v1/chart-openings", json: #"{"patient":"\#(id)","reason":"cover"}"#
        ).status
    }

    /// Random visits, reasons and waits, against a model of who is named and who is on duty.
    @Test func staffReadThePatientsWhomTheyTreat() async throws {
        var random = SeededGenerator(announcing: #function)
        try await withDefaults { net in
            let site = net[0]
            let nurses = [try await site.enrol(.nurse), try await site.enrol(.nurse)]
            let staff = try await nurses + [site.enrol(.practitioner), site.enrol(.practitioner)]
            let patients = ["a", "b", "c"]
            for id in patients { try await register(id, at: site) }
            var day = 0
            // By patient, the day of the last visit that names each person.
            var named: [String: [Identifier: Int]] = [:]
            var opened: [String: Set<Identifier>] = [:]
            var visiting: Set<String> = []
            for step in 0..<(Soak.isOn ? 200 : 12) {
                let id = patients[Int.random(in: 0..<3, using: &random)]
                let person = staff[Int.random(in: 0..<4, using: &random)]
                switch Int.random(in: 0..<6, using: &random) {
                case 0, 1:
                    let now = Instant.format(Int64(net.nowMs))
                    try await site.put(
                        "Encounter", "e\(step)",
                        subject(id) + #","status":"finished","class":{"code":"AMB"},"#
                            + #""period":{"start":"\#(now)","end":"\#(now)"},"#
                            + #""participant":[{"individual":{"identifier":"#
                            + #"{"system":"urn:cairn:person","value":"\#(person.id)"}}}]"#)
                    named[id, default: [:]][person.id] = day
                    visiting.insert(id)
                case 2, 3:
                    #expect(try await open(id, as: person) == 200)
                    opened[id, default: []].insert(person.id)
                default:
                    // No sum of these is 30, the day on which a relationship ends.
                    let days = Bool.random(using: &random) ? 4 : 20
                    try await net.pass(days: Int64(days))
                    day += days
                    opened = [:]
                    visiting = []
                }
                for reader in staff {
                    var expected: Set<String> = []
                    for id in patients {
                        let isNamed =
                            named[id]?[reader.id].map { day - $0 < 30 } == true
                            || opened[id]?.contains(reader.id) == true
                        let isOnDuty =
                            visiting.contains(id) && nurses.contains { $0.id == reader.id }
                        if isNamed || isOnDuty { expected.insert("plain-\(id)") }
                        if isNamed { expected.insert("secret-\(id)") }
                    }
                    let found = try await reader.find("Condition").compactMap { $0.at("id") }
                    #expect(Set(found) == expected, "step \(step)")
                    let status = try await reader.get("/fhir/Condition/secret-\(id)").status
                    #expect((status == 200) == expected.contains("secret-\(id)"), "step \(step)")
                }
            }
        }
    }

    @Test func aReasonOpensOneChartAndIsShownToThePatientAndTheOfficer() async throws {
        try await withDefaults { net in
            let site = net[0]
            let doctor = try await site.enrol(.practitioner)
            let patient = try await site.enrolPatient("41", #","name":[{"family":"Reed"}]"#)
            try await site.put("Condition", "c", subject("41") + Self.hiv)
            try await register("other", at: site)
            #expect(try await !doctor.get("/patients").shows("Reed"))
            #expect(try await doctor.get("/patients?q=Reed").shows("/patients/41"))
            #expect(try await doctor.get("/patients/41").shows("Reed", "Covering for"))
            #expect(try await doctor.find("Condition").isEmpty)

            try await doctor.save("/chart-openings/41", ["reason": "advice"])
            #expect(try await doctor.get("/patients/41").shows("HIV infection"))
            #expect(try await doctor.find("Condition").count == 1)
            for page in ["access", "access-log"] {
                #expect(try await patient.get("/patients/41/\(page)").shows("Advising a colleague"))
            }
            // The first administrator is the privacy officer.
            let report = try await site.administrator.get("/access-report")
            #expect(report.shows("opened Patient/41", "Advising a colleague"), "\(report.text)")

            let nurse = try await site.enrol(.nurse)
            try await patient.consent(about: "41", #""type":"deny""#)
            #expect(try await open("41", as: nurse) == 404)
            #expect(try await open("nobody", as: nurse) == 404)
            #expect(try await open("other", as: site.enrol(.registrationClerk)) == 403)
        }
    }

    /// Each patient is taken on in a random way. Only the entries after which the author records no
    /// care count towards the officer's notice, which three sensitive charts raise.
    @Test func joiningATeamByOnesOwnEntryIsAnOpening() async throws {
        var random = SeededGenerator(announcing: #function)
        try await withDefaults { net in
            let site = net[0]
            let doctor = try await site.enrol(.practitioner)
            let patients = ["a", "b", "c", "d", "e"].shuffled(using: &random)
            for id in patients { try await register(id, at: site) }
            let visit =
                #","status":"in-progress","class":{"code":"AMB"},"#
                + #""participant":[{"individual":\#(named(doctor))}]"#
            let entries = [
                ("Encounter", visit),
                ("CareTeam", #","status":"active","participant":[{"member":\#(named(doctor))}]"#),
                (
                    "ServiceRequest",
                    #","status":"active","intent":"order","requester":\#(named(doctor))"#
                ),
            ]
            for (step, id) in patients.enumerated() {
                if step == 0 {
                    try await site.put("Encounter", "e", subject(id) + visit)
                }
                let (type, elements) = entries[Int.random(in: 0..<3, using: &random)]
                try await create(type, subject(id) + elements, as: doctor)
                if step == 1 {
                    try await create("Condition", subject(id) + Self.asthma, as: doctor)
                }
                #expect(try await doctor.get("/fhir/Condition/secret-\(id)").status == 200)
                let log = try await site.administrator.get("/patients/\(id)/access")
                #expect(log.shows("by their own entry") == (step > 0), "step \(step)")
                let inbox = try await site.administrator.get("/inbox")
                #expect(inbox.shows("whom they do not treat") == (step == 4), "step \(step)")
            }
            let report = try await site.administrator.get("/access-report")
            for (step, id) in patients.enumerated() {
                #expect(report.shows("/patients/\(id)/access") == (step > 1), "step \(step)")
            }
            let claimed = try await doctor.post(
                "/api/v1/chart-openings", json: #"{"patient":"a","reason":"recall"}"#)
            #expect(claimed.status == 400)
            try await joinAWard(at: site)
            try await becomeNamed(at: site)
        }
    }

    /// A nurse who is on duty for three visits names herself, while a clerk does her desk work.
    private func becomeNamed(at site: TestMember) async throws {
        let nurse = try await site.enrol(.nurse)
        let clerk = try await site.enrol(.registrationClerk)
        let visit = #","status":"in-progress","class":{"code":"AMB"}"#
        let own = #","participant":[{"individual":\#(named(nurse))}]"#
        func notices() async throws -> Int {
            try await site.administrator.get("/inbox").text
                .split(separator: "whom they do not treat").count
        }
        let before = try await notices()
        for id in ["x", "y", "z"] {
            try await register(id, at: site)
            for _ in 0..<3 { #expect(try await clerk.get("/fhir/Patient/\(id)").status == 200) }
            try await site.put("Encounter", "visit-\(id)", subject(id) + visit)
            #expect(try await nurse.get("/fhir/Condition/plain-\(id)").status == 200)
            try await create("Encounter", subject(id) + visit + own, as: nurse)
            #expect(try await nurse.get("/fhir/Condition/secret-\(id)").status == 200)
            let log = try await site.administrator.get("/patients/\(id)/access")
            #expect(log.shows("by their own entry"))
            #expect(try await (notices() > before) == (id == "z"))
        }
        #expect(try await !site.administrator.get("/access-report").shows("No visit, order"))
    }

    /// Two nurses are assigned to a ward, one of them by herself, before the patient comes.
    private func joinAWard(at site: TestMember) async throws {
        try await site.put("Location", "ward")
        let nurses = [try await site.enrol(.nurse), try await site.enrol(.nurse)]
        for (nurse, author) in zip(nurses, [site.administrator, nurses[1]]) {
            try await site.put("Practitioner", "\(nurse.id)", nurse.identifier)
            try await create(
                "PractitionerRole",
                #","practitioner":{"reference":"Practitioner/\#(nurse.id)"},"#
                    + #""location":[{"reference":"Location/ward"}]"#, as: author)
        }
        try await register("w", at: site)
        try await site.put(
            "Encounter", "stay",
            subject("w") + #","status":"in-progress","class":{"code":"IMP"},"#
                + #""location":[{"location":{"reference":"Location/ward"}}]"#)
        for (nurse, isOwnEntry) in zip(nurses, [false, true]) {
            #expect(try await nurse.get("/fhir/Condition/secret-w").status == 200)
            let log = try await site.administrator.get("/patients/w/access")
            #expect(log.shows("by their own entry") == isOwnEntry)
        }
    }

    @Test func aShareThatStaffSendServesTheReceiversTeam() async throws {
        try await TestNetwork.$hasDefaultPolicy.withValue(true) {
            try await TestNetwork.with(["Clinic", "Hospital"]) { net in
                let nurse = try await net[1].enrol(.nurse)
                // A member without a kind starts without an officer, as an upgraded one does.
                #expect(try await net[1].administrator.get("/home").shows("/access-report"))
                for page in ["/access-report", "/access-limits"] {
                    #expect(try await net[1].administrator.get(page).status == 200)
                    #expect(try await nurse.get(page).status == 403)
                }
                try await register("a", at: net[0])
                _ = try await net[0].share(patient: "a", with: net[1])
                // The only doctor treats everybody.
                try await net.eventually("the copy arrives") {
                    try await net[1].administrator.find("Condition").count == 1
                }
                #expect(try await nurse.find("Condition").isEmpty)
                let copy = try await net[1].administrator.id(of: "Patient")
                #expect(try await nurse.get("/patients/\(copy)").shows("Open the chart with"))
                #expect(try await open(copy, as: nurse) == 200)
                #expect(try await nurse.find("Condition").count == 1)
            }
        }
    }

    @Test func aSoleDoctorAnAuthorAndAGeneralPractitionerKeepTheirReach() async throws {
        try await withDefaults { net in
            let site = net[0]
            try await register("a", at: site)
            let nurse = try await site.enrol(.nurse)
            try await net.pass(days: 31)
            #expect(try await site.administrator.find("Condition").count == 2)

            let partner = try await site.enrol(.practitioner)
            #expect(try await site.administrator.find("Condition").isEmpty)
            let own = #"{"resourceType":"Condition""# + subject("a") + Self.hiv + "}"
            #expect(try await nurse.post("/fhir/Condition", json: own).status == 201)
            #expect(try await nurse.find("Condition").count == 1)

            try await site.put(
                "Patient", "b",
                #","generalPractitioner":[{"identifier":"#
                    + #"{"system":"urn:cairn:person","value":"\#(partner.id)"}}]"#)
            #expect(try await partner.find("Patient").count == 1)

            try await site.administrator.setPolicy(treatingOnly: false)
            #expect(try await nurse.find("Condition").count == 3)
        }
    }

    @Test func whatWaitsReachesStaffWhoDoNotTreatThePatientYet() async throws {
        try await withDefaults { net in
            let site = net[0]
            let doctor = try await site.enrol(.practitioner)
            let nurse = try await site.enrol(.nurse)
            try await register("a", at: site)
            try await register("b", at: site)
            try await site.put(
                "Observation", "potassium",
                subject("a") + #","status":"final","#
                    + #""code":{"coding":[{"system":"http://loinc.org","code":"2823-3"}]},"#
                    + #""valueQuantity":{"value":7.1,"unit":"mmol/L","code":"mmol/L","#
                    + #""system":"http://unitsofmeasure.org"}"#)
            try await site.put(
                "Observation", "secret",
                subject("a") + #","status":"final","code":{"text":"HIV viral load"},"#
                    + #""valueString":"High","interpretation":[{"coding":[{"code":"HH","system":"#
                    + #""http://terminology.hl7.org/CodeSystem/v3-ObservationInterpretation"}]}]"#)
            #expect(try await doctor.get("/home").shows("/results/Observation/potassium"))
            #expect(try await doctor.get("/fhir/Observation/secret").status == 200)
            #expect(try await doctor.get("/results/Observation/potassium").shows("Reeda", "7.1"))
            #expect(try await doctor.find("Condition").compactMap { $0.at("id") } == ["plain-a"])
            #expect(
                try await doctor.get("/patients/a").shows("sensitive records, if there are any"))

            #expect(try await !site.administrator.get("/access-report").shows("Reeda"))

            for (diagnosis, isListed) in [("Asthma", true), ("HIV", false)] {
                let list = try await nurse.save(
                    "/care/recalls",
                    [
                        "name": "Due", "with": "Condition?code:text=\(diagnosis)",
                        "without": "Immunization?vaccine-code=88", "months": "6",
                    ])
                #expect(try await nurse.get(list).shows("Reedb") == isListed)
            }
            #expect(try await site.administrator.get("/inbox").shows("opened a recall list"))
            #expect(try await site.administrator.get("/patients/b/access").shows("a recall list"))
        }
    }

    @Test func aDoctorOnTheTeamIsWarnedOfASensitiveMedicine() async throws {
        try await withDefaults { net in
            let site = net[0]
            let doctor = try await site.enrol(.practitioner)
            try await register("a", at: site)
            try await site.put(
                "Encounter", "e", subject("a") + #","status":"in-progress","class":{"code":"AMB"}"#)
            try await site.put(
                "MedicationRequest", "m",
                subject("a") + #","status":"active","intent":"order","#
                    + #""medicationCodeableConcept":{"text":"Atazanavir 300 mg capsule"}"#)
            // The formulary lists this one as sensitive, without a class.
            try await site.put(
                "MedicationStatement", "s",
                subject("a") + #","status":"completed","#
                    + #""medicationCodeableConcept":{"text":"Dinoprostone"}"#)
            #expect(try await doctor.find("MedicationRequest").isEmpty)
            #expect(try await doctor.find("MedicationStatement").isEmpty)
            try await site.put(
                "Condition", "p",
                subject("a") + #","code":{"text":"Pregnancy"},"meta":{"security":[{"code":"SEX","#
                    + #""system":"http://terminology.hl7.org/CodeSystem/v3-ActCode"}]}"#)

            // Neither an application nor a pharmacist can open the chart by checking a medicine.
            let application = try await doctor.application("prescriber", scope: "user/*.cruds")
            let pharmacist = try await site.enrol(.pharmacist)
            let reader = try #require(try site.node.access.listener(doctor.id, .treat))
            for id in ["simvastatin", "isotretinoin"] {
                let order =
                    #"{"resourceType":"MedicationRequest","id":"\#(id)","status":"active","#
                    + #""intent":"order","medicationCodeableConcept":{"text":"\#(id) 20 mg"},"#
                    + #""dispenseRequest":{"quantity":{"value":28}}\#(subject("a"))}"#
                let written = try await application.send(
                    "PUT", "/fhir/MedicationRequest/\(id)", body: Array(order.utf8),
                    type: "application/fhir+json")
                #expect(written.status == 201 && !written.shows("tazanavir"), "\(written.text)")
                // This registers a prescription that has no open alert.
                let status = try await pharmacist.post(
                    "/api/v1/prescriptions/status", json: #"{"prescription":"\#(id)"}"#)
                #expect(status.status == 200 && !status.shows("Pregnancy"), "\(status.text)")
                let row = try #require(
                    try reader.records.index.current(type: "MedicationRequest", fhirID: id))
                #expect(try await reader.waits(among: [row]) == [row.record: .override], "\(id)")
            }

            let check = try await doctor.post(
                "/api/v1/prescriptions/check",
                json: #"{"patient":"a","medicine":"simvastatin 40 mg tablet","notes":true}"#)
            #expect(check.shows("opened the whole chart"))
            #expect(check.shows("severe") && !check.shows("Restricted records"), "\(check.text)")
            #expect(try await site.administrator.get("/access-report").shows("Checking a medicine"))
        }
    }

    @Test(arguments: [true, false])
    func theFirstAdministratorIsTheOfficerUntilOneIsAppointed(appointsSelf: Bool) async throws {
        try await withDefaults { net in
            let administrator = net[0].administrator
            #expect(try await administrator.get("/access-limits").status == 200)
            if appointsSelf {
                let grant = PeopleCommand.grantRole(
                    person: administrator.id, role: Role.privacyOfficer.rawValue)
                try await administrator.stamp("people", grant.bytes)
            }
            _ = try await net[0].enrol(.privacyOfficer)
            #expect(
                try await administrator.get("/access-limits").status == (appointsSelf ? 200 : 403))
        }
    }
}
