import AccessAudit
import AccessPolicy
import ClientKit
import FHIR
import FHIRAPI
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
@testable import PublicHealth
import RecordStore
import Testing

/// Two members and an authority. The steps share one network, since starting it costs most.
@Suite(.features) struct ReportingTests {
    @Test func casesAndCountsReachTheAuthority() async throws {
        try await TestNetwork.with(["Hospital", "Clinic", "Office"]) { network in
            let story = try await ReportingStory(network)
            try await story.start()
            try await story.reportsDespiteAnObjection()
            try await story.onlyOfficersSeeReports()
            try await story.readsAreInHerAccessLog()
            try await story.reportsWaitAndAreNotRepeated()
            try await story.labelsFollowTheSource()
            try await story.outbreak()
            try await story.countsAreLoggedOnce()
            try await story.retractions()
            try await story.earlierReportsAreMigrated()
            try await story.erasureOutlastsARestore()
            try await story.silence()
        }
    }
}

@Suite(.features) struct SubstanceUseTests {
    @Test func aSubstanceUseCaseIsWithheldAndStaffAreTold() async throws {
        try await TestNetwork.with(["Hospital", "Clinic", "Office"]) { network in
            let story = try await ReportingStory(network)
            try await story.start()
            try await story.diagnose("rash", story.measles)
            try await story.officer.wait(story.api + "/cases", for: "Condition/rash")
            try await story.privacy.label("Condition", "rash", as: "sud")
            try await story.privacy.wait(
                story.api + "/reporting", for: "42 CFR 2.54", "Condition/rash")
            try await network.eventually("the report is gone") { try story.copies().isEmpty }
            try await story.resultsAreReportedOrAskedAbout()
        }
    }
}

struct ReportingStory {
    let network: TestNetwork
    let hospital, clinic, office: TestMember
    let privacy, officer, ada: TestPerson

    let api = PublicHealthFeature.api
    let measles = "14189004"
    let pertussis = "27836007"
    let diarrhoea = "62315008"
    /// What `retractions` leaves at the authority.
    let retracted = ["refuted", "recoded", "entered-in-error", "erased"]

