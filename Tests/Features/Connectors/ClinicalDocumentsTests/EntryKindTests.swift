import ClinicalDocumentsParser
import FHIR
@testable import NodeTestSupport
import Testing

@Suite(.features) struct EntryKindTests {
    private func values(_ entry: String, _ type: String, _ path: String) throws -> [String] {
        let section = type.hasPrefix("Device") ? "46264-8" : "10160-0"
        return try ClinicalDocument(Sample.summary(1, [section: [entry]])).mapped()
            .filter { $0.resourceType == type }.compactMap { $0.at(path) }
    }

    @Test func implantsBecomeDevices() throws {
        let unknown = "nullFlavor='UNK'"
        let removal = "code='1' displayName='Removal of implant'"
        let safety = "<observation><code code='C106044'/><value code='C106047'/></observation>"
        let organizer = Sample.statement(311, "<component>\(safety)</component>", name: "organizer")
        for (entry, path, expected) in [
            (Sample.implant("code='1'"), "udiCarrier.deviceIdentifier", ["00000000000017"]),
            (Sample.implant(unknown), "serialNumber", ["SN42"]),
            (Sample.implant(unknown), "status", ["active"]),
            (Sample.implant(removal), "status", ["inactive"]),
            (Sample.implant(unknown, Sample.status("nullified")), "status", ["entered-in-error"]),
            (Sample.implant(unknown, Sample.related(organizer)), "safety.coding.code", ["C106047"]),
            (Sample.implant(unknown, "", "negationInd='true'"), "status", []),
            (Sample.implant(unknown, "", "moodCode='INT'"), "status", []),
        ] {
            #expect(try values(entry, "Device", path) == expected, "\(entry)")
        }
        #expect(
            try values(Sample.implant(unknown), "DeviceUseStatement", "timingDateTime") == [
                "2020-01-05"
            ])
    }

    @Test func pregnancyAndScoresBecomeObservations() throws {
        let due = Sample.statement(
            297, "<code code='11778-8'/><value xsi:type='TS' value='20240901'/>")
        let pregnant = Sample.statement(
            0, "<value xsi:type='CD' code='77386006'/>" + Sample.related(due)
        )
        .replacing("22.4.0", with: "15.3.8")
        let denied = pregnant.replacing(
            "<observation ", with: "<observation negationInd='true'", maxReplacements: 1)
        let item = Sample.statement(86, "<code code='9267-6'/><value xsi:type='INT' value='2'/>")
        let score = Sample.statement(
            69, "<code code='9269-2'/><value xsi:type='INT' value='7'/>" + Sample.related(item))
        for (entry, path, value) in [
            (pregnant, "code.coding.code", "82810-3"),
            (pregnant, "component.valueDateTime", "2024-09-01"),
            (pregnant, "valueCodeableConcept.coding.code", "77386006"),
            (denied, "valueCodeableConcept.coding.code", "60001007"),
            (score, "component.valueInteger", "2"),
            (Sample.problem("1", Sample.related(score)), "valueInteger", "7"),
        ] {
            #expect(try values(entry, "Observation", path) == [value], "\(entry)")
        }
    }

    @Test func aMedicineMayHaveOnlyText() throws {
        for (text, isNegated, expected) in [
            ("Fish oil", false, ["Fish oil"]), ("Fish oil", true, ["Fish oil"]),
            ("No information", false, []), ("None", true, ["No known medications"]),
        ] {
            let entry = Sample.medicine(
                "<text>\(text)</text>", code: "nullFlavor='UNK'", "negationInd='\(isNegated)'")
            #expect(
                try values(entry, "MedicationStatement", "medicationCodeableConcept.text")
                    == expected)
        }
    }

    @Test func resultsOfOneDayStayApartWithoutAnyOffset() throws {
        let file = Sample.cda(
            Sample.result("", at: "202403010200"), Sample.result("", at: "202403010500"))
        let notes = try ClinicalDocument(file.replacing("+0100", with: "")).mapped().map {
            $0.at("note.text")
        }
        #expect(notes == ["At 02:00 local time", "At 05:00 local time"])
    }

    @Test func statusesAroundAndInsideAnEntryCount() throws {
        func stated(_ code: String) -> String {
            Sample.related(
                "<observation><code code='33999-4'/><value code='\(code)'/></observation>")
        }
        let active = Sample.status("active")
        let verified = "verificationStatus.coding.code"
        let result = "<component>\(Sample.result(Sample.status("completed")))</component>"
        let secret = "<observation><code code='SECCLASSOBS'/><value code='R'/></observation>"
        for (entry, path, value) in [
            (
                Sample.statement(1, Sample.status("cancelled") + result, name: "organizer"),
                "status", "cancelled"
            ),
            (
                Sample.act(35, status: "nullified", Sample.medicine(active)), "status",
                "entered-in-error"
            ),
            (Sample.act(35, status: "aborted", Sample.medicine(active)), "status", "stopped"),
            (Sample.medicine(active + stated("73425007")), "status", "stopped"),
            (
                Sample.act(30, status: "cancelled", Sample.allergy("1")), verified,
                "entered-in-error"
            ),
            (Sample.allergy("1", stated("413322009")), "clinicalStatus.coding.code", "resolved"),
            (Sample.problem("1", stated("410516002")), verified, "refuted"),
            (Sample.problem("1", "", "valueNegationInd='true'"), verified, "refuted"),
            (Sample.problem("1", "<confidentialityCode code='PSY'/>"), "meta.security.code", "R"),
            (Sample.problem("1", Sample.related(secret)), "meta.security.code", "R"),
        ] {
            let document = try ClinicalDocument(Sample.cda(entry))
            #expect(
                try document.mapped().first?.at(path) == value && document.doubt == nil, "\(entry)")
        }
    }

    @Test func whatCannotBeHonouredNeedsReview() throws {
        let negated = "negationInd='true'"
        for entry in [
            Sample.statement(3, Sample.related(Sample.problem("1"), negated), name: "act"),
            Sample.statement(2, "<code code='1'/>", negated),
            Sample.problem("1", "", "negationInd='yes'"),
            Sample.medicine("", "moodCode='INT' " + negated),
            Sample.allergy("1", Sample.status("deleted")),
        ] {
            let document = try ClinicalDocument(Sample.cda(entry))
            #expect(try document.mapped().isEmpty && document.doubt != nil, "\(entry)")
        }
        let modified = """
            {"resource":{"resourceType":"Condition","subject":{"reference":"Patient/p"},
            "modifierExtension":[{"url":"urn:absent","valueBoolean":true}]}}
            """
        let summary = try ClinicalDocument(Sample.ips(modified), .ips)
        #expect(try summary.mapped().count == 1 && summary.doubt != nil)
    }
}
