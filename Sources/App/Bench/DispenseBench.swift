import CairnKit

/// Dispenses over HTTP at one node, which is also the prescriber's.
enum DispenseBench {
    /// Each for a patient of its own, and nearly a year's supply, the most without an alert.
    private static let prescriptions = 1_000
    private static let connections = 128

    static func run(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        let server = try ServerProcess(data: folder.path + "/data")
        defer { server.stop() }
        // The administrator is a practitioner already.
        try await server.withClient { try await $0.grant(.pharmacist, to: $1) }
        let requests = try await server.requests()
        let tokens = try await prescribe(requests)
        let bound = try await measure(requests, seconds: max(1, seconds / 2)) { number in
            post(
                "/fhir/MedicationDispense",
                #"{"resourceType":"MedicationDispense","status":"completed",\#(about(number))}"#)
        }
        let before = server.processorSeconds()
        let dispensed = try await measure(requests, seconds: seconds) { number in
            post("/api/v1/prescriptions/dispense", #"{"token":"\#(tokens[number])","quantity":1}"#)
        }
        let processorMs = 1_000 * (server.processorSeconds() - before)
        return BenchResult(
            name: "dispense", dispensed, unit: "dispenses/s", bound: bound.perSecond,
            boundName: "writing a MedicationDispense", fsyncP99Ms: folder.fsyncP99(),
            details: [
                .init(
                    name: "server_cpu_ms", words: "the node's processor time:",
                    value: processorMs / Double(max(1, dispensed.done)), unit: "ms per dispense")
            ])
    }

    private static func about(_ number: Int) -> String {
        #""medicationCodeableConcept":{"text":"Amoxicillin 500 mg capsules"},"#
            + #""subject":{"reference":"Patient/p\#(number)"}"#
    }

    private static func post(_ target: String, _ body: String) -> PreparedRequests.Request {
        .init(target, body: Array(body.utf8))
    }

    private static func prescribe(_ requests: PreparedRequests) async throws -> [String] {
        _ = try await each(requests) { number in
            let order = """
                {"resourceType":"MedicationRequest","id":"p\(number)","status":"active",\
                "intent":"order",\(about(number)),"reasonCode":[{"text":"Otitis media"}],\
                "dosageInstruction":[{"text":"One capsule every 8 hours"}],\
                "dispenseRequest":{"quantity":{"value":1000,"unit":"capsules"}}}
                """
            let name = JSONObject(["family": "Patient \(number)"])
            let bundle = JSONObject.transaction([
                .putting(
                    "Patient", id: "p\(number)",
                    JSONObject(["name": [name], "birthDate": "1980-05-17"])),
                .updating(
                    "MedicationRequest/p\(number)", with: JSONValue.raw(ArraySlice(order.utf8))),
            ])
            return .init("/fhir", body: bundle.bytes)
        }
        return try await each(requests) {
            post("/api/v1/prescriptions/token", #"{"prescription":"MedicationRequest/p\#($0)"}"#)
        }.map { try JSONDocument(parsing: $0).root["token"]?.string ?? "" }
    }

    /// One request for each prescription; gives the answers in any order.
    private static func each(
        _ requests: PreparedRequests, _ make: @escaping @Sendable (Int) -> PreparedRequests.Request
    ) async throws -> [[UInt8]] {
        let bodies = Mutex<[[UInt8]]>([])
        try await requests.measure(connections: connections) { number in
            number < prescriptions ? make(number) : nil
        } check: { answer in
            try answer.require(200, code: "not-dispensed")
            bodies.withLock { $0.append(answer.body) }
        }
        return bodies.withLock { $0 }
    }

    private static func measure(
        _ requests: PreparedRequests, seconds: Int,
        _ make: @escaping @Sendable (Int) -> PreparedRequests.Request
    ) async throws -> Measured {
        try await requests.measure(connections: connections, for: .seconds(seconds)) { number in
            make(number % prescriptions)
        } check: { answer in
            try answer.require(201, code: "not-dispensed")
        }
    }
}
