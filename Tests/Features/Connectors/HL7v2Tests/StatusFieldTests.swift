import FHIR
import HL7v2Parser
import Testing

/// Messages in a short form: the type, then segments, separated by `; `. After a segment's first
/// fields, ` @18=Y` sets a later one.
enum Shorthand {
    static let tables = try? MappingTables()

    static func text(_ short: String, id: String = "1") -> String {
        let parts = short.split(separator: "; ").map(String.init)
        let head = parts[0].split(separator: " ", maxSplits: 1).map(String.init) + [""]
        let header = Messages.text(head[0], id: id).dropLast() + " " + head[1]
        let patient = short.contains("; PID") ? [] : [Messages.patient]
        return ([String(header)] + patient + parts.dropFirst()).map { line in
            let pieces = line.split(separator: " @")
            var fields = pieces[0].split(separator: "|", omittingEmptySubsequences: false)
            for pair in pieces.dropFirst().map({ $0.split(separator: "=") }) {
                let place = (Int(pair[0]) ?? 0) - (fields[0] == "MSH" ? 1 : 0)
                while fields.count <= place { fields.append("") }
                fields[place] = pair[1]
            }
            return fields.joined(separator: "|") + "\r"
        }.joined()
    }

    static func map(_ short: String) throws -> MappedMessage {
        try MappedMessage(try Messages.parse(text(short)), tables: try #require(tables)) { _ in 0 }
    }

    /// Expects `Type path=value, path=value` of the last such resource, which must be valid.
    static func expect(_ short: String, _ expected: String) throws {
        let parts = expected.split(separator: " ", maxSplits: 1)
        let resource = try #require(try map(short).resources(String(parts[0])).last)
        #expect(ResourceValidator().validate(bytes: resource.json).isEmpty)
        for pair in parts[1].split(separator: ", ").map({ $0.split(separator: "=") }) {
            #expect(resource.text(String(pair[0])) == pair.dropFirst().first.map(String.init))
        }
    }
}

/// Fields that negate, restrict or change a status are honoured, or stop the message.
@Suite struct HL7StatusFieldTests {
    private static let allergy = "ADT^A60; IAM|1|DA|7980^Penicillin G^RXNORM"
    private static let result = "ORU^R01; OBR|1||F1|K; OBX|1|NM|K||6.9"
    private static let vaccine = "VXU^V04; ORC|RE||V1; RXA|0|1|20260301||140^Flu^CVX|1"
    private static let problem = "PPR^PC2; PRB|UP|20260301|J45^Asthma^I10|1"
    private static let visit = "PV1|1|I @19=V1"
    private static let verified = "verificationStatus.coding.code"
    private static let clinical = "clinicalStatus.coding.code"

