import FHIR
import HL7v2
import Testing

@testable import NodeTestSupport

@Suite(.features) struct RelayedCorrectionTests {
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
                chart.contains("AMP (Morganella)") && chart.contains("Susceptible")
                    && !chart.contains("Proteus"))
            try await expectEarlierCulturesNamed(relay.first)
        }
    }

    /// As 0.6.0 stored them.
    private func expectEarlierCulturesNamed(_ doctor: TestPerson) async throws {
        for (code, isolate, value) in [
            ("ORG", 1, "Vibrio"), ("ORG", 2, "Shigella"), ("GEN", 2, "16"),
        ] {
            let flag = code == "ORG" ? "A" : "R"
            try await doctor.member.put(
                "Observation", value,
                #","status":"final","code":{"text":"\#(code)"},"valueString":"\#(value)","#
                    + #""subject":{"reference":"Patient/right"},"effectiveDateTime":"2026-01-01","#
                    + #""category":[{"coding":[{"code":"laboratory"}]}],"#
                    + #""interpretation":[{"coding":[{"code":"\#(flag)"}]}],"identifier":[{"#
                    + #""system":"urn:cairn:hl7v2:key","value":"M0//CULT//\#(code)/\#(isolate)"}]"#)
        }
        #expect(try await doctor.page("/patients/right").contains("GEN (isolate 2, Shigella)"))
        let summary = try await doctor.send("GET", "/fhir/Patient/right/$summary")
        #expect(summary.text.contains("16; R; isolate 2, Shigella"))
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
            try await relay.feed.send(
                Shorthand.text("ORU^R01; OBR|1||F1|K @25=C; OBX|1|ST|K||normal @11=C", id: "3")
                    .replacing("20260301120000", with: "20260301130000"))
            try await relay.settle()
            for doctor in [relay.first, relay.second] {
                #expect(
                    try await doctor.find("Observation").map { $0.at("valueString") } == ["normal"])
            }
        }
    }

    @Test func noOriginalGoesOutdatedOrUnderAnotherNumber() async throws {
        try await Relay.with({ $0.sendsOriginals = true }) { relay in
            let doctor = relay.first
            let ben = "^^^HIS^MR||Quist^Ben||19500101|M"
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

    @Test func aMovedChargeWaitsForAPersonAndIsNeverDoubled() async throws {
        try await Relay.with { relay in
            let visit = "PV1|1|O @19=V1"
            let ben = "PID|1||7^^^HIS^MR||Quist^Ben||19500101|M"
            let charge = "DFT^P03; \(visit); FT1|1|T1||20260301 @7=X @11=84 @6="
            let messages = [
                "ADT^A01; " + visit, charge + "CG", "ADT^A28; " + ben,
                "ADT^A45; \(ben); MRG|4711^^^HIS^MR @5=V1; \(visit)",
            ].enumerated().map { Shorthand.text($1, id: "\($0)") }
            for message in messages {
                try await relay.feed.send(message)
                try await relay.settle()
            }
            let parked = try await relay.log("outcome=parked").compactMap { $0.at("reason") }
            #expect(parked.joined().contains("dismiss"), "\(parked)")
            try await relay.first.save("/interfaces/out", ["do": "resend", "message": "all"])
            try await relay.settle()
            let sent = "direction=out&type=DFT%5EP03"
            #expect(try await Set(relay.log(sent).map { $0.at("control_id") }).count == 3)
            #expect(
                try await relay.first.get(relay.path(sent)).shows(
                    "Quist", "|CG|", "|V1", "AFTER-A45"))

            var lines = Shorthand.text(charge + "CD", id: "9").split(separator: "\r")
            lines[0] +=
                String(repeating: "|", count: 20 - lines[0].count { $0 == "|" }) + "AFTER-A45^CAIRN"
            let credit = lines.joined(separator: "\r")
            for (file, status) in [(credit, 422), (messages[3] + "\r" + credit, 200)] {
                let reply = try await relay.first.send(
                    "POST", "/api/v1/imports", body: Array(file.utf8))
                #expect(reply.status == status, "\(reply.text)")
            }
            for doctor in [relay.first, relay.second] {
                #expect(try await doctor.find("ChargeItem").count == 1)
                #expect(try await doctor.find("ChargeItem?patient.identifier=7").count == 1)
            }
        }
    }

    @Test func anOriginalWithoutNumbersIsCorrectedInPlace() async throws {
        try await Relay.with({ $0.sendsOriginals = true }) { relay in
            let messages = [
                "ADT^A01; PV1|1|I; OBX|1|ST|A||high @11=F; DG1|1||FLU @20=D1; PR1|1||X||20260301",
                "ORU^R01; OBR|1|P1||K @7=20260301 @25=F; OBX|1|ST|K||high @11=F",
                "VXU^V04; ORC|RE; RXA|0|1|20260301||140^Flu^CVX|0.5|mL @15=high",
                "ORU^R01; OBX|1|ST|U||high @11=F",
            ]
            for (place, short) in messages.enumerated() {
                try await relay.feed.send(Shorthand.text(short, id: "\(place)"))
            }
            try await relay.settle()
            let changes = [
                ("Observation?code=U", "valueString", "low"),
                ("Observation?code=A", "valueString", "low"),
                ("Observation?code=K", "valueString", "low"),
                ("Immunization", "lotNumber", "low"),
                ("Procedure", "performedDateTime", "2026-02-28"),
            ]
            for (query, name, value) in changes {
                try await correct(
                    query, relay.first,
                    #""action":"amend","patch":"#
                        + #"[{"op":"replace","path":"/\#(name)","value":"\#(value)"}]"#)
            }
            try await relay.settle()
            for (query, name, value) in changes {
                let found = try await relay.second.find(query).map { $0.at(name) }
                #expect(found == [value], "\(query)")
            }
            for type in ["Condition", "DiagnosticReport?code=K", "Encounter"] {
                #expect(try await relay.second.find(type).count == 1, "\(type)")
            }
        }
    }
}
