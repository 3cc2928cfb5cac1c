import CairnKit
import TestSupport
import Testing

@testable import NodeTestSupport
@testable import Orders

/// A hospital, and the model of what waits there, as the paths of its pages.
struct Ward {
    let network: TestNetwork
    let doctor, technician, head: TestPerson
    private var unordered = Set<String>()
    private var alarms = Set<String>()
    private var answered = Set<String>()
    private var unanswered = Set<String>()

    var site: TestMember { network[0] }

    init(_ network: TestNetwork) async throws {
        self.network = network
        doctor = try await network[0].staff(.practitioner, "Dr. Solberg")
        technician = try await network[0].staff(.laboratoryTechnician, "Wilk")
        head = try await network[0].staff(.administrator, "Iriarte")
        for id in ["41", "42"] {
            try await network[0].put("Patient", id, #","birthDate":"1970-01-02""#)
        }
    }

    static func basedOn(_ id: String) -> String {
        #""basedOn":[{"reference":"ServiceRequest/\#(id)"}]"#
    }

    static func order(_ status: String) -> String {
        #""status":"\#(status)","intent":"order",\#(code("2823-3"))"#
    }

    private static func code(_ code: String) -> String {
        #""code":{"coding":[{"system":"http://loinc.org","code":"\#(code)"}]}"#
    }

    func potassium(_ value: Double, status: String = "final") -> String {
        result("2823-3", "\(value) mmol/L", status: status)
    }

    func result(_ code: String, _ value: String, status: String = "final", daysAgo: Int64 = 0)
        -> String
    {
        let time = Instant.format(Int64(network.nowMs) - daysAgo * 86_400_000)
        return #""status":"\#(status)",\#(Self.code(code)),"valueString":"\#(value)","#
            + #""effectiveDateTime":"\#(time)""#
    }

    func write(_ records: [(reference: String, elements: String)], of patient: String = "41")
        async throws
    {
        for first in stride(from: 0, to: records.count, by: 300) {
            let entries = records[first...].prefix(300).map { reference, elements in
                let name = reference.split(separator: "/")
                return """
                    {"request":{"method":"PUT","url":"\(reference)"},"resource":{
                    "resourceType":"\(name[0])","id":"\(name[1])",
                    "subject":{"reference":"Patient/\(patient)"},\(elements)}}
                    """
            }.joined(separator: ",")
            let reply = try await doctor.post(
                "/fhir",
                json: #"{"resourceType":"Bundle","type":"transaction","entry":[\#(entries)]}"#)
            try #require(reply.status == 200, "\(reply.text)")
        }
    }

    /// More critical results without an order than fit a page, and some of each other kind.
    mutating func admit(_ random: inout SeededGenerator) async throws {
        var records = [(reference: String, elements: String)]()
        for number in 0..<Int.random(in: 56...60, using: &random) {
            records.append(("Observation/u\(number)", potassium(7.5)))
            unordered.insert("/results/Observation/u\(number)")
        }
        for number in 0..<Int.random(in: 3...6, using: &random) {
            let value = potassium(7.5) + "," + Self.basedOn("a\(number)")
            records.append(("ServiceRequest/a\(number)", Self.order("active")))
            records.append(("Observation/a\(number)", value))
            records.append(("ServiceRequest/w\(number)", Self.order("active")))
            answered.insert("/orders/a\(number)")
            unanswered.insert("/orders/w\(number)/result")
        }
        try await write(records.shuffled(using: &random))
        try await write([("Observation/pulse", result("8867-4", "160 /min"))], of: "42")
        alarms.insert("/results/Observation/pulse")
    }

    /// Normal results and vital signs, and closed orders.
    func bury(_ numbers: Range<Int>) async throws {
        try await write(
            numbers.flatMap { number -> [(reference: String, elements: String)] in
                let basis = number % 4 == 0 ? "," + Self.basedOn("n\(number)") : ""
                let normal = ("Observation/n\(number)", potassium(4.1) + basis)
                guard number % 4 == 0 else { return [normal] }
                return [
                    normal, ("ServiceRequest/n\(number)", Self.order("completed")),
                    ("Observation/p\(number)", result("8867-4", "70 /min")),
                ]
            })
    }

    /// Closes some items, in each way that there is.
    mutating func close(_ random: inout SeededGenerator) async throws {
        let some = Array(unordered.sorted().shuffled(using: &random).prefix(3))
        let order = try #require(answered.sorted().randomElement(using: &random))
        for path in [some[0], order] {
            try await doctor.save(path + "/acknowledge", ["seen": doctor.get(path).value("seen")])
        }
        let references = some.map { String($0.trimmingPrefix("/results/")) }
        try await write([
            (references[1], potassium(7.5, status: "entered-in-error")),
            (references[2], potassium(4.1, status: "corrected")),
            ("ServiceRequest/w0", Self.order("revoked")),
        ])
        unordered.subtract(some)
        answered.remove(order)
        unanswered.remove("/orders/w0/result")
    }

    private func links(_ reply: TestReply) -> Set<String> {
        Set(reply.text.matches(of: /href="(\/(?:results|orders)\/[^"]+)"/).map { String($0.1) })
    }

    func expectLists() async throws {
        let all = unordered.union(alarms).union(answered)
        #expect(links(try await doctor.get("/inbox")) == all)
        let first = try await doctor.get("/home")
        let second = try await doctor.get("/home?page-unrequested=2")
        #expect(links(first).union(links(second)) == all)
        #expect(first.shows("1 to 50 of \(unordered.count).", "/home?page-unrequested=2"))
        #expect(links(try await technician.get("/worklist")) == unanswered.union(answered))
    }

    func expectEscalations() async throws {
        try await network.pass(ms: 31 * 60_000)
        let count = unordered.count + alarms.count + answered.count
        #expect(try await head.get("/escalations").shows("1 to 50 of \(count)."))
    }

    /// The member must restrict all classes.
    func expectNoticeOfAWithheldResult(_ officer: TestPerson) async throws {
        let words = "that no doctor may read"
        let path = "/results/Observation/secret"
        try await write([("Observation/secret", potassium(8.25))])
        #expect(try await !doctor.get("/inbox").shows(words))
        try await officer.label("Observation", "secret", as: "sdv")
        for person in [doctor, officer] {
            for address in ["/inbox", "/escalations"] {
                let page = try await person.get(address)
                #expect(page.shows(words) && !page.shows("8.25 mmol") && !page.shows(path))
            }
        }
        #expect(try await doctor.get("/escalations").shows("Unnamed patient"))
        #expect(try await !technician.get("/inbox").shows(words))
        try await officer.setPolicy()
        let inbox = try await doctor.get("/inbox")
        #expect(inbox.shows(path) && !inbox.shows(words))

        try await officer.setPolicy(restricting: .all)
        #expect(try await officer.get("/inbox").shows(words))
        let glass = try await doctor.byOwnKey.post(
            "/api/v1/emergencies", form: ["identifier": "Patient/41", "reason": "unconscious"])
        try #require(glass.status / 100 == 2, "\(glass.text)")
        #expect(try await doctor.get("/inbox").shows(path))
        #expect(try await !officer.get("/inbox").shows(words))
        try await doctor.save(path + "/acknowledge", ["seen": doctor.get(path).value("seen")])
        #expect(try await !doctor.get("/inbox").shows(path))
    }

    /// The index finds the latest writes, also of the oldest records, as the whole chart has them.
    func expectLastWritten(_ random: inout SeededGenerator) async throws {
        try await write([("Observation/n1", potassium(4.2))])
        _ = try await doctor.send("DELETE", "/fhir/Observation/n2")
        try await network.pass(ms: 1_000)
        try await write([("Observation/last", potassium(4.2))])
        let index = site.node.access.records.index
        let subject = try #require(try index.found(type: "Patient", fhirID: "41")?.data.subject)
        let times = try index.found(ofSubject: subject).map(\.row.lastUpdatedMs).sorted(by: >)
        for limit in [1, 2, Int.random(in: 3...times.count, using: &random), times.count + 1] {
            let sinceMs = limit == 2 ? times[0] : times.randomElement(using: &random) ?? 0
            let found = try index.lastWritten(about: subject, sinceMs: sinceMs, limit: limit)
            let expected = Array(times.filter { $0 >= sinceMs }.prefix(limit))
            #expect(found.map(\.row.lastUpdatedMs) == expected)
        }
    }

    /// The work of reading the lists. The node's workers count too, so the least is taken.
    func work() async throws -> (opened: Int, steps: Int) {
        _ = try await doctor.get("/inbox")
        var counts = [WorkCounts]()
        for _ in 0..<3 {
            let before = try site.node.workCounts()
            _ = try await site.node.criticalResults.withoutRequester(nil)
            _ = try await technician.get("/worklist")
            counts.append(try site.node.workCounts() - before)
        }
        return (counts.map(\.openedVersions).min() ?? 0, counts.map(\.indexSteps).min() ?? 0)
    }
}