    init(_ network: TestNetwork) async throws {
        self.network = network
        hospital = network[0]
        clinic = network[1]
        office = network[2]
        privacy = try await hospital.enrol(.privacyOfficer)
        officer = try await office.enrol(.practitioner)
        ada = try await hospital.enrolPatient(
            "ada",
            #","name":[{"text":"Ada \#(TestPerson.markup)"}],"birthDate":"1990-01-02","#
                + #""maritalStatus":{"text":"private"},"address":[{"state":"North"}]"#)
    }

    func concept(_ code: String, _ system: String = CodeList.snomed) -> String {
        #"{"coding":[{"system":"\#(system)","code":"\#(code)"}],"text":"private"}"#
    }

    func diagnose(
        _ id: String, _ code: String, of patient: String = "ada", at member: TestMember? = nil,
        _ more: String = ""
    ) async throws {
        try await (member ?? hospital).put(
            "Condition", id,
            #","code":\#(concept(code)),"subject":{"reference":"Patient/\#(patient)"}"# + more)
    }

    func verified(_ status: String) -> String {
        let system = "http://terminology.hl7.org/CodeSystem/condition-ver-status"
        return #","verificationStatus":\#(concept(status, system))"#
    }

    func test(_ id: String, result: String) async throws {
        try await hospital.put(
            "Observation", id,
            #","status":"final","code":\#(concept("48508-6", CodeList.loinc)),"#
                + #""subject":{"reference":"Patient/ada"},"#
                + #""valueCodeableConcept":\#(concept(result))"#
        )
    }

    func get<Answer: Decodable>(_ path: String) async throws -> Answer {
        try JSONDecoder().decode(Answer.self, from: Data(try await officer.page(api + path).utf8))
    }

    /// Waits until the authority has exactly these: a source and its status, or a reason.
    @discardableResult
    func expect(_ cases: String...) async throws -> [CaseRegister.Entry] { try await expect(cases) }

    @discardableResult
    func expect(_ cases: [String]) async throws -> [CaseRegister.Entry] {
        var found: [String] = []
        return try await TestNetwork.value("the cases are \(cases), not \(found)") {
            let reports = (try await get("/cases") as CaseRegister.Page).reports
            found = reports.map { $0.retraction ?? "\($0.report?.source ?? "") \($0.status)" }
            return found.sorted() == cases.sorted() ? reports : nil
        }
    }

    /// A patient's audit events for public health, of one kind.
    func events(_ kind: String, of patient: String = "ada") async throws -> [JSONView] {
        let reader = patient == "ada" ? ada : privacy
        return try await reader.find("AuditEvent?patient=\(patient)&_count=1000").filter {
            $0.at("purposeOfEvent.coding.code") == "PUBHLTH"
                && $0.at("entity.detail.valueString") == kind
        }
    }

    func disclosures() async throws -> Int { try await events("export").count }

    /// The hospital by the console with the default list, the clinic by the API with its own.
    func start() async throws {
        try await diagnose("earlier", measles)
        try await network.pass(ms: 120_000)
        let form = ["authority": "\(office.id)", "statute": "ifsg-6"]
        #expect(try await hospital.administrator.post("/case-reporting", form: form).status == 403)
        try await privacy.sign(try await privacy.post("/case-reporting", form: form))
        let second = try await clinic.enrol(.privacyOfficer)
        let list =
            #"{"resourceType":"ValueSet","compose":{"include":[{"system":"\#(CodeList.snomed)","#
            + #""concept":[{"code":"\#(pertussis)"}]}]}}"#
        let target = api + "/reporting?statute=ifsg-6&authority="
        #expect(try await second.post(target + "\(clinic.id)", json: list).status == 422)
        let prepared = try await second.post(target + "\(office.id)", json: list)
        try await second.stamp(
            "basis", try required(prepared.json.at("commands").flatMap(Hex.decode)))
        try await network.agree()
        #expect(try await second.page(api + "/conditions").contains(measles) == false)
    }

    func reportsDespiteAnObjection() async throws {
        let objection = try await ada.post(
            "/api/v1/consents",
            json: #"{"resourceType":"Consent","patient":{"reference":"Patient/ada"},"#
                + #""provision":{"type":"deny"}}"#)
        var command = WireBasisCommand()
        command.open = try Wire.decode(
            WireOpenBasis.self,
            from: try required(objection.json.at("command").flatMap(Hex.decode)),
            what: "command", limitBytes: WireLimit.intentBytes)
        try await ada.stamp("basis", Wire.encode(command))
        try await diagnose("diabetes", "44054006")
        try await diagnose(
            "childhood", measles, #","onsetDateTime":"1995","abatementDateTime":"1995""#)
        try await test("negative", result: "260415000")
        try await diagnose("rash", measles, #","note":[{"text":"private"}]"#)
        let entry = try await expect("Condition/rash active")[0]
        #expect(entry.report?.birthDate == "1990-01-02" && entry.report?.region == "North")
        #expect(entry.statute == "ifsg-6" && entry.memberName == "Hospital")
        #expect(try await !officer.page(api + "/cases/\(entry.id)").contains("private"))
        #expect(try await officer.get("/case-reports/\(entry.id)").shows("Measles: Ada"))
        #expect(try await officer.get("/case-reports").shows("Measles: Ada"))
        #expect(try await officer.get("/api/v1/inbox").shows("case-reported"))
        #expect(try await disclosures() == 1)
        #expect(try await ada.get("/patients/ada/access").shows("Office"))
        try await privacy.wait("/case-reporting", for: "cases reported: 1")
        // The duty opens no record, and troubles nothing that lists shares.
        #expect(try await officer.find("Condition").isEmpty)
        for person in [officer, privacy] {
            #expect(try await person.get("/api/v1/shares").status == 200)
        }
    }

    func onlyOfficersSeeReports() async throws {
        let id = try await expect("Condition/rash active")[0].id
        let paths = [api + "/cases", api + "/cases/\(id)", "/case-reports", api + "/counts"]
        for person in [
            try await office.enrol(.researcher), try await office.enrol(.researcher, .nurse),
        ] {
            for path in paths { #expect(try await person.get(path).status == 403, "\(path)") }
            #expect(try await !person.page("/api/v1/inbox").contains("case-reported"))
        }
        let copy = try required(try copies().first).row
        for path in ["/fhir/\(copy.reference)", "/fhir/\(copy.type)"] {
            #expect(try await officer.get(path).status >= 400, "\(path)")
        }
        #expect(try await !officer.page("/fhir/_history").contains("\(copy.record)"))
        let looks = try office.node.access.log.receipts(after: 0, limit: 1_000)
            .filter { $0.purpose == "pubhlth" }
        #expect(Set(looks.map { Identifier($0.person) }) == [officer.id])
    }

    func reportsWaitAndAreNotRepeated() async throws {
        try await network.stop(office)
        try await test("positive", result: "260373001")
        try await privacy.wait(api + "/reporting", for: "cannot be reached")
        #expect(try await disclosures() == 1)
        try await network.start(office)
        try await expect("Condition/rash active", "Observation/positive active")
        try await network.restart(hospital)
        try await diagnose("rash", measles, #","note":[{"text":"still private"}]"#)
        try await privacy.wait(api + "/reporting", for: #""reported":2"#)
        #expect(try await disclosures() == 2)
        try await diagnose("rash", measles, verified("confirmed"))
        try await expect("Condition/rash amended", "Observation/positive active")
        #expect(try await disclosures() == 3)
    }

    /// Four patients of two members in one region. Two records of a patient count once.
    func outbreak() async throws {
        for (number, member) in [hospital, hospital, clinic, clinic].enumerated() {
            let id = "p\(number)"
            try await member.put("Patient", id, #","address":[{"state":"South"}]"#)
            if number < 3 { try await diagnose(id, diarrhoea, of: id, at: member) }
            try await member.put(
                "Encounter", id,
                #","status":"finished","class":{"code":"AMB"},"#
                    + #""subject":{"reference":"Patient/\#(id)"},"#
                    + #""reasonCode":[\#(concept("A09.9", CodeList.icd10))]"#)
        }
        try await diagnose("mistake", diarrhoea, verified("refuted"))
        // A start makes the authority ask at once, though nobody opens the dashboard.
        try await network.restart(office)
        try await officer.wait("/api/v1/inbox", for: "outbreak-suspected")
        let dashboard = try await network.value("both members answer") {
            let dashboard: Dashboard = try await get("/counts")
            return dashboard.missing.isEmpty ? dashboard : nil
        }
        let series = dashboard.series.filter { $0.syndrome == .gastrointestinal }
        #expect(series.map(\.region) == [nil, "South"] && series.map(\.total) == [4, 4])
        #expect(dashboard.current.contains { $0.title == "Gastrointestinal, South" })
        #expect(try await officer.get("/surveillance").shows("Gastrointestinal, South", "<rect"))
        #expect(try await officer.get("/home").shows("Gastrointestinal, South"))
    }

    /// The patient has a Condition and an Encounter, which were counted several times.
    func countsAreLoggedOnce() async throws {
        #expect(try await events("listing", of: "p0").count == 2)
        try await network.restart(hospital)
        try await diagnose("fever", "386661006", of: "p0")
        try await network.eventually("the hospital answers") {
            (try await get("/counts") as Dashboard).missing.isEmpty
        }
        #expect(try await events("listing", of: "p0").count == 3)
    }

    func retractions() async throws {
        try await diagnose("unlisted", measles, of: "p2", at: clinic)
        try await diagnose("cough", pertussis, of: "p2", at: clinic)
        try await diagnose("rash", measles, verified("refuted"))
        try await expect("refuted", "Observation/positive active", "Condition/cough active")
        try await diagnose("typo", measles)
        try await officer.wait(api + "/cases", for: "Condition/typo")
        try await diagnose("typo", "44054006")
        try await aMovedCaseIsFiledAnew()
        try await clinic.erase(patient: "p2")
        #expect(try await officer.get(api + "/cases").shows("erased"))
        // After the duty's end nothing new is reported, and mistakes are still retracted.
        let duty = try required(try await privacy.get(api + "/reporting").json.at("reporting.duty"))
        try await privacy.sign(try await privacy.post("/case-reporting/stop", form: ["duty": duty]))
        try await diagnose("later", measles)
        try await hospital.put(
            "Observation", "positive",
            #","status":"entered-in-error","code":{"text":"x"},"#
                + #""subject":{"reference":"Patient/ada"}"#)
        let entries = try await expect(retracted + ["Condition/moved amended"])
        #expect(entries.allSatisfy { ($0.report == nil) == ($0.status == "retracted") })
        try await network.eventually("the retracted copies are destroyed") {
            try copies().count == 1
        }
    }

    func silence() async throws {
        try await network.agree()
        try await network.stop(clinic)
        let dashboard: Dashboard = try await get("/counts")
        #expect(dashboard.missing == ["Clinic"] && dashboard.series.isEmpty)
        #expect(try await officer.get("/surveillance").shows("No answer from Clinic"))
    }
}
