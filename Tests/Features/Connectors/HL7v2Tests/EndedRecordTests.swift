import ClientKit
import Contracts
import FHIR
import LedgerCore
@testable import NodeTestSupport
import Testing

/// Ended records are neither reactivated nor shown as current, and staff are told what to review.
@Suite(.features) struct EndedRecordTests {
    @Test func endedRecordsAreNotReactivated() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let chart = Chart(network.members[0].administrator)
            try await chart.results()
            try await chart.orders()
            try await chart.listsAndVisits()
            try await chart.followUps()
            try await chart.earlyMove()
            try await chart.hiddenItem()
            try await chart.sensitiveItem()
        }
    }
}

private final class Chart {
    private let doctor: TestPerson
    private var patient = 0
    private var minute = 10

    init(_ doctor: TestPerson) { self.doctor = doctor }

    /// Sends the first messages of another patient.
    private func begin(_ messages: String...) async throws {
        patient = patient + 1
        minute = 10
        for message in messages { try await send(message) }
    }

    @discardableResult
    private func send(_ message: String, pid: String = "", query: String = "") async throws
        -> String
    {
        minute += 1
        let short = message.replacing(
            "; ", with: "; PID|1||E\(patient)^^^HIS||Roe^Ann||\(1900 + patient)0203\(pid); ",
            maxReplacements: 1)
        let text = Shorthand.text(short, id: "\(minute)").replacing(
            "120000+", with: "12\(minute)00+")
        return try await doctor.send("POST", "/api/v1/imports" + query, body: Array(text.utf8)).text
    }

    private func values(_ type: String, _ path: String = "status") async throws -> [String] {
        try await doctor.find("\(type)?patient.identifier=E\(patient)").map { $0.at(path) ?? "" }
    }

    private func id() async throws -> String {
        try #require(try await doctor.find("Patient?identifier=E\(patient)").first?.at("id"))
    }

    private func page(_ part: String = "") async throws -> String {
        try await doctor.get("/patients/\(try await id())\(part)").text
    }

    private func edit(_ type: String, from old: String, to new: String) async throws {
        let path = "/fhir/\(type)/" + (try await values(type, "id").joined())
        let json = try await doctor.get(path).text.replacing("\"\(old)\"", with: "\"\(new)\"")
        #expect(try await doctor.put(path, json: json).status == 200)
    }

    func results() async throws {
        let report = "ORU^R01; OBR|1|P1|F1|K @7=202603010600"
        let first = "\(report) @25=F; OBX|1|NM|K||6.9|mmol/L @11=F"
        try await begin(first)
        #expect(try await page().contains("6.9<"))
        try await send("ORU^R01; OBR|1|P1||K @25=X")
        #expect(try await values("Observation") == ["cancelled"])
        #expect(try await !page().contains("6.9<"))
        #expect(try await !page("/timeline").contains("6.9"))
        #expect(
            try await doctor.find("Observation/$lastn?patient=\(try await id())&code=K").isEmpty)

        try await begin(first)
        try await edit("Observation", from: "final", to: "entered-in-error")
        try await send(first)
        #expect(try await values("Observation") == ["entered-in-error"])
        try await send("\(report) @25=C; OBX|1|NM|K||4.1|mmol/L @11=C")
        #expect(try await send(first).contains("undo a correction"))
        #expect(try await values("Observation") == ["corrected"])

