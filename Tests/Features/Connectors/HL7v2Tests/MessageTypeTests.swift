import Contracts
import FHIR
import FeatureKit
import HL7v2Parser
@testable import NodeTestSupport
import RecordStore
import SearchIndex
import Testing

/// Nothing clinical vanishes, whatever the message's type or character set.
@Suite(.features) struct HL7MessageTypeTests {
    private static let dose = "RXA|0|1|202603010800|202603010800|W^Warfarin|5|mg"
    private static let values: [(String, String)] = [
        (
            "RAS^O17; ORC|RE|1; \(dose); RXR|PO",
            "MedicationAdministration status=completed, dosage.dose.value=5, "
                + "dosage.route.coding.code=PO, effectiveDateTime=2026-03-01T08:00:00+01:00"
        ),
        (
            "RAS^O17; ORC|RE|1; \(dose) @12=H1",
            "MedicationAdministration dosage.dose.value=, note.text=Rate: 5 mg per H1"
        ),
        (
            "RDS^O13; ORC|RE|1; RXD|1|W|20260301|28|TAB",
            "MedicationDispense status=completed, quantity.value=28"
        ),
        (
            "PPR^PC1; PRB|AD|20260301|J45^Asthma^I10|1 @16=2019; NTE|1||Mild",
            "Condition category.coding.code=problem-list-item, onsetDateTime=2019, note.text=Mild"
        ),
        (
            "REF^I12; RF1|A|S||||R1; PRD|RT|Berg^Ola; PRD|RP|Vik^Siv; PR1|1||^Gastroscopy",
            "ServiceRequest priority=stat, requester.display=Siv Vik, performer.display=Ola Berg, "
                + "orderDetail.text=Gastroscopy"
        ),
        (
            "ADT^A08; AL1|1||723^Amoxicillin^^^^^^^Rash",
            "AllergyIntolerance code.text=Rash (Amoxicillin)"
        ),
        ("ADT^A08; AL1|1||1^Egg^^^^^^^raw egg", "AllergyIntolerance code.text=raw egg"),
    ]

    @Test(arguments: values)
    func aMessageKeepsItsValues(_ message: String, _ expected: String) throws {
        try Shorthand.expect(message, expected)
        let mapped = try Shorthand.map(message)
        #expect(mapped.warnings.isEmpty && mapped.resources("Procedure").isEmpty)
    }

    @Test(arguments: [
        "OMI^O23; ORC|NW|P1; OBR|1|||X; IPC|A1|R1|1.2.3|S1|MR",
        "ORM^O01; ORC|NW|P1; OBR|1|||X @18=A1 @19=R1 @20=S1 @24=MR; ZDS|1.2.3^^Application^DICOM",
        "OMG^O19; ORC|NW|P1; OBR|1|||X @18=A1 @19=R1 @20=S1 @24=NMR; ZDS|1.2.3",
    ])
    func anImagingOrderHasWhatAWorklistNeeds(_ message: String) throws {
        try Shorthand.expect(message, "ServiceRequest category.coding.code=363679005")
        let order = try Shorthand.map(message).resources("ServiceRequest")[0]
        let numbers = order["identifier"]?.items.compactMap { $0.text("value") }
        #expect(numbers?.sorted() == ["A1", "P1", "urn:oid:1.2.3"])
        #expect(order["orderDetail"]?.items.map { $0.text("coding.code") } == ["MR", "R1", "S1"])
    }

