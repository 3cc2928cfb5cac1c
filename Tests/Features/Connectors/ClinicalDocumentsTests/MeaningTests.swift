import ClinicalDocumentsParser
import FHIR
import Foundation
@testable import NodeTestSupport
import Testing

/// Ways of writing an entry that would give a clinically wrong record if they were overlooked.
@Suite(.features) struct MeaningTests {
    private func map(_ entry: String, section: String = "", text: String = "") throws -> (
        JSONView?, note: String
    ) {
        let file = Sample.cda(entry, text: text).replacing("<section>", with: "<section>" + section)
        let document = try ClinicalDocument(file)
        return (try document.mapped().first, document.notes.joined())
    }

    private func allergy(
        _ more: String, agent: String = "<code code='7980'/>", _ attributes: String = ""
    ) -> String {
        let content = """
            <value code="419199007"/><participant><participantRole><playingEntity>\(agent)\
            </playingEntity></participantRole></participant>\(more)
            """
        return Sample.statement(7, content, attributes)
    }

    private func medicine(_ more: String, code: String = "1191", _ attributes: String = "")
        -> String
    {
        let content = """
            <consumable><manufacturedProduct><manufacturedMaterial><code code="\(code)"/>\
            </manufacturedMaterial></manufacturedProduct></consumable>\(more)
            """
        return Sample.statement(16, content, name: "substanceAdministration", attributes)
    }

    private func related(_ statement: String) -> String {
        "<entryRelationship>\(statement)</entryRelationship>"
    }

    @Test func statusesFollowWhatTheSenderMeans() throws {
        let ended = "<effectiveTime><high value='20180401'/></effectiveTime>"
        let undated = "<effectiveTime><high nullFlavor='UNK'/></effectiveTime>"
        let running = "<effectiveTime><high value='20240401'/></effectiveTime>"
        let clinical = "clinicalStatus.coding.code"
        let done = "<statusCode code='completed'/>"
        let peanuts = "<code nullFlavor='NA'/><name>Peanuts</name>"
        func stated(_ code: String) -> String {
            related("<observation><code code='33999-4'/><value code='\(code)'/></observation>")
        }
        for (entry, path, value) in [
            (Sample.act(30, allergy(ended)), clinical, "active"),
            (Sample.act(30, status: "completed", allergy(ended)), clinical, "resolved"),
            (Sample.act(3, Sample.problem("1", undated)), clinical, "resolved"),
            (medicine(done + running), "status", "active"),
            (medicine(done + ended), "status", "completed"),
            (medicine(done + undated + stated("55561003")), "status", "active"),
            (medicine(done + ended + stated("55561003")), "status", "completed"),
            (medicine(done + running + stated("73425007")), "status", "stopped"),
            (medicine(stated("421139008")), "status", "on-hold"),
            (medicine("<statusCode code='aborted'/>" + stated("55561003")), "status", "stopped"),
            (allergy("", agent: peanuts, "negationInd='true'"), "code.text", "Peanuts"),
            (
                Sample.result("<value xsi:type='ED' representation='B64'>bmVn</value>"),
                "valueString", "neg"
            ),
        ] {
            #expect(try map(entry).0?.at(path) == value, "\(entry)")
        }
    }

    @Test func statementsAreNotWidened() throws {
        let absent = """
            <value code="1"><qualifier><name code="408729009"/><value code="410516002"/>\
            </qualifier></value>
            """
        for (entry, words) in [
            (Sample.problem("55607006", "", "negationInd='true'"), "only that this section"),
            (medicine("", code: "410942007", "negationInd='true'"), "takes no medication"),
            (Sample.problem("1", "<code code='75315-2'/>"), "another person"),
            (Sample.statement(4, absent), "a qualifier"),
        ] {
            let (resource, note) = try map(entry, section: "<code code='55109-3'/>")
            #expect(resource == nil && note.contains(words), "\(note)")
        }
    }

