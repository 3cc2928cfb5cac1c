import CairnKit
import HL7v2
import HL7v2Parser
import LocalEtcd

/// Laboratory results over MLLP, each acknowledged before its connection sends the next.
enum HL7Bench {
    private static let connections = 8
    /// The number of patients that the results cycle through.
    private static let patients = 200
    private static let tests = [
        ("2951-2^Sodium^LN", "140", "135-145"), ("2823-3^Potassium^LN", "4.2", "3.5-5.1"),
        ("2075-0^Chloride^LN", "102", "98-107"),
    ]

    static func run(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        let port = try LoopbackPorts.reserve()
        let server = try ServerProcess(
            data: folder.path + "/data", arguments: ["--mllp-listen", "127.0.0.1:\(port)"])
        defer { server.stop() }
        _ = try await send(to: port, seconds: seconds, numbers: 0..<patients)
        let measured = try await send(to: port, seconds: seconds, numbers: patients..<Int.max)
        let bound = try await post(to: server, seconds: seconds)
        return BenchResult(
            name: "hl7", measured, unit: "messages/s", bound: bound.perSecond,
            boundName: "the report and its results alone, as FHIR transactions",
            fsyncP99Ms: folder.fsyncP99(bytes: 16 * 1024))
    }

    private static func message(_ number: Int) -> [UInt8] {
        let patient = number % patients
        let results = tests.enumerated().map { index, test in
            "OBX|\(index + 1)|NM|\(test.0)||\(test.1)|mmol/L^^UCUM|\(test.2)|N|||F"
        }
        let lines = [
            "MSH|^~\\&|LIS|LAB|CAIRN||20260101120000+0000||ORU^R01|\(number)|P|2.5.1",
            "PID|1||\(patient)^^^LAB^MR||Family\(patient)^Given\(patient)||\(1800 + patient)0101|F",
            "OBR|1||\(number)^LAB|24326-1^Electrolytes^LN|||20260101110000+0000"
                + String(repeating: "|", count: 18) + "F",
        ]
        return Array((lines + results).map { $0 + "\r" }.joined().utf8)
    }

    private static func send(to port: Int, seconds: Int, numbers: Range<Int>) async throws
        -> Measured
    {
        let next = Mutex(numbers.makeIterator())
        let results = Results()
        let start = ContinuousClock.now
        try await withThrowingDiscardingTaskGroup { group in
            for _ in 0..<connections {
                group.addTask { @Sendable in
                    try await MLLPClient.with(("127.0.0.1", port)) { client in
                        while case let begun = ContinuousClock.now,
                            begun < start + .seconds(seconds)
                        {
                            guard let number = next.withLock({ $0.next() }) else { return }
                            let code = try await client.send(message(number))
                            guard code == "AA" else {
                                throw CommandFailure.failedRun(
                                    "a message was answered with \(code)")
                            }
                            results.add(.now - begun)
                        }
                    }
                }
            }
        }
        return Measured(sum: [results.measured], since: start)
    }

    /// Posts the same resources over as many connections, but without patient matching, the
    /// original message or a Provenance.
    private static func post(to server: ServerProcess, seconds: Int) async throws -> Measured {
        let requests = try await server.requests("application/fhir+json")
        let tables = try MappingTables()
        let bundles = try (0..<patients).map { try bundle($0, tables) }
        return try await requests.measure(connections: connections, for: .seconds(seconds)) {
            number in
            .init("/fhir", body: bundles[number % patients])
        } check: { answer in
            try answer.require(200, "a bundle failed with", code: "not-accepted")
        }
    }

    private static func bundle(_ number: Int, _ tables: MappingTables) throws -> [UInt8] {
        let mapped = try MappedMessage(try HL7Message(parsing: message(number)), tables: tables) {
            _ in 0
        }
        var links: [FHIRValue.Link: String] = [.patient: "Patient/bound-\(number)"]
        let written = mapped.drafts.enumerated().filter { $0.element.mode != .refer }
        for (index, _) in written {
            links[.draft(index)] = "urn:uuid:00000000-0000-4000-8000-\(100_000_000_000 + index)"
        }
        let entries = written.map { index, draft in
            FHIRValue.object([
                "fullUrl": .link(.draft(index)),
                "resource": draft.resource(over: nil, links: links),
                "request": .object(["method": .string("POST"), "url": .string(draft.type)]),
            ])
        }
        let bundle = FHIRValue.object([
            "resourceType": .string("Bundle"), "type": .string("transaction"),
            "entry": .list(entries),
        ])
        return bundle.resolved(links)?.json ?? []
    }
}
