import FHIR
import HL7v2
import Testing

@testable import NodeTestSupport

@Suite struct RelayedCorrectionTests {
    private func correct(_ query: String, _ doctor: TestPerson, _ members: String)
        async throws
    {
        let record = try #require(await doctor.find(query).first)
        let reply = try await doctor.post(
            "/api/v1/corrections",
            json:
                #"{"record":"\#(record.resourceType ?? "")/\#(record.at("id") ?? "")","#
                + #""version":\#(record.at("meta.versionId") ?? ""),"reason":"Checked","#
                + members + "}",
            headers: ["Content-Type": "application/json"])
        try #require(reply.status == 201, "\(reply.text)")
    }

    @Test func susceptibilitiesStayWithTheirOrganism() async throws {
        let filter = "$this.is(Patient) or category.coding.code contains 'MB'"
        try await Relay.with({ try $0.setFilter(filter) }) { relay in
            func expect(_ query: String, _ names: String...) async throws {
                try await relay.settle()
                for doctor in [relay.first, relay.second] {
                    let found = try await doctor.find(
                        "Observation?status:not=entered-in-error&" + query)
                    #expect(found.compactMap { $0.at("derivedFrom.display") } == names, "\(query)")
                }
            }
            let culture = "ORU^R01; OBR|1||M1|CULT @7=20260301 @24=MB @25="
            try await relay.feed.send(
                Shorthand.text(
                    culture + "P; OBX|1|CE|ORG|1|^Serratia @11=P; OBX|2|NM|CIP|1|1|||S @11=P"))
            try await expect("code=CIP", "Serratia")
            try await relay.feed.send(
                Shorthand.text(
                    culture + "F; OBX|1|CE|ORG|1|^Listeria @11=F; OBX|2|CE|ORG|2|^Serratia @11=F; "
                        + "OBR|2||M1|MIC @7=20260301 @25=F @26=ORG^1; OBX|1|NM|AMP||2|||S @11=F",
                    id: "2"))
            try await expect("code=CIP,AMP", "Listeria")

            let wrong = try #require(
                await relay.first.find("Patient?identifier=4711").first?.at("id"))
            try await relay.first.member.put("Patient", "right")
            try await correct(
                "DiagnosticReport?code=CULT", relay.first, #""action":"move","patient":"right""#)
            try await expect("code=AMP&patient.identifier=4711")
            try await relay.first.member.erase(patient: wrong)
            try await correct(
                "Observation?value-concept:text=Listeria", relay.first,
                #""action":"amend","patch":[{"op":"replace","#
                    + #""path":"/valueCodeableConcept/text","value":"Proteus"}]"#)
            try await expect("code=AMP", "Proteus")
            // A plain update changes the organism alone.
            let organism = try #require(
                await relay.first.find("Observation?value-concept:text=Proteus").first?.at("id"))
            try await relay.first.member.put(
                "Observation", organism,
                #","status":"corrected","code":{"text":"Organism"},"#
                    + #""subject":{"reference":"Patient/right"},"valueString":"Morganella""#)
            let chart = try await relay.first.page("/patients/right")
            #expect(
                chart.contains("AMP (Morganella)") && chart.contains("2, S,")
                    && !chart.contains("Proteus"))
        }
    }

    @Test func aCorrectionByStaffReplacesTheOriginal() async throws {
        try await Relay.with({ $0.sendsOriginals = true }) { relay in
            try await relay.feed.send(Shorthand.text("ADT^A28; AL1|1|DA|PEN"))
            try await relay.feed.send(
                Shorthand.text("ORU^R01; OBR|1||F1|K @25=F; OBX|1|ST|K||high @11=F", id: "2"))
            try await relay.settle()
            try await correct(
                "Observation", relay.first,
                #""action":"amend","patch":[{"op":"replace","path":"/valueString","value":"low"}]"#)
            let allergy = try #require(await relay.first.find("AllergyIntolerance").first?.at("id"))
            _ = try await relay.first.send("DELETE", "/fhir/AllergyIntolerance/" + allergy)
            try await relay.settle()
            #expect(
                try await relay.second.find("Observation").map { $0.at("valueString") } == ["low"])
            #expect(
                try await relay.second.find("AllergyIntolerance").map {
                    $0.at("clinicalStatus.coding.code")
                } == ["inactive"])
        }
    }

    @Test func noOriginalGoesOutdatedOrUnderAnotherNumber() async throws {
        try await Relay.with({ $0.sendsOriginals = true }) { relay in
            let (doctor, ben) = (relay.first, "^^^HIS^MR||Quist^Ben||19500101|M")
            for (id, pid) in [("1", Messages.patient), ("2", "PID|1||7" + ben)] {
                try await relay.feed.send(Shorthand.text("ADT^A28; " + pid, id: id))
            }
            try await relay.feed.send(
                Shorthand.text("ORU^R01; PID|1||4711\(ben); OBR|1||F1|K; OBX|1|NM|K||7"),
                expecting: "AE")
            let item = try #require(
                JSONDocument(parsing: await doctor.get("/api/v1/intake").text).root.at("items.id"))
            let id = try #require(await doctor.find("Patient?identifier=7").first?.at("id"))
            _ = try await doctor.post(
                "/api/v1/intake/\(item)/replay", json: #"{"patient":"\#(id)"}"#,
                headers: ["Content-Type": "application/json"])
            try await relay.settle()
            #expect(try await relay.second.find("Observation?patient.identifier=7").count == 1)

            // The receiver knows this number as somebody else's, and so answers AE.
            try await relay.second.member.put(
                "Patient", "other",
                #","identifier":[{"system":"urn:cairn:authority:HIS","value":"9"}],"#
                    + #""name":[{"family":"Zed","given":["Al"]}],"birthDate":"2001-05-06""#)
            for (value, status) in [("6.9", "F"), ("3.9", "C")] {
                try await relay.feed.send(
                    Shorthand.text(
                        "ORU^R01; PID|1||9^^^HIS||Lind^Eva||19600101|F; OBR|1||F2|K @25=\(status); "
                            + "OBX|1|NM|K||\(value) @11=\(status)", id: "K" + status))
            }
            try await relay.settle()
            try await doctor.save("/interfaces/out", ["do": "resend", "message": "all"])
            try await relay.settle()
            let sent = try await relay.log("outcome=refused").map { $0.at("control_id") }
            #expect(sent.count == 4 && sent.count { $0 == "KF" } == 1)

            try await relay.feed.send(
                Shorthand.text("ADT^A01; PV1|1|I @19=V1; PV2 @3=B20^HIV disease^I10", id: "3"))
            try await relay.settle()
            #expect(try await doctor.get(relay.path("direction=out&type=ADT%5EA01")).shows("|HIV|"))
        }
    }
}
