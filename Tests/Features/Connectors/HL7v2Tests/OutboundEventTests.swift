import FHIR
import HL7v2Parser
import Testing

@Suite struct OutboundEventTests {
    private let patient = FHIRValue.object(["id": .string("p")])

    private func visit(_ status: String, _ kind: String, id: String = "v") -> FHIRValue {
        .object([
            "id": .string(id), "status": .string(status), "class": .object(["code": .string(kind)]),
        ])
    }

    @Test func aChangeGivesItsEvent() throws {
        let tables = try #require(Shorthand.tables)
        func change(_ old: FHIRValue?, _ new: FHIRValue) -> OutboundMessage? {
            OutboundMessage(visit: new, was: old, patient: patient, tables: tables)
        }
        let outpatient = visit("arrived", "AMB")
        let inpatient = visit("in-progress", "IMP")
        let merge = OutboundMessage(
            moving: inpatient, was: visit("arrived", "AMB", id: "w"), from: nil, to: patient,
            tables: tables)
        for (message, expected) in [
            (change(nil, outpatient), "A04 ADT_A01 p O v"),
            (change(outpatient, inpatient), "A06 ADT_A06 p I v"),
            (OutboundMessage(deleting: patient, tables: tables), "A29 ADT_A21 p N "),
            (change(visit("planned", "IMP"), visit("cancelled", "IMP")), "A38 ADT_A38 p I v"),
            (merge, "A42 ADT_A39 p I v w"),
        ] {
            let sent = try HL7Message(parsing: try #require(message).bytes(.init()))
            let fields = [("PID", 3), ("PV1", 2), ("PV1", 19), ("MRG", 5)].compactMap {
                sent[$0]?[$1].first
            }
            #expect(
                ([sent.event, sent.header[9][3].text] + fields).joined(separator: " ") == expected)
        }
    }

    @Test func everyLabelIsReadBack() throws {
        let tables = try #require(Shorthand.tables)
        var message = try #require(
            OutboundMessage(
                visit: visit("arrived", "AMB"), was: nil, patient: patient, tables: tables))
        message.classes = ["ethud", "gdis", "hiv", "opioidud", "psy", "r", "sdv", "sex", "sud"]
        let read = try Messages.map(String(decoding: try message.bytes(.init()), as: UTF8.self))
        let json = try JSONDocument(parsing: try #require(read.resources("Encounter").first).json)
        #expect(SensitivityLabel(of: json.root).codes == message.classes)
    }
}
