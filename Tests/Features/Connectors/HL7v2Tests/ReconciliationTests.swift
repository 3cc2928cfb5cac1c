import FHIR
@testable import NodeTestSupport
import Testing

/// The rules of docs/guides/reconciliation.md. Each case has a patient of its own.
@Suite(.features) struct ReconciliationTests {
    @Test func laterMessagesLeaveTheRecordRight() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let ward = Ward(network.members[0].administrator)
            try await ward.identifyResults()
            try await ward.withdrawResults()
            try await ward.changeOrders()
            try await ward.changeVisits()
            try await ward.replaceLists()
            try await ward.moveAVisit()
            try await ward.applySettings()
        }
    }
}

private struct Message {
    let type: String
    let body: [String]
    var sender = "LIS|ELM"

    init(_ type: String, _ body: String...) {
        self.type = type
        self.body = body
    }

    /// Each result is OBX-1, code, value, status and perhaps the hour of OBX-14.
    static func report(_ status: String, drawn: String = "06", _ results: String...) -> Message {
        let lines = results.map { $0.split(separator: " ").map(String.init) }.map {
            Messages.segment(
                "OBX",
                [
                    1: $0[0], 2: "NM", 3: $0[1], 5: $0[2], 11: $0[3],
                    14: $0.count > 4 ? "20250310\($0[4])00" : "",
                ])
        }
        let request = Messages.segment(
            "OBR", [3: "F1", 4: "T", 7: "20250310\(drawn)00", 25: status])
        return Message("ORU^R01", ([request] + lines).joined(separator: "\r"))
    }

    func from(_ sender: String) -> Message {
        var message = self
        message.sender = sender
        return message
    }
}

private final class Ward {
    private let doctor: TestPerson
    private var patient = 0

    init(_ doctor: TestPerson) { self.doctor = doctor }

    private func visit(_ number: String = "V1", _ fields: [Int: String] = [:]) -> String {
        Messages.segment("PV1", fields.merging([2: "I", 19: number]) { $1 })
    }

    private func text(_ message: Message, minute: Int) -> String {
        let time = 202_503_101_200 + minute
        let head = [
            "MSH|^~\\&|\(message.sender)|||\(time)00+0100||\(message.type)|\(minute)|P|2.5.1",
            "PID|1||R\(patient)^^^HIS^MR||Roe^Ann||\(1800 + patient)0203|F",
        ]
        return (head + message.body).map { $0 + "\r" }.joined()
    }

    @discardableResult
    private func load(_ text: String, _ option: String? = nil) async throws -> String {
        let query = option.map { "?option=\($0)" } ?? ""
        return try await doctor.send("POST", "/api/v1/imports" + query, body: Array(text.utf8)).text
    }

    private func values(_ query: String, _ paths: String) async throws -> [String] {
        let own = (query.contains("?") ? "&" : "?") + "patient.identifier=R\(patient)"
        return try await doctor.find(query + own).map { resource in
            paths.split(separator: " ").compactMap { resource.at(String($0)) }.joined(
                separator: " ")
        }.sorted()
    }

    /// Sends messages in order, in reverse, and with the last two swapped.
    private func check(
        _ messages: [Message], _ query: String = "Observation?status:not=entered-in-error",
        _ paths: String = "valueQuantity.value status", option: String? = nil,
        are expected: [String],
        _ place: SourceLocation = #_sourceLocation
    ) async throws {
        let all = Array(messages.indices)
        for order in Set([all, all.reversed(), Array(all.dropLast(2)) + all.suffix(2).reversed()]) {
            patient += 1
            let answer = try await load(
                order.map { text(messages[$0], minute: $0) }.joined(), option)
            #expect(!answer.contains(#""status":"queued""#), "\(order)", sourceLocation: place)
            let found = try await values(query, paths)
            #expect(found == expected, "\(order): \(answer)", sourceLocation: place)
        }
    }

    func identifyResults() async throws {
        let low = Message.report("F", "1 G 38 F")
        let next = Message.report("F", drawn: "07", "1 G 59 F")
        let corrected = Message.report("C", drawn: "07", "1 G 95 C")
        let both = ["38 final", "95 corrected"]
        try await check([low, next, corrected], are: both)
        try await check([Message("ORU^R01", low.body[0], next.body[0]), corrected], are: both)
        try await check([low, corrected], are: ["95 corrected"])
        try await check(
            [low, .report("F", "1 G 95 F").from("POC|ELM")], are: ["38 final", "95 final"])
        try await check(
            [
                .report("F", "1 G 38 F 08"), .report("F", "1 G 59 F 09"),
                .report("C", "1 G 95 C 09"),
            ], are: both)
        try await check([low, .report("F", "2 G 59 F"), .report("C", "2 G 95 C")], are: both)
        try await check(
            [.report("P", "1 G 5 P 08"), .report("F", "1 G 6 F 09"), .report("C", "1 G 7 C 10")],
            are: ["7 corrected"])
    }