    private static let names: [(String, [UInt8], String?)] = [
        ("8859/2", [0xAF, 0xF3, 0xB3], "Żół"), ("8859/2", [0x50, 0xD3, 0xA3], "PÓŁ"),
        ("8859/2", Array("Żół".utf8), "Żół"), ("8859/2", Array("\\XB3\\".utf8), "ł"),
        ("8859/3", [0xA1], "Ħ"), ("8859/4", [0xE0], "ā"), ("8859/5", [0xB8, 0xD2], "Ив"),
        ("8859/6", [0xC7], "\u{627}"), ("ISO-8859-7", [0xD9], "Ω"), ("8859/8", [0xE0], "\u{5D0}"),
        ("8859/9", [0xDE], "Ş"), ("windows-1250", [0x8C], "Ś"), ("CP1255", [0xE0], "\u{5D0}"),
        ("8859/2", [0x8C], nil), ("8859/3", [0xA5], nil), ("8859/12", [0xE0], nil),
    ]

    @Test(arguments: names)
    func aNameIsReadInItsCharacterSet(_ charset: String, _ bytes: [UInt8], _ name: String?) {
        for (declared, usual) in [(charset, "8859/1"), ("", charset)] {
            let text = Messages.text("ADT^A01", acknowledge: "|||\(declared)") + "PID|||||"
            let message = try? HL7Message(parsing: text.utf8 + bytes, charset: usual)
            #expect(message?["PID"]?[5].text == name)
        }
    }

    @Test(arguments: [("HIS", "urn:cairn:authority:HIS"), ("1.2.3", "urn:oid:1.2.3")])
    func aNumberWithoutAnAuthorityTakesTheSenders(_ authority: String, _ system: String) throws {
        let message = try Messages.parse(Shorthand.text("ADT^A40; PID|1||1~2^^^X; MRG|3"))
        let tables = try #require(Shorthand.tables).with(authority: authority)
        let mapped = try MappedMessage(message, tables: tables) { _ in 0 }
        let numbers = (mapped.resources("Patient")[0]["identifier"]?.items ?? []) + mapped.merged[0]
        #expect(numbers.map { $0.text("system") } == [system, "urn:cairn:authority:X", system])
    }

    @Test func laterMessagesChangeWhatEarlierOnesStored() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let doctor = network.members[0].administrator
            try await Feed.with(network.members[0].node, doctor.mllp) { feed in
                var ward = Ward(feed: feed, doctor: doctor)
                try await ward.medicate(Self.dose)
                try await ward.withdraw()
                try await ward.keepDocuments()
                try await ward.restrict()
            }
        }
    }
}

private struct Ward {
    let feed: Feed
    let doctor: TestPerson
    var minute = 10

    /// Returns the reason in the last answer.
    @discardableResult
    private mutating func send(_ messages: String..., expecting code: String = "AA") async throws
        -> String
    {
        var reason = ""
        for message in messages {
            minute += 1
            let text = Shorthand.text(message, id: "\(minute)").replacing(
                "120000+", with: "12\(minute)00+")
            reason = try await feed.send(text, expecting: code)
        }
        return reason
    }

    private func values(_ query: String, _ path: String = "status") async throws -> [String] {
        try await doctor.find(query).map { $0.at(path) ?? "" }.sorted()
    }

