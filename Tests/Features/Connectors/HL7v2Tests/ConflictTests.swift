import AccessPolicy
import ClientKit
import Contracts
import FHIR
import FeatureKit
import LedgerCore
@testable import NodeTestSupport
import RecordStore
import Testing

/// Where messages leave the truth open, staff are asked, and otherwise they are not.
@Suite(.features) struct FeedConflictTests {
    @Test func noConflictIsSilent() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let feed = Sender(network[0].administrator)
            try await feed.amendments()
            try await feed.repeats()
            try await feed.ties()
            try await feed.numbers()
            try await feed.undoneMerge()
            try await feed.labels()
            try await feed.hiddenItem()
            try await feed.unmatchedItem()
        }
    }
}

private final class Sender {
    private let doctor: TestPerson
    private var patient = 0
    private let order = "; ORC|NW|1^EHR; RXE||W|5||mg"
    private let results = "Observation valueQuantity.value status"
    private let ward = "Encounter location.location.display"

    init(_ doctor: TestPerson) { self.doctor = doctor }

    private func report(_ status: String, _ value: Int? = nil, hour: Int = 6) -> String {
        "ORU^R01; OBR|1||F1|K @7=202603010\(hour)00 @25=\(status)"
            + (value.map { "; OBX|1|NM|K||\($0) @11=\(status)" } ?? "")
    }

    private func bed(_ name: String, _ event: String = "A02") -> String {
        "ADT^\(event); PV1|1|I|\(name) @19=V1"
    }

    private func pid(_ number: String = "A", _ name: String = "Roe^Ann") -> String {
        "; PID|1||\(number)#^^^HIS||\(name)||YEAR0203"
    }

    /// A message starts with the minute of MSH-7, its control id and a space.
    @discardableResult
    private func send(_ message: String, as person: TestPerson? = nil) async throws -> TestReply {
        let parts = message.split(separator: " ", maxSplits: 1).map(String.init)
        let short =
            parts[1].contains("; PID")
            ? parts[1] : parts[1].replacing("; ", with: pid() + "; ", maxReplacements: 1)
        let text = Shorthand.text(short, id: "M" + parts[0].dropFirst())
            .replacing("120000+", with: "120\(parts[0].prefix(1))+")
            .replacing("#", with: "\(patient)").replacing("YEAR", with: "\(1900 + patient)")
        return try await (person ?? doctor).send("POST", "/api/v1/imports", body: Array(text.utf8))
    }

