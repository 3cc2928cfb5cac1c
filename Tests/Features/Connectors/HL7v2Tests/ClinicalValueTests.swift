import FHIR
import HL7v2Parser
import Testing

/// What a clinician must find in the resources.
@Suite struct HL7ClinicalValueTests {
    private static let tables = try? MappingTables()

    /// The valid resources of a type that a message becomes.
    private func resources(_ type: String, _ event: String, _ segments: String...) throws
        -> [FHIRValue]
    {
        let text = Messages.text(event, Messages.patient, segments.joined(separator: "\r"))
        let mapped = try MappedMessage(try Messages.parse(text), tables: try #require(Self.tables))
        { _ in 0 }
        let resources = mapped.resources(type)
        #expect(resources.allSatisfy { ResourceValidator().validate(bytes: $0.json).isEmpty })
        return resources
    }

    private func texts(_ list: FHIRValue?, _ path: String = "text") -> [String?] {
        (list?.items ?? []).map { $0.text(path) }
    }

    @Test func aDoseKeepsItsConditionsAndSteps() throws {
        let pain = try resources(
            "MedicationRequest", "ORM^O01", "ORC|NW|1|||||2^Q6H^D5^20260301^^PRN^pain",
            "RXO|^Oxycodone|5||mg")[0]
        #expect(pain.text("dosageInstruction.asNeededBoolean") == "true")
        #expect(pain.text("dosageInstruction.timing.repeat.boundsPeriod.start") == "2026-03-01")
        #expect(
            texts(pain.at("dosageInstruction.additionalInstruction"))
                == ["Quantity each time: 2", "Duration: D5", "Condition: pain"])
        let taper = try resources(
            "MedicationRequest", "RDE^O11", "ORC|NW|1", "RXE||^Prednisone|10||mg",
            "TQ1|1|40^mg|QD||||20260301|20260303", "TQ1|2|1|QD||||20260304")[0]["dosageInstruction"]
        #expect(texts(taper, "doseAndRate.doseQuantity.value") == ["40", "10"])
        #expect(texts(taper, "timing.repeat.boundsPeriod.end") == ["2026-03-03", nil])
        for (order, step, dose, note) in [
            ("4||mg", "1^mg", "1", nil), ("4|8|MG", "5^mg", "5", nil),
            ("50||mg", "2^tablet", "50", "Quantity each time: 2 tablet"),
            ("", "1^tablet", "1", nil),
        ] {
            let request = try resources(
                "MedicationRequest", "RDE^O11", "ORC|NW|1", "RXE||^Drug|\(order)", "TQ1|1|\(step)")[
                    0]
            #expect(request.text("dosageInstruction.doseAndRate.doseQuantity.value") == dose)
            #expect(request.at("dosageInstruction.doseAndRate.doseRange") == nil)
            #expect(request.text("dosageInstruction.additionalInstruction.text") == note)
        }
        let mixture = try resources(
            "MedicationRequest", "RDE^O11", "ORC|NW|1", "RXE|^Q8H", "RXC|B|1^Saline|250|mL",
            "RXC|A|2^KCl|20|mmol")[0]
        #expect(mixture.text("medicationCodeableConcept.text") == "Saline\nKCl")
        #expect(texts(mixture["note"]) == ["Component: Saline 250 mL", "Component: KCl 20 mmol"])
    }

    @Test func aSusceptibilityNamesItsOrganism() throws {
        let results = try resources(
            "Observation", "ORU^R01", "OBR|1||M1|CULT", "OBX|1|CE|ORG|1|^E. coli",
            "OBX|2|CE|ORG|2|^E. faecalis",
            Messages.segment("OBR", [3: "M1", 4: "MIC", 26: "ORG^2", 29: "^M1"]), "OBX|1|NM|AMP||2",
            Messages.segment("OBR", [3: "M2", 4: "MIC", 26: "ORG^1^S. aureus", 29: "^M0"]),
            "OBX|1|NM|AMP||32")
        #expect(
            results.map { $0.text("note.text") }
                == [nil, nil, "Parent result: E. faecalis", "Parent result: S. aureus"])
    }

    @Test func aResultHasItsSpecimenAndTime() throws {
        let request = Messages.segment(
            "OBR", [3: "F1", 4: "P", 7: "20260301", 15: "CSF&Spinal fluid"])
        let specimen = try resources("Specimen", "ORU^R01", request, "OBX|1|NM|GLU||3")
        #expect(specimen.map { $0.text("type.text") } == ["Spinal fluid"])
        let result = try resources(
            "Observation", "OUL^R22", Messages.segment("SPM", [4: "SER", 17: "20260227"]),
            "OBR|1||F1|P", "OBX|1|TX|X||  a   1")[0]
        #expect(
            result.text("effectiveDateTime") == "2026-02-27"
                && result.text("valueString") == "  a   1")
    }

    @Test func codesOfOlderVersionsKeepTheirSystemAndText() throws {
        let conditions = try resources(
            "Condition", "ADT^A08", "DG1|1|I9|410.71|NSTEMI||W", "DG1|2|||Fall")
        #expect(conditions.map { $0.text("code.text") } == ["NSTEMI", "Fall"])
        #expect(conditions[0].text("code.coding.system") == "http://hl7.org/fhir/sid/icd-9-cm")
        #expect(conditions[0].text("verificationStatus.coding.code") == "provisional")
        let letter = try resources(
            "DocumentReference", "MDM^T02", Messages.segment("TXA", [12: "^^D1"]))[0]
        #expect(letter.text("identifier.value") == "D1")
    }

    @Test func noVaccineIsNoVaccination() throws {
        let given = try resources(
            "Immunization", "VXU^V04", "ORC|RE||9999", "RXA|0|1|20260301||998^None^CVX|999")[0]
        #expect(
            given.text("status") == "not-done" && given.text("identifier.system") == Draft.keySystem
        )
    }

    @Test func anAppointmentEndsAfterItsDuration() throws {
        let booked = try resources(
            "Appointment", "SIU^S12", "SCH|A1", "AIS|1||MRI|202604021000|||1.5|h")[0]
        #expect(
            booked.text("minutesDuration") == "90"
                && booked.text("end") == "2026-04-02T10:30:00.000Z")
        let moved = try Messages.map(
            Messages.text("SIU^S13", "SCH|A1", Messages.patient, "AIS|1||MRI|202604091000"))
        #expect(moved.drafts[0].resource(over: booked, links: [:])["end"] == nil)
    }
}
