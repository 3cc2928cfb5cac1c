import FHIR
import HL7v2
import Testing

@testable import NodeTestSupport

/// Written messages among the originals of a feed that is months behind.
@Suite(.features) struct RelayedListTests {
    private func send(_ short: String, at hour: Int, _ relay: Relay) async throws {
        try await relay.feed.send(
            Shorthand.text(short, id: "\(hour)").replacing(
                "20260301120000", with: "20260301\(hour)0000"))
        try await relay.settle()
    }

    private func expect(allergies codes: String..., in relay: Relay) async throws {
        for doctor in [relay.first, relay.second] {
            let found = try await doctor.find("AllergyIntolerance?clinical-status=active")
            #expect(found.compactMap { $0.at("code.coding.code") }.sorted() == codes)
        }
    }

    @Test func originalsStillAddAndEndAllergies() async throws {
        try await Relay.with({ $0.sendsOriginals = true }) { relay in
            try await send("ADT^A28; AL1|1|DA|PEN", at: 10, relay)
            // A labelled visit and order are written.
            try await send("ADT^A01; PV1|1|I @16=VIP @19=V1", at: 11, relay)
            try await send("OMP^O09; ORC|NW|X1 @28=PSY; RXO|X|5||mL", at: 12, relay)
            try await expect(allergies: "PEN", in: relay)
            try await send("ADT^A31; AL1|1|DA|ASA", at: 13, relay)
            try await expect(allergies: "ASA", in: relay)
            #expect(try await relay.log("direction=out&type=ADT%5EA31").count == 1)

            let id = try #require(await relay.first.find("Patient?identifier=4711").first?.at("id"))
            try await relay.first.member.put(
                "AllergyIntolerance", "nut",
                #","patient":{"reference":"Patient/\#(id)"},"code":{"coding":[{"code":"NUT"}]},"#
                    + #""clinicalStatus":{"coding":[{"code":"active","system":"#
                    + #""http://terminology.hl7.org/CodeSystem/allergyintolerance-clinical"}]}"#)
            try await relay.settle()
            try await expect(allergies: "ASA", "NUT", in: relay)
            try await send("ADT^A31; AL1|1|DA|SUL", at: 14, relay)
            try await expect(allergies: "NUT", "SUL", in: relay)
            // Another system would take the original's list for the whole.
            let last = try await relay.first.get(relay.path("direction=out&type=ADT%5EA31"))
            #expect(last.shows("|NUT", "|SUL"))
            _ = try await relay.first.send("DELETE", "/fhir/AllergyIntolerance/nut")
            try await relay.settle()
            try await expect(allergies: "SUL", in: relay)
            #expect(try await relay.log("outcome=refused").isEmpty)
        }
    }

    @Test func aLateOriginalUndoesNoWrittenMessage() async throws {
        try await Relay.with({ $0.sendsOriginals = true }) { relay in
            let pid = "PID|1||4711^^^HIS^MR||Lind^Eva||19600101|F|||^^"
            func town() async throws -> String? {
                try await relay.second.find("Patient?identifier=4711").first?.at("address.city")
            }
            try await send("ADT^A28; \(pid)Ely; AL1|1|DA|PEN", at: 10, relay)
            try await send(
                "ADT^A01; \(pid)York; PV1|1|I @16=VIP @19=V1; AL1|1|DA|ASA", at: 14, relay)
            try await send("ADT^A31; \(pid)Hull", at: 11, relay)
            #expect(try await town() == "York")
            try await send("ADT^A31; \(pid)Hull; AL1|1|DA|SUL", at: 12, relay)
            try await expect(allergies: "ASA", in: relay)
            try await send("ADT^A31; \(pid)Bath", at: 15, relay)
            #expect(try await town() == "Bath")
        }
    }
}