    func withdrawResults() async throws {
        let first = Message.report("F", "1 A 1 F", "2 B 2 F")
        let second = Message.report("C", "1 B 3 C")
        try await check([first, .report("X")], are: ["1 cancelled", "2 cancelled"])
        try await check([first, .report("X"), second], are: ["1 cancelled", "3 corrected"])
        try await check([first, second], are: ["1 final", "3 corrected"])
        try await check([first, second], option: "snapshot=true", are: ["3 corrected"])
        #expect(try await load(text(first, minute: -100)).contains("older than what is stored"))
        let child =
            Messages.segment("OBR", [3: "F2", 4: "MIC", 26: "A"]) + "\rOBX|1|NM|M||8||||||F"
        try await check(
            [Message("ORU^R01", first.body[0], child), second], option: "snapshot=true",
            are: ["3 corrected"])
        #expect(
            try await load(text(.report("X", drawn: "09"), minute: 5)).contains(
                "No earlier DiagnosticReport"))
        let note = Messages.segment("TXA", [2: "DS", 12: "D1"])
        try await check(
            [Message("MDM^T02", note, "OBX|1|TX|N||Well."), Message("MDM^T11", note)],
            "DocumentReference",
            "status content.attachment.data", are: ["entered-in-error V2VsbC4="])
    }

    func changeOrders() async throws {
        let warfarin = Message("RDE^O11", "ORC|NW|1", "RXE||W|5||mg")
        let stop = Message("ORM^O01", "ORC|DC|1")
        let paths = "medicationCodeableConcept.coding.code status"
        try await check(
            [warfarin, stop.from("PHARMACY|ELM")], "MedicationRequest", paths, are: ["W stopped"])
        try await check(
            [warfarin, warfarin.from("EHR|OAK"), stop.from("EHR|OAK")], "MedicationRequest", paths,
            are: ["W active", "W stopped"])
        try await check(
            [Message("ORM^O01", "ORC|NW|1", "OBR|1|||A", "ORC|NW|1", "OBR|2|||B"), stop],
            "ServiceRequest",
            "status", are: ["revoked", "revoked"])
        let id = try await values("ServiceRequest?code=A", "id").joined()
        try await load(
            text(Message("ORU^R01", "OBR|1|\(id)^CAIRN|F9|A", "OBX|1|NM|A||1"), minute: 9))
        #expect(try await values("Observation", "basedOn.reference") == ["ServiceRequest/\(id)"])
    }

    func changeVisits() async throws {
        let admit = Message("ADT^A01", visit("V1", [3: "W1"]))
        let transfer = Message("ADT^A02", visit("V1", [3: "ICU"]))
        let discharge = Message("ADT^A03", visit("V1", [45: "20250311"]))
        let merge = "MRG|||||V1"
        for (later, expected) in [
            ([Message("ADT^A11", visit())], "V1 cancelled W1"),
            ([transfer, Message("ADT^A12", admit.body[0])], "V1 in-progress W1"),
            ([discharge, Message("ADT^A13", visit())], "V1 in-progress W1"),
            ([discharge, transfer], "V1 finished ICU 2025-03-11"),
            (
                [Message("ADT^A50", merge, visit("V2")), Message("ADT^A03", visit("V2"))],
                "V2 finished W1"
            ),
            (
                [
                    Message("ADT^A01", visit("V2", [3: "W2"])),
                    Message("ADT^A42", merge, visit("V2")),
                ], "V2 in-progress W2"
            ),
        ] {
            try await check(
                [admit] + later, "Encounter",
                "identifier.value status location.location.display period.end", are: [expected])
        }
    }

    func replaceLists() async throws {
        func list(_ segments: String) -> Message { Message("ADT^A08", visit(), segments) }
        let latex = list("AL1|1||LATEX")
        let nuts = list("AL1|1||NUTS")
        for (later, expected) in [
            ([nuts, list("AL1|1")], ["NUTS"]), ([nuts, latex], ["LATEX"]),
            ([list("AL1|1||\"\"")], []),
            ([latex.from("ED|ELM"), nuts.from("ED|ELM")], ["LATEX", "NUTS"]),
        ] {
            try await check(
                [latex] + later, "AllergyIntolerance?clinical-status=active", "code.coding.code",
                are: expected)
        }
        try await check(
            [list("DG1|1||A"), Message("ADT^A01", visit("V2"), "DG1|1||B"), list("DG1|1||C")],
            "Condition?verification-status:not=entered-in-error", "code.coding.code",
            are: ["B", "C"])
    }

    func moveAVisit() async throws {
        patient += 1
        try await load(
            text(Message("ORU^R01", visit(), Message.report("F", "1 K 6.9 F").body[0]), minute: 0))
        try await load(text(Message("ADT^A01", visit("V2")), minute: 1))
        let wrong = try await values("Observation", "subject.reference").joined()
        let study =
            #"{"resourceType":"ImagingStudy","status":"available","#
            + #""identifier":[{"value":"F1"}],"subject":{"reference":"\#(wrong)"}}"#
        #expect(try await doctor.post("/fhir/ImagingStudy", json: study).status == 201)
        let prior = "MRG|R\(patient)^^^HIS^MR||||"
        patient += 1
        try await load(text(Message("ADT^A03", visit()), minute: 3))
        for status in ["stored", "duplicate"] {
            let answer = try await load(text(Message("ADT^A45", prior + "V1", visit()), minute: 2))
            #expect(answer.contains(#""status":"\#(status)""#))
            let note = try JSONDocument(parsing: Array(answer.utf8)).root.at("items.provenance")
            let file = try await doctor.get("/fhir/\(note ?? "")").json.at("entity.what.reference")
            #expect(try await doctor.get("/fhir/\(file ?? "")").text.contains("withheld"))
        }
        try await load(text(.report("C", "1 K 4.1 C"), minute: 4))
        #expect(try await values("Encounter", "identifier.value status") == ["V1 finished"])
        #expect(try await values("Observation", "valueQuantity.value") == ["4.1"])
        #expect(try await values("ImagingStudy", "status") == ["available"])
        #expect(
            try await load(text(Message("ADT^A44", prior), minute: 5)).contains("moves an account"))
        #expect(
            try await load(text(Message("ADT^A45", prior + "V3"), minute: 7)).contains(
                "has no visit"))
        patient -= 1
        try await load(text(Message("ADT^A01", visit("V3")), minute: 6))
        #expect(try await values("Encounter", "identifier.value") == ["V2"])
        #expect(try await values("Observation", "id").isEmpty)
        patient += 1
    }

    func applySettings() async throws {
        patient += 1
        let training = text(.report("F", "1 K 9.9 F"), minute: 0).replacing("|P|", with: "|T|")
        #expect(try await load(training).contains("training message"))
        #expect(try await doctor.find("Patient?identifier=R\(patient)").isEmpty)
        try await load(
            training.replacing("+0100", with: ""), "processing=P,T&option=timezone=America/New_York"
        )
        #expect(
            try await values("Observation", "effectiveDateTime") == ["2025-03-10T06:00:00-04:00"])

        let polish =
            Array("MSH|^~\\&|A|B|||2025||ADT^A28|1|P|2.5\rPID|||PL1||".utf8) + [0xAF, 0xF3, 0xB3]
        _ = try await doctor.send(
            "POST", "/api/v1/imports?option=charset=8859/2&option=authority=1.2.3", body: polish)
        #expect(
            try await doctor.find("Patient?identifier=urn:oid:1.2.3%7CPL1").first?.at("name.family")
                == "Żół")

        // Neither a clock that is years ahead nor the end of summer time blocks the next message.
        for times in [["20990101120000", "20980101120000"], ["20251026025000", "20251026021000"]] {
            patient += 1
            for (time, event) in zip(times, ["A01", "A03"]) {
                let message = text(Message("ADT^\(event)", visit()), minute: 0)
                    .replacing("20250310120000+0100", with: time).replacing(
                        "^MR", with: "^MR~999-99-9999^^^SSA^SS")
                try await load(message, "timezone=Europe/Berlin")
            }
            #expect(try await values("Encounter", "status") == ["finished"])
        }
        #expect(try await doctor.find("Patient?identifier=999-99-9999").isEmpty)
    }
}