    private static let statuses: [(String, String)] = [
        ("\(allergy) @6=U @17=E", "AllergyIntolerance \(verified)=entered-in-error, \(clinical)="),
        ("\(allergy) @6=A @17=I", "AllergyIntolerance \(clinical)=inactive"),
        ("\(allergy) @6=D @17=C", "AllergyIntolerance \(clinical)=inactive"),
        ("\(allergy) @22=20260101", "AllergyIntolerance \(clinical)=inactive"),
        ("\(allergy) @17=S", "AllergyIntolerance \(verified)=unconfirmed, \(clinical)=active"),
        ("ADT^A08; AL1|1||NKDA", "AllergyIntolerance code.coding.code=409137002"),
        ("ADT^A08; AL1|1||0^No Known Allergies", "AllergyIntolerance code.coding.code=716186003"),
        ("ADT^A08; DG1|1||I21|||F @21=D", "Condition \(verified)=entered-in-error"),
        ("ADT^A08; PD1 @12=U; DG1|1||I21|||P", "Condition \(verified)="),
        ("\(result) @11=Final", "Observation status=final"),
        ("ADT^A08; PR1|1||X @20=d", "Procedure status=entered-in-error"),
        (
            "ADT^A08; IN1|1|P|A @13=20250101 @55=D",
            "Coverage status=cancelled, period.end=2025-01-01"
        ),
        ("ADT^A08; PID|1||1 @29=\"\" @30=Yes", "Patient deceasedBoolean=true"),
        ("ADT^A23; \(visit) @45=20260301", "Encounter status=entered-in-error"),
        ("ADT^A16; \(visit) @45=20260309", "Encounter status=in-progress, period.end="),
        ("OMP^O09; ORC|dc|1|||IP; RXO|W", "MedicationRequest status=stopped"),
        ("OMP^O09; ORC|RP|1; RXO|W", "MedicationRequest status=stopped"),
        ("OMP^O09; ORC|HD|1|||IP; RXO|W", "MedicationRequest status=on-hold"),
        ("OMP^O09; ORC|UD|1|||IP; RXO|W", "MedicationRequest status=active"),
        ("OMP^O09; ORC|XO|1; RXO|W", "MedicationRequest status=unknown"),
        ("OMG^O19; ORC|UA|1; OBR|1|||X", "ServiceRequest status=revoked"),
        ("ORU^R01; ORC|OC|1; OBR|1||F1|K", "DiagnosticReport status=cancelled"),
        ("ORU^R01; ORC|RE|1|||Done; OBR|1||F1|K @25=F", "DiagnosticReport status=final"),
        ("\(result); OBX|2|ED|X||^PDF^^Base64^QUJD @11=W", "DiagnosticReport presentedForm.data="),
        ("\(result); SPM|1|||SER @21=RH", "Specimen status=unsatisfactory"),
        ("\(result); SPM|1|||SER @24=HEM", "Observation note.text=Specimen condition: HEM"),
        ("\(vaccine) @18=00^Parental decision", "Immunization status=not-done"),
        ("\(vaccine) @20=RE @21=\"\"", "Immunization status=not-done"),
        ("\(problem) @9=20260201", "Condition \(clinical)=resolved"),
        ("\(problem) @13=R^Ruled out", "Condition \(verified)=refuted"),
        ("\(problem) @1=DE @14=A", "Condition \(verified)=entered-in-error, \(clinical)="),
        ("MDM^T02; TXA @12=D1; OBX|1|TX|N||x @11=W", "DocumentReference status=entered-in-error"),
        ("SIU^S22; SCH|A1; AIS|1|D|MRI; AIS|2||CT", "Appointment serviceType.coding.code=CT"),
    ]

    @Test(arguments: statuses)
    func aStatusIsHonoured(_ message: String, _ expected: String) throws {
        try Shorthand.expect(message, expected)
    }

    private static let restrictions: [(String, String)] = [
        ("MDM^T02; TXA @12=D1 @18=V; OBX|1|NM|X||1", "DocumentReference Observation"),
        ("MDM^T02; TXA @12=D1 @18=U", ""),
        ("ADT^A08; \(visit); DG1|1||X @18=Y; DG1|2||Y @18=N", "Condition"),
        ("ORU^R01; ORC|RE @28=R; OBR|1||F1|K; OBX|1|NM|K||1", "DiagnosticReport Observation"),
        ("ADT^A08; PD1 @12=Y; \(visit)", "Patient Encounter"),
        ("ADT^A08; \(visit) @16=VIP; AL1|1||X", "Encounter"),
        ("ADT^A08; \(visit); PV2 @22=Y; DG1|1||X", "Encounter Condition"),
        ("ADT^A08; ARV|1|A|DEM; ARV|2|D|ALL; \(visit) @16=N", "Patient"),
        ("ADT^A08 @8=R; \(visit)", "Encounter"), ("ADT^A08 @26=V; \(visit)", "Encounter"),
        ("BAR^P01; DG1|1||X; DG1|2||Y @18=Y", "DocumentReference"),
        ("\(problem) @25=R; GOL|AD|20260301|X", "Condition DocumentReference"),
    ]