    private func label(_ query: String) async throws -> [String] {
        let id = try #require(try await values(query, "id").first)
        let index = doctor.member.node.records.index
        let row = try #require(
            try index.current(type: String(query.prefix { $0 != "?" }), fhirID: id))
        return try await doctor.member.node.records.open(row, for: .rule, isDecided: true).sidecar
            .sensitivity
            .codes
    }

    mutating func medicate(_ dose: String) async throws {
        let order = "ORC|NW|RX1; RXE||W^Warfarin|5||mg; TQ1|1||QD"
        try await send(
            "RDE^O11; \(order)", "OMP^O09; ORC|DC|RX1; RXO|W^Warfarin|5||mg",
            "OMP^O09; ORC|OK|RX1",
            "RAS^O17; \(order); \(dose); \(dose) @2=2 @20=RE; \(order); \(dose) @2=3",
            "RAS^O17; ORC|RE|RX1; \(dose) @21=D", "RDS^O13; \(order); RXD|1|W|20260301|28",
            "RDS^O13; ORC|OC|RX1; RXD|1|W|20260301|28")
        try await send("RAS^O17; ORC|RE|RX1; \(dose) @2=9 @21=D", expecting: "AE")
        #expect(try await values("MedicationRequest") == ["stopped"])
        #expect(
            try await values("MedicationRequest", "dosageInstruction.timing.code.coding.code") == [
                "QD"
            ])
        #expect(
            try await values("MedicationAdministration?request.identifier=RX1")
                == ["completed", "entered-in-error", "not-done"])
        #expect(try await values("MedicationDispense") == ["cancelled"])
    }

    mutating func withdraw() async throws {
        let allergy = "ADT^A60; IAM|1|DA|7980"
        let verified = "verificationStatus.coding.code"
        try await send("\(allergy) @6=A @17=C", "\(allergy) @6=U @17=E")
        #expect(try await values("AllergyIntolerance", verified) == ["entered-in-error"])
        #expect(try await values("AllergyIntolerance", "clinicalStatus.coding.code") == [""])
        try await send("PPR^PC1; PRB|AD||J45|1 @14=A", "PPR^PC2; PRB|UP||J45|1 @9=20260301")
        #expect(try await values("Condition", "clinicalStatus.coding.code") == ["resolved"])
        try await send("REF^I12; RF1|P @6=R1", "REF^I14; RF1 @6=R1")
        #expect(try await values("ServiceRequest?identifier=R1") == ["revoked"])
        try await send(
            "OML^O21; ORC|NW|L1; OBR|1|||K; ORC|NW|L1; OBR|2|||NA",
            "ORU^R01; ORC|OC|L1; OBR|1||F1|NA @25=X")
        #expect(try await values("ServiceRequest?code=K") == ["active"])
        #expect(try await values("ServiceRequest?code=NA") == ["revoked"])
        try await send(
            "OMI^O23; ORC|NW|I1; OBR|1|||HEAD; IPC|A1|1|1.2.3",
            "OMI^O23; ORC|NW|I2; OBR|1|||NECK; IPC|A1|2|1.2.4",
            "OMI^O23; ORC|CA|I2")
        #expect(try await values("ServiceRequest?identifier=A1") == ["active", "revoked"])
    }

    /// The second message changes no record, and its original is restricted all the same.
    mutating func restrict() async throws {
        #expect(
            try await send("VXU^V04; PD1 @12=Y; RXA|0|1|2026||140", expecting: "AE").contains(
                "consent rule"))
        #expect(try await label("Patient") == ["r"])
        for id in ["a", "b"] {
            let text = Shorthand.text("ADT^A31; PID|1||8^^^HIS||Vik^Siv; ARV|1|A|DEM", id: id)
            let reply = try await doctor.send("POST", "/api/v1/imports", body: Array(text.utf8))
            let provenance = try #require(try reply.json.at("items.provenance"))
            #expect(try await label(provenance.replacing("/", with: "?_id=")) == ["r"])
        }
    }

    mutating func keepDocuments() async throws {
        try await send("MDM^T02; TXA @12=D1 @18=V; OBX|1|TX|N||Private")
        #expect(try await label("DocumentReference?identifier=D1") == ["r"])
        #expect(try await send("BAR^P01; DG1|1||F20.0^^I10").hasPrefix(HL7Message.documentOnly))
        #expect(try await label("DocumentReference?event=F20.0") == ["psy"])
        let result = "ORU^R01; NTE|1||Told by phone; OBR|1||H1|P; OBX|1|ST|7917-8^^LN||positive"
        #expect(try await send(result, result).hasPrefix("Not mapped: NTE."))
        #expect(try await label("DocumentReference?event=P") == ["hiv"])
        #expect(try await values("DocumentReference").count == 3)
        let page = try await doctor.page(
            "/patients/\(try await values("Patient", "id")[0])/timeline")
        #expect(page.contains("stored only as a document") && page.contains("not mapped: NTE"))
    }
}
