import AccessAudit
import AccessPolicy
import CLIKit
import ClientKit
import Contracts
import FHIR
import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
import Notifications
import RecordStore
import Testing

@testable import Inbox
@testable import NodeTestSupport
@testable import PatientHome

@Suite(.features) struct PatientHomeTests {
    @Test func aPatientReadsAndWritesAndAGuardianSeesLess() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let stage = try await HomeStage(network[0])
            try await stage.readResults()
            try await stage.seeCorrections()
            try await stage.converse()
            try await stage.requestRefill()
            try await stage.limitGuardians()
            try await stage.leaveUnanswered()
            try await stage.compareUnlikeValues()
            try await stage.hospital.expectOrganismsOfAnOldCulture(of: stage.ada, id: "ada")
            try await stage.blockTheStaff()
        }
    }
}

private struct HomeStage {
    let hospital: TestMember
    let doctor, nurse, ada, ben: TestPerson

    let messages = "/patients/ada/messages"
    let results = "/patients/ada/test-results"
    let subject = #","subject":{"reference":"Patient/ada"}"#
    let sensitive = """
        ,"meta":{"security":[{"system":"http://terminology.hl7.org/CodeSystem/v3-ActCode",
        "code":"PSY"}]}
        """

    init(_ hospital: TestMember) async throws {
        self.hospital = hospital
        doctor = try await hospital.enrol(.practitioner, name: "Dr. Lee")
        nurse = try await hospital.enrol(.nurse)
        ada = try await hospital.enrolPatient(
            "ada", #","birthDate":"1980-02-03","name":[{"text":"Ada Quill"}]"#)
        ben = try await hospital.enrolPatient("ben")
    }

    private func time(inHours hours: Int64) -> String {
        Instant.format(Int64(TestNode.clock()) + hours * 3_600_000)
    }

    private func potassium(
        _ id: String, _ value: String, daysAgo: Int64, _ status: String = "final",
        _ more: String = ""
    ) async throws {
        try await hospital.put(
            "Observation", id,
            """
            \(subject)\(more),"status":"\(status)","category":[{"coding":[{"code":"laboratory"}]}],
            "code":{"coding":[{"system":"http://loinc.org","code":"2823-3"}],"text":"Potassium"},
            "effectiveDateTime":"\(time(inHours: -24 * daysAgo))","valueQuantity":{"value":\(value),
            "unit":"mmol/L","system":"http://unitsofmeasure.org","code":"mmol/L"}
            """)
    }

    private func prescribe(_ name: String, _ status: String = "active", _ more: String = "")
        async throws
    {
        try await hospital.put(
            "MedicationRequest", name,
            """
            \(subject)\(more),"status":"\(status)","intent":"order",
            "medicationCodeableConcept":{"text":"\(name)"},"dosageInstruction":[{"text":"1 daily"}]
            """)
    }

    private func refill(_ name: String) -> String { "/patients/ada/medicines/\(name)/refill" }

    func readResults() async throws {
        try await potassium("old", "4.1", daysAgo: 400)
        #expect(try await ada.get("/home").shows("Nothing new is shown"))
        try await potassium("new", "7.2", daysAgo: 2, "preliminary")
        try await hospital.put(
            "Appointment", "a",
            """
            ,"status":"booked","start":"\(time(inHours: 2))","end":"\(time(inHours: 3))",
            "participant":[{"status":"accepted","actor":{"reference":"Patient/ada"}}]
            """)
        #expect(
            try await ada.get("/home").shows(
                "New result: Potassium", "7.2 mmol/L", "Critical high", ">Appointment<"))
        let page = results + "/Observation/new"
        #expect(
            try await ada.get(page).shows("urgent care", "not final", "<polyline", "4.1 mmol/L"))
        #expect(try await ada.get(results + "/Observation/old").shows("a newer result"))
        #expect(
            try await ada.get("/patients/ada/summary").shows(
                "Ada Quill", "7.2 mmol/L", "Critical high", "does not mean that there are none"))
        #expect(
            try await ada.get(page, headers: ["accept-language": "es"]).shows(
                "atención urgente", "7.2 mmol/L"))
        for path in [
            page, results, messages, "/patients/ada/summary",
            "/patients/ben/test-results/Observation/new",
        ] {
            #expect(try await ben.get(path).status == 404, "\(path)")
        }
    }

    func seeCorrections() async throws {
        let page = results + "/Observation/new"
        try await potassium("new", "4.4", daysAgo: 2, "corrected")
        #expect(try await ada.get("/home").shows("Changed result", "4.4 mmol/L"))
        #expect(try await ada.get(page).shows("was corrected"))
        try await potassium("new", "4.4", daysAgo: 2, "entered-in-error")
        for path in ["/home", results, page] {
            let text = try await ada.page(path).lowercased()
            #expect(text.contains("withdrawn") && !text.contains("4.4 mmol"), "\(path)")
        }
        try await hospital.put(
            "Observation", "x",
            subject + #","status":"final","code":{"text":"Zinc"},"valueInteger":3"#)
        #expect(try await ada.get(results + "/Observation/x").shows("may or may not be normal"))
    }

    func converse() async throws {
        #expect(try await ada.get(messages).shows("Not for urgent problems"))
        for text in ["", String(repeating: "a", count: 2_001)] {
            #expect(try await ada.post(messages, form: ["text": text]).status == 422)
        }
        let form = ["text": "Dizzy \(TestPerson.markup)", "form-key": "\(ada.id)"]
        let path = try await ada.save(messages, form)
        #expect(try await ada.save(messages, form) == path)
        #expect(try await nurse.get("/home").shows("Waiting for an answer: 1"))
        for list in ["/inbox", "/patient-messages", "/patients/ada"] {
            #expect(try await nurse.get(list).shows(path), "\(list)")
        }
        #expect(try await doctor.get(path).shows("Ada Quill", "Dizzy", "?seen=1"))
        #expect(try await ben.get(path).status == 404)
        #expect(try await ben.post(path + "?seen=1", form: ["text": "Hello"]).status == 404)
        try await ada.save(path, ["text": "Now worse"])
        let crossed = try await doctor.post(path + "?seen=1", form: ["text": "Rest"])
        #expect(crossed.status == 422 && crossed.shows("Now worse", "?seen=2"))
        try await doctor.save(path + "?seen=2", ["text": "Come in today"])
        #expect(try await ada.get("/home").shows("has answered", path))
        #expect(try await ada.get(path).shows("Dr. Lee", "Come in today"))
        #expect(try await !nurse.page("/patient-messages").contains(path))
        #expect(try await doctor.find("Communication").isEmpty)
    }

    func requestRefill() async throws {
        try await prescribe("Ramipril")
        try await prescribe("Warfarin", "on-hold")
        let list = try await ada.get("/patients/ada/medicines")
        #expect(
            list.shows(refill("Ramipril"), "1 daily", "on hold") && !list.shows(refill("Warfarin")))
        #expect(try await ada.post(refill("Warfarin")).status == 409)
        let path = try await ada.save(refill("Ramipril"))
        #expect(try await ada.get(path).shows("not a prescription", "Not answered yet"))
        #expect(try await doctor.get(path).shows("/prescribe/ada?renew=Ramipril"))
        try await doctor.save(path + "?seen=1", ["text": "After your blood test"])
        #expect(try await !ada.page(path).contains("new prescription"))
        #expect(try await ada.get(path).shows("no renewal"))
        #expect(try await ada.save(refill("Ramipril")) == path)
        #expect(try await doctor.get("/home").shows("Waiting for an answer: 1"))
        try await prescribe(
            "Renewed", "active", #","priorPrescription":{"reference":"MedicationRequest/Ramipril"}"#
        )
        #expect(try await ada.get(path).shows("new prescription", "/prescriptions/Renewed"))
        try await hospital.put(
            "MedicationStatement", "again",
            subject + #","status":"active","medicationCodeableConcept":{"text":"ramipril"}"#)
        #expect(try await ada.get("/patients/ada/medicines").shows("more than once"))
        #expect(!list.shows("more than once"))
        #expect(try await ada.get("/patients/ada/summary").shows("more than once"))
        try await prescribe("Digoxin")
        let late = try await ada.save(refill("Digoxin"))
        try await prescribe("Digoxin", "stopped")
        for person in [ada, doctor] {
            let page = try await person.get(late)
            #expect(page.shows("was stopped") && !page.shows("1 daily") && !page.shows("?renew="))
        }
        #expect(try await ada.post(refill("Digoxin")).status == 409)
    }

    private func appoint(
        _ guardian: TestPerson, _ limit: String, _ code: String, isActive: Bool = true
    ) async throws {
        try await hospital.put(
            "RelatedPerson", "g",
            """
            \(guardian.identifier),"patient":{"reference":"Patient/ada"},"period":{"end":"2099"},
            "active":\(isActive),"relationship":[{"coding":[{"code":"GUARD",
            "system":"http://terminology.hl7.org/CodeSystem/v3-RoleCode"}]}],
            "extension":[{"url":"urn:cairn:guardian-scope",
            "extension":[{"url":"\(limit)","valueCode":"\(code)"}]}]
            """)
    }

    func limitGuardians() async throws {
        let mother = try await hospital.enrol(.guardian, .nurse)
        try await appoint(mother, "except", "psy")
        func pages() async throws -> [Substring] {
            var all = [Substring]()
            for path in [
                "/home", results, results + "/Observation/old", "/patients/ada/medicines",
                "/patient-messages",
            ] {
                all += try await mother.page(path).split(separator: "<main").dropFirst()
            }
            return all
        }
        let before = try await pages()
        try await prescribe("Sertraline", "active", sensitive)
        try await potassium("hidden", "6.9", daysAgo: 1, "final", sensitive)
        let secrets = [
            try await ada.save(refill("Sertraline")),
            try await ada.save(messages, ["text": "Private"]),
        ]
        #expect(try await pages() == before && before.count == 5)
        for path in secrets + [refill("Sertraline"), results + "/Observation/hidden"] {
            #expect(try await mother.get(path).status == 404, "\(path)")
        }
        for path in [messages, "/patients/ada/summary"] {
            #expect(
                try await !mother.page(path).contains(/Sertraline|Private|6\.9 mmol/), "\(path)")
        }
        let colleague = try await hospital.enrol(.nurse, .pharmacist)
        #expect(try await colleague.get(secrets[1]).shows("Private"))
        let log = "/patients/ada/access-log"
        #expect(try await ada.get(log).shows("requests, messages"))
        for (limit, code) in [("acts", "read"), ("except", "psy")] {
            try await appoint(mother, limit, code)
            try await compareLogs(of: mother, around: colleague)
        }
        let own = try await mother.save(messages, ["text": "She coughs"])
        #expect(try await doctor.get(own).shows("A guardian will read"))
        try await appoint(mother, "acts", "read")
        #expect(try await mother.post(own, form: ["text": "Still"]).shows("but not write"))
        try await appoint(mother, "acts", "read", isActive: false)
        #expect(try await mother.get(own).status == 404)
        #expect(try await doctor.get(own).shows("can no longer read"))
    }

    private func compareLogs(
        of guardian: TestPerson, around reader: TestPerson
    ) async throws {
        let events = "/fhir/AuditEvent?patient=ada"
        let log = "/patients/ada/access"
        func total() async throws -> Int {
            let bundle = try await guardian.page(events + "&_count=1")
            let id = /"read-(\d+)/
            let cursor = /_cursor=(\d+)/
            #expect(try #require(bundle.firstMatch(of: id)).1 == bundle.firstMatch(of: cursor)?.1)
            return try #require(bundle.firstMatch(of: /"total":(\d+)/).flatMap { Int($0.1) })
        }
        let before = try await total()
        let conversations = try await hospital.node.services[Conversations.self].store
            .all(withKey: "\(ada.id)")
        var note = AccessNote(.export, of: try hospital.node.subject(ofPatient: "ada"), nil)
        note.records = conversations.map(\.row.record)
        let access = hospital.node.access
        let listener = try #require(try access.listener(guardian.id, .patrqt))
        let notices = try await access.notices(for: listener.request, sinceMs: nil).count
        try await access.log.keep(
            try #require(try access.listener(reader.id, .treat)).request, [note])
        #expect(try await access.notices(for: listener.request, sinceMs: nil).count == notices)
        // Each look at the log adds one event.
        #expect(try await total() == before + 1)
        #expect(try await guardian.get(log).shows("\(before + 2) accesses"))
        for path in [log, log + "-log"] {
            #expect(try await !guardian.page(path).contains(/requests, messages|hidden from/))
        }
        let start = NoticePlace(height: 0, receipts: 0, seenMs: 0)
        let stream = try await access.news(after: start, for: listener).news.map(\.notice.about)
        #expect(!stream.isEmpty && !note.records.contains { stream.contains("\($0)") })
        let verifier = AccessListVerifier(
            trust: .genesis(hospital.node.identity.genesis.bytes), contracts: Installation.contracts
        )
        let list = try await ada.get(log + "/list").bytes
        _ = try verifier.verify(list)
        #expect(note.records.contains { list.contains($0.bytes) })
        #expect(try await guardian.get(log + "/list").status == 403)
        #expect(try await !guardian.page(log).contains("access/list"))
    }

    func leaveUnanswered() async throws {
        let admin = try await hospital.enrol(.administrator)
        let path = try await ben.save("/patients/ben/messages", ["text": "Is it serious?"])
        func warnings() async throws -> [Bool] {
            try await [
                ben.get("/home").shows("Nobody has answered"),
                ben.get(path).shows("Nobody has answered"),
                nurse.get("/home").shows("Overdue"),
                admin.get("/home").shows("Overdue messages: 1."),
            ]
        }
        #expect(try await !warnings().contains(true))
        let store = hospital.node.services[Conversations.self].store
        try await store.update(String(path.trimmingPrefix(Conversation.path("")))) { known in
            var aged = try #require(known)
            aged.messages = aged.messages.map {
                .init(
                    person: $0.person, text: $0.text, atMs: $0.atMs - Conversation.overdueMs,
                    key: $0.key)
            }
            return aged
        }
        try await ben.save(path, ["text": "A reminder"])
        #expect(try await !warnings().contains(false))
        try await nurse.save(path + "?seen=2", ["text": "No"])
        #expect(try await !warnings().contains(true))
    }

    func compareUnlikeValues() async throws {
        let values = [
            #"9,"unit":"ng/L""#, #"0.1,"comparator":"<","unit":"ug/L""#, #"0.2,"unit":"ug/L""#,
            #"0.3,"unit":"ug/L""#,
        ]
        for (year, value) in zip(2020..., values) {
            try await hospital.put(
                "Observation", "t\(year)",
                subject + #","status":"final","code":{"text":"Troponin"},"#
                    + #""effectiveDateTime":"\#(year)","valueQuantity":{"value":\#(value)}"#)
        }
        #expect(
            try await ada.get(results + "/Observation/t2023").shows(
                "&lt;0.1 ", "9 ng/L", "different units", "graph leaves out"))
    }

    private func object(_ more: String = "") async throws {
        let prepared = try await ben.post(
            "/api/v1/consents",
            json: """
                {"resourceType":"Consent","patient":{"reference":"Patient/ben"},
                "provision":{"type":"deny"\(more)}}
                """)
        var command = WireBasisCommand()
        command.open = try Wire.decode(
            WireOpenBasis.self, from: try #require(prepared.json.at("command").flatMap(Hex.decode)),
            what: "command", limitBytes: WireLimit.intentBytes)
        try await ben.stamp("basis", Wire.encode(command))
    }

    func blockTheStaff() async throws {
        let path = try await ben.save("/patients/ben/messages", ["text": "Hello"])
        let proof = "/patients/ben/records/Patient/ben/proof"
        try await object(
            """
            ,"action":[{"coding":[{"code":"disclose",
            "system":"http://terminology.hl7.org/CodeSystem/consentaction"}]}]
            """)
        #expect(try await doctor.get(proof).text.contains("may only read"))
        try await object()
        #expect(try await !doctor.get(proof).text.contains("may only read"))
        #expect(try await doctor.get(path).status == 404)
        #expect(try await ben.get(path).shows("No clinician here may read"))
        let refused = try await ben.post("/patients/ben/messages", form: ["text": "Anyone?"])
        #expect(refused.status == 422 && refused.shows("No clinician here may read", "Anyone?"))
    }
}
