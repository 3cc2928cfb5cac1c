import ClinicalDocumentsParser
import FHIR
import Foundation
@testable import NodeTestSupport
import Testing

@Suite(.features) struct MappingTests {
    private func map(_ entry: String, text: String = "") throws -> (JSONView?, note: String) {
        let document = try ClinicalDocument(Sample.cda(entry, text: text))
        return (try document.mapped().first, document.notes.joined())
    }

    private func allergy(_ kind: String, _ agent: String, negated: Bool) throws -> (
        JSONView?, note: String
    ) {
        let content = """
            <value xsi:type="CD" code="\(kind)" \(Sample.snomed)/><participant><participantRole>\
            <playingEntity>\(agent)</playingEntity></participantRole></participant>
            """
        return try map(Sample.act(30, Sample.statement(7, content, "negationInd='\(negated)'")))
    }

    @Test func noKnownAllergyIsNeverAnAllergy() throws {
        for (kind, agent, negated, code) in [
            ("419199007", "<code nullFlavor='NA'/>", true, "716186003"),
            ("419199007", "<code code='105590001'/>", true, "716186003"),
            ("419199007", "<code code='410942007'/>", true, "409137002"),
            ("416098002", "<code nullFlavor='NA'/>", true, "409137002"),
            ("414285001", "", true, "429625007"),
            ("419199007", "<code nullFlavor='OTH'/><name>NKDA</name>", false, "409137002"),
        ] {
            let found = try allergy(kind, agent, negated: negated).0
            #expect(found?.at("code.coding.code") == code && found?["type"] == nil, "\(agent)")
            #expect(found?["verificationStatus"] == nil)
        }
        let refuted = try allergy("416098002", "<code code='7980'/>", negated: true).0
        #expect(refuted?.at("verificationStatus.coding.code") == "refuted")
        let unknown = try allergy("419199007", "<code nullFlavor='NI'/>", negated: false)
        #expect(unknown.0 == nil && unknown.note.contains("names no substance"))
    }

    @Test func problemsKeepTheirStatusAndNegation() throws {
        let asthma = Sample.problem("195967001")
        let ended = Sample.problem("1", "<effectiveTime><high value='2020'/></effectiveTime>")
        for (entry, path, value) in [
            (Sample.act(3, asthma), "clinicalStatus.coding.code", "active"),
            (Sample.act(3, asthma), "code.coding.system", "http://snomed.info/sct"),
            (Sample.act(3, status: "completed", asthma), "clinicalStatus.coding.code", "inactive"),
            (Sample.act(3, ended), "clinicalStatus.coding.code", "resolved"),
            (
                Sample.act(3, status: "nullified", asthma), "verificationStatus.coding.code",
                "entered-in-error"
            ),
            (
                Sample.problem("195967001", "", "negationInd='true'"),
                "verificationStatus.coding.code", "refuted"
            ),
            (Sample.problem("55607006", "", "negationInd='true'"), "code.coding.code", "160245001"),
        ] {
            #expect(try map(entry).0?.at(path) == value, "\(entry)")
        }
    }