    @Test func detailsAreKept() throws {
        let knee = """
            <targetSiteCode code="72696002" displayName="Knee"><qualifier><value code="7771000"/>\
            </qualifier></targetSiteCode>
            """
        let severe = related(Sample.statement(8, "<value code='24484000'/>"))
        let daily = """
            <effectiveTime xsi:type="PIVL_TS" institutionSpecified="true">\
            <period value="8" unit="h"/></effectiveTime>
            """
        let meal = """
            <effectiveTime xsi:type="EIVL_TS"><event code="AC"/><offset value="1" unit="h"/>\
            </effectiveTime>
            """
        let doses = "<doseQuantity unit='mg'><low value='5'/><high value='10'/></doseQuantity>"
        let below =
            "<value xsi:type='IVL_PQ'><low value='0'/><high value='5' inclusive='false'/></value>"
        let xray = "<code code='71020' codeSystem='2.16.840.1.113883.6.12'/>"
        let comment = related("<act><code code='48767-8'/><text>Since a fall</text></act>")
        let concern = Sample.statement(3, related(Sample.problem("1")) + comment, name: "act")
        for (entry, path, value) in [
            (allergy(comment), "note.text", "Since a fall"), (concern, "note.text", "Since a fall"),
            (Sample.problem("1", knee), "bodySite.text", "Knee (left)"),
            (allergy(severe), "reaction.severity", "severe"),
            (medicine(daily), "dosage.timing.repeat.frequency", "3"),
            (medicine(meal), "dosage.timing.repeat.offset", "60"),
            (medicine(doses), "dosage.doseAndRate.doseRange.high.unit", "mg"),
            (Sample.result(below), "valueQuantity.comparator", "<"),
            (Sample.statement(2, xray), "category.coding.code", "imaging"),
        ] {
            #expect(try map(entry).0?.at(path) == value, "\(entry)")
        }
    }

    @Test func aFaultyDetailDoesNotCostTheEntry() throws {
        let range = """
            <referenceRange><observationRange><value><low value="n/a"/></value></observationRange>\
            </referenceRange>
            """
        let mixed = """
            <effectiveTime xsi:type="PIVL_TS"><period><low value="12" unit="h"/>\
            <high value="1" unit="d"/></period></effectiveTime>
            """
        let event = "<effectiveTime xsi:type='EIVL_TS'><event code='IC'/></effectiveTime>"
        let dose = "<doseQuantity value='2'/>"
        for (entry, words) in [
            (allergy("<author><time value='2014-01-04'/></author>"), "author's time"),
            (allergy("<effectiveTime value='00000000'/>"), "onset"),
            (Sample.result(range), "reference range"),
            (medicine("<doseQuantity value='1-2'/>"), "coded dosage"),
            (medicine(mixed), "different units"), (medicine(event), "coded dosage"),
            (medicine(dose + related(medicine(dose))), "nested"),
        ] {
            let (resource, note) = try map(entry)
            #expect(
                resource != nil && resource?["dosage"] == nil && note.contains(words),
                "\(entry) \(note)")
        }
    }

    @Test func aLongReportKeepsItsEndOrIsNoted() throws {
        let entry = Sample.result("<value xsi:type='ED'><reference value='#a'/></value>")
        for (count, end, isNoted) in [(1_000, "Cardiomegaly", false), (10_000, "…", true)] {
            let text = "<td ID='a'>\(String(repeating: "Clear. ", count: count))Cardiomegaly</td>"
            let (resource, note) = try map(entry, text: text)
            #expect(resource?.at("valueString")?.hasSuffix(end) == true)
            #expect(note.contains("cut short") == isNoted)
        }
    }

    @Test func placeholdersIdentifyNobody() throws {
        let ids = """
            <id root="2.16.840.1.113883.4.1" extension="999-99-9999"/>\
            <id root="1.2.4" extension="UNK"/>
            """
        let file = Sample.cda().replacing("<patientRole>", with: "<patientRole>" + ids)
        #expect(try ClinicalDocument(file).patient == ClinicalDocument(Sample.cda()).patient)
    }

    @Test func restrictionsAndWithdrawalsAreHonoured() throws {
        let restricted = try map(Sample.problem("1"), section: "<confidentialityCode code='R'/>")
        #expect(restricted.0?.at("meta.security.code") == "R")
        let labelled = #""meta":{"security":[{"code":"V"}]},"type":"document""#
        let summary = Sample.ips().replacing(#""type":"document""#, with: labelled)
        #expect(try ClinicalDocument(summary, .ips).mapped().first?.at("meta.security.code") == "V")
        let error = #expect(throws: DocumentError.self) {
            try ClinicalDocument(Sample.ips().replacing("final", with: "entered-in-error"), .ips)
        }
        #expect(error?.needsReview == true)
    }
}
