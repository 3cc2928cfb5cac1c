import FHIR
import HL7v2
import HL7v2Parser
import Testing

@testable import NodeTestSupport

@Suite(.features) struct OutboundContentTests {
    private let subject = #","subject":{"reference":"Patient/p"}"#

    @Test func recordsFromFHIRGoOutWholeOrAreParked() async throws {
        try await Relay.with { relay in
            try await relay.first.member.put("Patient", "p")
            try await reports(relay)
            try await cultures(relay)
            try await allergiesAndCharges(relay)
        }
    }

    private func newest(_ type: String, _ relay: Relay) async throws -> TestReply {
        try await relay.settle()
        return try await relay.first.get(relay.path("direction=out&type=\(type)"))
    }

    private func reports(_ relay: Relay) async throws {
        let site = relay.first.member
        try await site.put("Binary", "b", #","contentType":"application/pdf","data":"JVBERi0x""#)
        try await site.put("Practitioner", "d", #","name":[{"family":"Lind","given":["Eva"]}]"#)
        try await site.put(
            "ServiceRequest", "s",
            subject + #","status":"active","intent":"order","code":{"text":"Biopsy"},"#
                + #""category":[{"coding":[{"code":"363679005"}]}],"#
                + #""requester":{"reference":"Practitioner/d"}"#)
        for file in ["b", "missing"] {
            try await site.put(
                "DiagnosticReport", file,
                subject + #","status":"preliminary","code":{"text":"Biopsy"},"#
                    + #""basedOn":[{"reference":"ServiceRequest/s"}],"#
                    + #""presentedForm":[{"url":"Binary/\#(file)"}]"#)
        }
        #expect(try await newest("ORU", relay).shows("^Lind^Eva", "pdf^Base64^JVBERi0x||||||P"))
        #expect(try await relay.second.find("DiagnosticReport").count == 1)
        #expect(try await relay.second.get("/fhir/ServiceRequest").shows("ACSN", "urn:oid:2.25."))
        #expect(try await relay.first.page("/interfaces").contains("An attachment is missing"))
    }

    private func cultures(_ relay: Relay) async throws {
        let site = relay.first.member
        let common = subject + #","status":"final""#
        for (flag, name) in ["R": "E. coli", "S": "Proteus"] {
            try await site.put(
                "Observation", "o" + flag,
                common + #","code":{"text":"Organism"},"valueString":"\#(name)""#)
            try await site.put(
                "Observation", flag,
                common + #","code":{"coding":[{"code":"AMP"}]},"valueInteger":8,"#
                    + #""interpretation":[{"coding":[{"code":"\#(flag)"}]}],"#
                    + #""derivedFrom":[{"reference":"Observation/o\#(flag)"}]"#)
        }
        let results = ["oR", "oS", "S", "R"].map { #"{"reference":"Observation/\#($0)"}"# }.joined(
            separator: ",")
        try await site.put(
            "DiagnosticReport", "c", common + #","code":{"text":"Culture"},"result":[\#(results)]"#)
        try await relay.settle()
        #expect(try await ties("AMP", relay.second) == ["R E. coli", "S Proteus"])
        #expect(try await relay.first.get("/patients/p").shows("AMP (E. coli)", "AMP (Proteus)"))

        let report = "ORU^R01; OBR|1||M1|CULT @7=20260301 @25="
        try await relay.feed.send(
            Shorthand.text(
                report + "F; OBX|1|CE|ORG|1.1|^Coliform @11=F; OBX|2|CE|ORG|2.1|^Listeria @11=F; "
                    + "OBX|3|NM|GEN|2.2|1|||S @11=F; OBX|4|NM|GEN|1.2|16|||R @11=F"))
        try await relay.feed.send(
            Shorthand.text(report + "C; OBX|1|CE|ORG|1.1|^Serratia @11=C", id: "2"))
        try await relay.settle()
        for doctor in [relay.first, relay.second] {
            #expect(try await ties("GEN", doctor) == ["R Serratia", "S Listeria"])
        }
    }

    private func ties(_ code: String, _ doctor: TestPerson) async throws -> [String] {
        try await doctor.find("Observation?code=\(code)").map {
            "\($0.at("interpretation.coding.code") ?? "") \($0.at("derivedFrom.display") ?? "")"
        }.sorted()
    }

    private func allergiesAndCharges(_ relay: Relay) async throws {
        let site = relay.first.member
        try await site.put("Patient", "q")
        for patient in ["p", "q"] {
            try await site.put(
                "AllergyIntolerance", "a",
                #","patient":{"reference":"Patient/\#(patient)"},"code":{"text":"Latex"}"#)
            try await relay.settle()
            for other in ["p", "q"] {
                let found = try await relay.second.find(
                    "AllergyIntolerance?clinical-status=active&patient.identifier=\(other)")
                #expect(found.count == (other == patient ? 1 : 0))
            }
        }
        for (status, price) in [("billable", 90), ("billable", 80), ("billed", 80)] {
            try await site.put(
                "ChargeItem", "c",
                subject + #","status":"\#(status)","code":{"text":"Visit"},"#
                    + #""priceOverride":{"value":\#(price)}"#)
        }
        try await relay.settle()
        #expect(
            try await relay.second.find("ChargeItem").compactMap { $0.at("priceOverride.value") }
                .sorted() == ["-90", "80", "90"])
    }

    @Test func chargeKeepsItsTotalAndPaymentIsNotAChargeItem() throws {
        let line = "DFT^P03; FT1|1|T1||20260301 @7=36415^Venepuncture^C4"
        try Shorthand.expect(
            line + " @6=CG @11=12.50",
            "ChargeItem code.coding.code=36415, priceOverride.value=12.50")
        try Shorthand.expect(
            line + " @6=CD @10=3 @12=0.1", "ChargeItem quantity.value=-3, priceOverride.value=-0.3")
        #expect(
            try Shorthand.map(line + " @6=PY @11=5").drafts.map(\.type) == ["DocumentReference"])
        #expect(throws: HL7Error.self) { try Shorthand.map(line + " @11=12,50") }
    }
}