        for cancel in ["ORM^O01; ORC|SC|P1; OBR|1|||K @25=X", "ORM^O01; ORC|OC|P1|F1; OBR|1|||K"] {
            try await begin(first, cancel)
            #expect(try await values("Task") == ["on-hold"])
        }
        #expect(try await send(first, query: "?option=snapshot=yes").contains("true or false"))
        #expect(try await send(first, query: "?option=snapshots=true").contains("no effect"))
    }

    func orders() async throws {
        let order = "; ORC|NW|1^EHR; RXE||W|5||mg"
        try await begin(
            "RDE^O11" + order, "RDE^O11; ORC|DC|1^EHR", "RDE^O11 @3=PHARMACY" + order,
            "RDE^O11; ORC|OK|1^EHR|||IP", "RDE^O11 @3=PHARMACY; ORC|SC|1^EHR|||IP")
        #expect(try await values("MedicationRequest") == ["stopped"])
        #expect(try await page("/timeline").contains("stopped"))
        try await send("RDE^O11" + order + "; TQ1|1||QD @8=20200105")
        #expect(try await page("/timeline").contains("ended 5 January 2020"))
        try await edit("MedicationRequest", from: "active", to: "stopped")
        try await send("RDE^O11" + order)
        #expect(try await values("MedicationRequest") == ["stopped"])
    }

    func listsAndVisits() async throws {
        let visit = "PV1|1|I @19=V1"
        try await begin(
            "ADT^A60; IAM|1||PEN|||D",
            "ADT^A03; \(visit); AL1|1||PEN; DG1|1||A|||F; IN1|1|P|A @13=20200101",
            "ADT^A02; \(visit); AL1|1|DA; DG1|1|I10", "ADT^A31; AL1|1||^Unable to assess")
        #expect(
            try await values("AllergyIntolerance", "clinicalStatus.coding.code") == [
                "active", "active",
            ])
        #expect(try await values("Condition", "verificationStatus.coding.code") == ["confirmed"])
        #expect(try await values("Encounter") == ["finished"])
        #expect(try await page("/timeline").contains("ended 1 January 2020"))
        try await begin("ADT^A11; \(visit)", "ADT^A08; \(visit) @45=20260301")
        #expect(try await values("Encounter") == ["cancelled"])
    }

    func earlyMove() async throws {
        try await begin("ADT^A45; MRG|E\(patient + 2)^^^HIS||||V9")
        #expect(try await values("Task").isEmpty)
        try await begin("ADT^A01; PV1|1|I @19=V9")
        patient -= 1
        #expect(try await values("Task") == ["completed"])
        let files = try await values("Provenance", "entity.what.reference").filter {
            $0.hasPrefix("Binary/")
        }
        #expect(Set(files).count >= 2)
        for file in files { #expect(try await doctor.get("/fhir/\(file)").status == 404) }
        patient += 1
    }

    func hiddenItem() async throws {
        try await begin("ADT^A31; DG1|1||F20.0^^I10")
        let officer = try await doctor.member.enrol(.privacyOfficer)
        var policy = WireAccessPolicy()
        policy.restricted = Sensitivity.psy.bit
        _ = try await officer.stamp("basis", ConsentContractCommand.policy(policy).bytes)
        #expect(try await !send("ADT^A31; DG1|1||I10").contains("Condition list"))
        #expect(try await values("Condition").count == 1)
        #expect(try await !doctor.get("/api/v1/intake").text.contains("Condition list"))
        policy.restricted = 0
        _ = try await officer.stamp("basis", ConsentContractCommand.policy(policy).bytes)
        #expect(try await doctor.get("/api/v1/intake").text.contains("Condition list"))
    }

    func sensitiveItem() async throws {
        let report: (String) -> String = { "ORU^R01; OBR|1||F1|VL^HIV viral load @25=\($0)" }
        try await begin(report("F"), report("P"))
        #expect(try await values("Task") == ["on-hold"])
        let item = try await doctor.get("/fhir/Task/" + values("Task", "id").joined())
        #expect(item.header("cairn-sensitivity")?.contains("hiv") == true)
    }

    func followUps() async throws {
        let protected = "ADT^A31; PD1 @12=Y; AL1|1||LATEX"
        try await begin(protected, protected)
        #expect(try await values("AllergyIntolerance").count == 1)
        #expect(try await values("Task") == ["on-hold"])
        let item = try await values("Task", "id").joined().replacing("intake-", with: "/intake/")
        let page = try await doctor.get(item).text
        #expect(
            page.contains("consent rule") && !page.contains("LATEX") && !page.contains("Replay"))
        #expect(page.contains("/patients/\(try await id())"))
        for _ in 1...2 { try await send("ORU^R01; OBR|1||F1|K", pid: " @30=Y") }
        #expect(try await values("Task").count == 2)
    }
}