    @Test(arguments: restrictions)
    func aRestrictionBecomesALabel(_ message: String, _ types: String) throws {
        let mapped = try Shorthand.map(message)
        let restricted = try ([mapped.patient] + mapped.drafts).filter {
            let json = try JSONDocument(parsing: $0.resource(over: nil, links: [:]).json)
            return SensitivityLabel(of: json.root).codes == ["r"]
        }
        #expect(restricted.map(\.type).joined(separator: " ") == types)
    }

    private static let refusals: [(String, String)] = [
        ("\(allergy) @6=Q @17=C", "IAM-6"), ("\(allergy) @17=Q", "IAM-17"),
        ("ADT^A08; DG1|1||X|||RO", "DG1-6"), ("ADT^A08; DG1|1||X @18=Q", "DG1-18"),
        ("ADT^A08; DG1|1||X @21=Q", "DG1-21"), ("ADT^A08; PR1|1||X @20=Q", "PR1-20"),
        ("MDM^T02; TXA @17=Q", "TXA-17"), ("MDM^T02; TXA @18=Q", "TXA-18"),
        ("MDM^T02; TXA @19=UN", "TXA-19"), ("OMP^O09; ORC|QQ|1|||IP; RXO|W", "ORC-1"),
        ("OMP^O09; ORC|UC|1; RXO|W", "ORC-1"), ("OMP^O09; ORC|NW|1|||Q; RXO|W", "ORC-5"),
        ("OMG^O19; ORC|NW|1 @28=Q; OBR|1|||X", "ORC-28"), ("ORR^O02; ORC|DR|1", "ORC-1"),
        ("OMP^O09; ORC|NW|1; TQ1 @8=soon; RXO|W", "TQ1-8"),
        ("OMP^O09; ORC|XO|1; TQ1|1||BID", "TQ1"),
        ("ORU^R01; OBR|1||F1|K @25=Z", "OBR-25"), ("ORU^R01; ORC|OC; OBR|1||F1|K @25=F", "ORC-1"),
        ("\(result) @11=Q", "OBX-11"), ("\(result) @22=EXP", "OBX-22"),
        ("\(result) @26=SWTH", "OBX-26"), ("\(result); SPM|1|||SER @11=Q", "SPM-11"),
        ("\(vaccine) @20=Q", "RXA-20"), ("\(vaccine) @21=Q", "RXA-21"),
        ("\(vaccine) @18=00 @20=CP", "RXA-18"), ("RAS^O17; ORC|CA|1; RXA|0|1|2026||W|5", "ORC-1"),
        ("ADT^A08; PID|1||1 @29=1/2/26 @30=Y", "PID-29"), ("ADT^A08; PID|1||1 @30=Q", "PID-30"),
        ("ADT^A08; PID|1||1 @29=2026 @30=N", "PID-29"), ("ADT^A08; PD1 @12=Q", "PD1-12"),
        ("ADT^A08; ARV|1|A|OO", "ARV-3"), ("ADT^A08; ARV|1|A", "ARV"), ("ADT^A08 @26=Q", "MSH-26"),
        ("ORU^R01; ORC|CA|1", "ORC"), ("ADT^A29", "MSH-9.2"),
        ("ADT^A08; IN1|1|P @13=ended", "IN1-13"),
        ("SIU^S14; SCH|A1 @25=Q", "SCH-25"), ("\(problem) @14=Q", "PRB-14"),
        ("\(problem) @9=2026 @14=A", "PRB-9"), ("REF^I12; RF1|Q", "RF1-1"),
    ]

    @Test(arguments: refusals)
    func whatCannotBeHonouredStopsTheMessage(_ message: String, _ field: String) {
        let error = #expect(throws: HL7Error.self) { try Shorthand.map(message) }
        #expect(error?.description.hasPrefix(field + " ") == true)
    }

    @Test func aSiteAddsItsOwnStatusCodes() throws {
        let mapped = try Messages.map(
            Shorthand.text("ADT^A08; DG1|1||X|||ZD"), site: "[codes diagnosis-type]\nZD = -")
        #expect(mapped.resources("Condition").map { $0["verificationStatus"] } == [nil])
    }
}