    /// Sends a new patient's messages. `what` is a type, and the paths to compare.
    private func check(
        _ messages: [String], _ what: String, _ expected: String, asks: Int = 0,
        _ place: SourceLocation = #_sourceLocation
    ) async throws {
        patient += 1
        var answers = ""
        for message in messages { answers += try await send(message).text }
        let words = what.split(separator: " ").map(String.init)
        let found = try await own(words[0]).map {
            words.dropFirst().compactMap($0.at).joined(separator: " ")
        }
        let waiting = try await own("Task").count { $0.at("status") == "on-hold" }
        #expect(
            "\(found.sorted().joined(separator: ", ")); \(waiting)" == "\(expected); \(asks)",
            "\(answers)",
            sourceLocation: place)
    }

    private func own(_ type: String) async throws -> [JSONView] {
        try await doctor.find(
            "\(type)?\(type == "Patient" ? "" : "patient.")identifier=A\(patient)")
    }

    func amendments() async throws {
        let first = "1 " + report("F", 1)
        let second = "2 " + report("F", 2, hour: 7)
        let cancel = "3 " + report("X", hour: 7)
        try await check([first, cancel], results, "1 final", asks: 1)
        try await check([cancel, first], results, "1 final", asks: 1)
        try await check([first, cancel, second], results, "1 final, 2 cancelled")
        try await check([cancel, "4 " + report("F", 1, hour: 8)], results, "1 final")
        let all = "1 final, 2 final, 3 corrected"
        try await check([first, second, "3 " + report("C", 3, hour: 8)], results, all, asks: 1)
        try await check([first, second + " @11=C"], results, "1 final, 2 corrected", asks: 1)
        let readings = zip(1...3, ["F", "F", "C"]).map {
            "\($0) \(report($1, $0)) @14=202603010\($0)00"
        }
        try await check(readings, results, all, asks: 1)
        let other = first.replacing("; OBR", with: pid("B", "Doe^Jo") + "; OBR")
        try await check(
            [other, cancel, "2 ADT^A40; MRG|B#^^^HIS"], "Patient name.family", "Roe", asks: 1)
    }

    func repeats() async throws {
        try await check(["1 " + bed("A"), "2 " + bed("B"), "3 " + bed("A")], ward, "A")
        #expect(try await send("4 " + bed("A")).json.at("items.status") == "duplicate")
        try await check(["11 " + bed("A"), "22 " + bed("B"), "31 " + bed("A")], ward, "B")
        let resent = ["1 " + bed("A"), "3 " + bed("A")]
        try await check(resent, "Encounter meta.versionId", "1")
        try await check(resent + ["22 " + bed("B")], ward, "B")
        try await check(resent + ["4 " + bed("B")], ward, "B")
        try await check(resent + ["2 " + bed("B")], ward, "A", asks: 1)
        let late = try await stored("Task").row.fhirID.replacing("intake-", with: "/api/v1/intake/")
        #expect(try await doctor.post(late + "/replay", json: "{}").json.at("status") == "stored")
        let placed = "1 RDE^O11" + order
        let stop = "2 RDE^O11; ORC|DC|1^EHR"
        let echo = "3 RDE^O11 @3=PHARMACY; ORC|SC|1^EHR|||IP"
        let status = "MedicationRequest status"
        try await check([placed, echo, stop], status, "stopped", asks: 1)
        try await check([placed, "33 RDE^O11" + order, stop], status, "active")
        try await check(
            ["3 " + report("F", 1), "2 " + report("C", 2)], results, "1 final", asks: 1)
        try await check(
            ["3 " + report("P", 1), "2 " + report("F", 2)], results, "1 preliminary", asks: 1)
    }

    func ties() async throws {
        let ordinary = [
            bed("A", "A01"), bed("B"), report("P", 1), report("F", 2), report("C", 3),
            "RDE^O11" + order, "RDE^O11; ORC|DC|1^EHR", bed("B", "A03"),
        ]
        try await check(ordinary.map { "1 " + $0 }, results, "3 corrected")
        #expect(try await send("1 " + bed("C", "A08")).text.contains("with the same time"))
        try await check(["11 " + report("C", 1), "12 " + report("C", 2)], results, "2 corrected")
        try await check(["12 " + bed("B"), "11 " + bed("A")], ward, "A", asks: 1)
        for pair in [
            [report("C", 1), report("C", 2)], [report("X"), report("F", 1)],
            [bed("A", "A03"), bed("A", "A01")],
            ["ADT^A31; AL1|1||PEN", "ADT^A31; AL1|1||NUT"],
            ["RDE^O11; ORC|NW|1^EHR; RXE||W|2||mg", "RDE^O11" + order],
        ] {
            try await check(pair.map { "1 " + $0 }, "Patient name.family", "Roe", asks: 1)
        }
    }

    func numbers() async throws {
        let number = "Patient identifier.value identifier.use"
        let doe = pid("B", "Doe^Jo")
        let there = "1 ADT^A47\(pid("B")); MRG|A#^^^HIS"
        let back = "2 ADT^A47; MRG|B#^^^HIS"
        for messages in [[there, back], [back, there], [back, "3 ADT^A31" + pid("B")]] {
            try await check(messages, number, "A\(patient + 1)")
            #expect(try await own("Patient").first?.items("identifier").last?.at("use") == "old")
        }
        let merge = "2 ADT^A40; MRG|B#^^^HIS"
        let update = "3 ADT^A31" + doe
        for messages in [[merge, update], [update, merge]] {
            try await check(messages, "Patient name.family", "Roe", asks: 1)
        }
        try await check(
            [merge, "3 ADT^A31\(pid("B")) @11=^^Leeds"], "Patient address.city", "Leeds")
    }

    /// However often the sender has merged two people, staff's unlinking separates them for good.
    func undoneMerge() async throws {
        let merges = [3, 4].map { "\($0)\($0) ADT^A40; MRG|B#^^^HIS" }
        let registrations = ["11 ADT^A28" + pid(), "22 ADT^A28" + pid("B", "Doe^Jo")]
        try await check(registrations + merges, "Patient name.family", "Roe")
        let survivor = try #require(try await own("Patient").first)
        let duplicate = try #require(
            survivor.at("link.other.reference")?.split(separator: "/").last)
        let unlinked = try await doctor.post(
            "/api/v1/patient-links",
            json:
                #"{"action":"unlink","patient":"\#(duplicate)","#
                + #""other":"\#(survivor.at("id") ?? "")"}"#
        )
        try #require(unlinked.status < 300, "\(unlinked.text)")
        for message in merges + ["55 ADT^A40; MRG|B#^^^HIS"] { try await send(message) }
        let holders = try await doctor.find("Patient?identifier=B\(patient)")
        #expect(holders.map { $0.at("name.family") } == ["Doe"] && holders[0]["link"] == nil)
        #expect(try await own("Task").count { $0.at("status") == "on-hold" } == 1)
    }

    func labels() async throws {
        for (segment, expected) in [
            ("OBX|1|NM|K||4", "r"), ("OBX|1|ST|VL^HIV viral load||1", "hiv r"),
            ("DG1|1|I10|F200", "psy r"),
            ("OBX|1|ST|X^^L^86701^^C4||1", "hiv r"), ("ORC|NW|1 @28=ETH", "r sud"),
        ] {
            try await check(
                ["1 ADT^A28" + pid(), "2 ORU^R01 @28=X; " + segment], results, "", asks: 1)
            #expect(
                try await stored("Task").data.sensitivity.codes.sorted().joined(separator: " ")
                    == expected)
        }
        for (test, expected) in [("K", ""), ("7917-8^^LN", "HIV"), ("K @13=R", "R")] {
            patient += 1
            try await send("1 \(report("F")); OBX|1|NM|\(test) @5=1")
            let id = try await stored("DiagnosticReport").row.fhirID
            let sent = try await doctor.page("/api/v1/hl7v2/results/\(id)")
            #expect(sent.contains("+0000|\(expected)|ORU^R01"))
        }
    }

    private func stored(_ type: String) async throws -> FoundRecord {
        let id = try await own(type).first?.at("id") ?? ""
        return try #require(try doctor.member.node.records.index.found(type: type, fhirID: id))
    }

    func hiddenItem() async throws {
        try await check(["1 ADT^A31; AL1|1||PEN"], "AllergyIntolerance code.coding.code", "PEN")
        let nurse = try await doctor.member.enrol(.nurse)
        let allergy = try await stored("AllergyIntolerance")
        var rule = AccessRule(.objection, source: .sha256([1]), .init(.people([nurse.id])))
        rule.records = [allergy.row.record]
        try doctor.member.node.access.rules.put(
            [rule], from: rule.source, about: try #require(allergy.data.subject))
        for start in ["22", "33"] {
            #expect(
                try await !send("\(start) ADT^A31; AL1|1||NUT", as: nurse).text.contains("list"))
        }
        #expect(
            try await own("Task").map {
                $0.at("statusReason.text")?.contains("AllergyIntolerance list")
            } == [true])
        let id = String(try await stored("Task").row.fhirID.trimmingPrefix("intake-"))
        for (person, sees) in [(doctor, true), (nurse, false)] {
            for list in ["/api/v1/intake", "/fhir/Task?_count=100"] {
                #expect(try await person.get(list).text.contains(id) == sees)
            }
            for path in ["/api/v1/intake/", "/fhir/Task/intake-", "/fhir/Binary/import-"] {
                #expect(try await person.get(path + id).status == (sees ? 200 : 404))
            }
        }
    }

    func unmatchedItem() async throws {
        try await check(["1 ADT^A28" + pid()], results, "")
        let message =
            "2 ORU^R01; PID|1||||Roe^Ann; OBR|1||F1|K; OBX|1|ST|7917-8^^LN||reactive @11=F"
        let id = try #require(try await send(message).json.at("items.queue_id"))
        let item = "/api/v1/intake/\(id)"
        let task = "/fhir/Task/intake-\(id)"
        let file = try await doctor.get(task).json.items("input").last?.at("valueAttachment.url")
        let nurse = try await doctor.member.enrol(.nurse)
        let officer = try await doctor.member.enrol(.privacyOfficer)
        for restricted in [Sensitivity.psy, .hiv] {
            var policy = WireAccessPolicy()
            policy.restricted = restricted.bit
            _ = try await officer.stamp("basis", ConsentContractCommand.policy(policy).bytes)
            for path in [item + "/content", task, "/fhir/\(file ?? "")"] {
                #expect(try await (nurse.get(path).status == 200) == (restricted == .psy))
            }
            let page = try await nurse.page("/intake/\(id)")
            #expect(page.contains("Roe") && page.contains("reactive") == (restricted == .psy))
        }
        #expect(try await nurse.get("/api/v1/intake").text.contains(id))
        #expect(try await nurse.get(item).text.contains("Roe"))
        #expect(try await nurse.post(item + "/replay", json: #"{"content":"QUJD"}"#).status == 403)
        let choice = #"{"patient":"\#(try await stored("Patient").row.fhirID)"}"#
        let reply = try await nurse.post(item + "/replay", json: choice)
        #expect(try reply.json.at("status") == "stored", "\(reply.text)")
        for path in [item + "/content", "/fhir/\(file ?? "")"] {
            #expect(try await nurse.get(path).status == 404)
        }
    }
}