    @Test func unmappableEntriesAreSkippedWithAReason() throws {
        let medicine = """
            <consumable><manufacturedProduct><manufacturedMaterial><code code="1191"/>\
            </manufacturedMaterial></manufacturedProduct></consumable>
            """
        let name = "substanceAdministration"
        for (entry, words) in [
            (Sample.act(136, Sample.problem("1")), "of this kind"),
            (Sample.problem("1", "<subject/>"), "another person"),
            (Sample.problem("1", "", "moodCode='GOL'"), "a plan or a goal"),
            (
                Sample.statement(16, medicine, name: name, "moodCode='INT' negationInd='true'"),
                "not to"
            ),
            (Sample.result("<value xsi:type='PQ' value='1,5'/>"), "not a number"),
            (Sample.result("<value xsi:type='INT' value='1.5'/>"), "integer"),
            (Sample.result("", at: "20240230"), "effectiveTime at line 7 is not a time"),
        ] {
            let (resource, note) = try map(entry)
            #expect(
                resource == nil && note.contains(words) && note.hasPrefix("Findings"), "\(note)")
        }
        let skipped = try map(Sample.statement(16, medicine, name: name, "negationInd='true'")).0
        #expect(skipped?.at("status") == "not-taken")
    }

    @Test func valuesAndTimesKeepTheirPrecision() throws {
        for (value, path, expected) in [
            ("<value xsi:type='PQ' value='+.50' unit='g'/>", "valueQuantity.value", "0.50"),
            (
                "<value xsi:type='PQ' nullFlavor='NAV'/>", "dataAbsentReason.coding.code",
                "temp-unknown"
            ),
            (
                "<value xsi:type='IVL_PQ'><high value='5' inclusive='false'/></value>",
                "valueQuantity.comparator", "<"
            ),
            ("<value xsi:type='ED'><reference value='#a'/></value>", "valueString", "H2O clear"),
        ] {
            let text =
                "<td ID='a'>H<sub>2</sub>O<br/>clear<content revised='delete'>x</content></td>"
            #expect(try map(Sample.result(value), text: text).0?.at(path) == expected)
        }
        for (time, expected) in [
            ("202403", "2024-03"), ("202403012330-0530", "2024-03-01T23:30:00-05:30"),
            ("20240301233001.25+01", "2024-03-01T23:30:01.25+01:00"),
            ("202403012330", "2024-03-01T23:30:00+01:00"),
        ] {
            #expect(try map(Sample.result("", at: time)).0?.at("effectiveDateTime") == expected)
        }
        #expect(try map(Sample.result("", at: "202403012330")).note.contains("UTC offset"))
    }

    @Test func filesAreReadAsPeopleSaveThem() throws {
        let plain = Sample.cda(Sample.problem("195967001"))
        let expected = try ClinicalDocument(plain)
        let prefixed = plain.replacing(/<(\/?)(\w)/) { "<\($0.1)v3:\($0.2)" }
            .replacing("xmlns=", with: "xmlns:v3=").replacing("\"CD\"", with: "\"v3:CD\"")
        let prolog = "<?xml version='1.0' encoding='ISO-8859-1'?>\n<?xml-stylesheet href='a.xsl'?>"
        let files = [
            ("\u{FEFF}" + plain).data(using: .utf8), (prolog + plain).data(using: .isoLatin1),
            (prolog + plain).data(using: .utf8),
            ("\u{FEFF}" + prolog + plain).data(using: .utf16BigEndian),
            plain.data(using: .utf16LittleEndian), prefixed.data(using: .utf8),
            ("\n<!-- <a> -->" + plain.replacing("\n", with: "\r\n")).data(using: .utf8),
        ]
        for file in files {
            let bytes = [UInt8](try #require(file))
            #expect(ClinicalDocument.Format(recognising: Array(bytes.prefix(201))) == .cda)
            let document = try ClinicalDocument(bytes, format: .cda)
            #expect(document.patient == expected.patient)
            #expect(document.fingerprint == expected.fingerprint)
        }
        #expect(String(decoding: expected.patient.bytes, as: UTF8.self).contains("Müller"))
    }

    @Test func summaryReferencesStayInsideTheDocument() throws {
        func condition(_ subject: String, by asserter: String) -> String {
            """
            {"fullUrl":"urn:uuid:c","resource":{"resourceType":"Condition","id":"c",
            "subject":{"reference":"\(subject)"},"asserter":{"reference":"\(asserter)"}}}
            """
        }
        let doctor = #"{"fullUrl":"urn:uuid:d","resource":{"resourceType":"Practitioner"}}"#
        let document = try ClinicalDocument(
            Sample.ips(
                doctor, condition("Patient/p/_history/2", by: "urn:uuid:d"),
                condition("https://a.example/fhir/Patient/p", by: "Practitioner/local"),
                condition("Patient/other", by: "urn:uuid:d")), .ips)
        let mapped = try document.mapped()
        try #require(mapped.count == 4)
        #expect(mapped[2].at("asserter.reference") == "Practitioner/\(mapped[1].at("id") ?? "")")
        #expect(mapped[2...].allSatisfy { $0.at("subject.reference") == "Patient/here" })
        #expect(mapped[3].at("asserter.reference") == nil)
        #expect(mapped[3].at("asserter.display") == "Practitioner/local")
        #expect(document.notes.count == 2 && document.notes[0].contains("entry[5] (Condition)"))
    }
}
