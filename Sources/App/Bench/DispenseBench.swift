import CivilTime
import CLIKit
import CairnClient
import FHIR
import Identity
import LedgerCore
import Synchronization

/// Dispenses over HTTP at one node, which is also the prescriber's.
enum DispenseBench {
    /// Each for a patient of its own, and large enough never to run out.
    private static let prescriptions = 1_000
    private static let connections = 128

    static func run(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        let server = try ServerProcess(data: folder.path + "/data")
        defer { server.stop() }
        let requests = try await pharmacist(server)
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
            name: "dispense", value: dispensed.perSecond, unit: "dispenses/s",
            bound: bound.perSecond, boundName: "writing a MedicationDispense",
            p50Ms: dispensed.latencies.percentile(0.5), p99Ms: dispensed.latencies.percentile(0.99),
            fsyncP99Ms: Machine.fsyncP99(folder: folder.path, bytes: 256 * 1024),
            sample: dispensed.done, seconds: dispensed.seconds,
            details: [
                .init(
                    name: "server_cpu_ms", words: "the node's processor time:",
                    value: processorMs / Double(max(1, dispensed.done)), unit: "ms per dispense")
            ])
    }

    /// Makes the administrator, who is a practitioner already, a pharmacist too.
    private static func pharmacist(_ server: ServerProcess) async throws -> PreparedRequests {
        let wallet = try server.administrator()
        let token = try await CairnHTTPClient.with(
            server: try server.address(), credentials: .wallet(wallet)
        ) { client in
            let grant = PeopleCommand.grantRole(
                person: wallet.person, role: Role.pharmacist.rawValue)
            _ = try await client.submit(
                grant.bytes, to: "people", version: grant.version, wallet, channel: "main")
            return try await client.token().token
        }
        return PreparedRequests(
            server: try server.address(),
            headers: [("Authorization", "Bearer \(token)"), ("Content-Type", "application/json")])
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
                "dispenseRequest":{"quantity":{"value":1000000,"unit":"capsules"}}}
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
        let next = Atomic(0)
        let bodies = Mutex<[[UInt8]]>([])
        try await requests.send(connections: connections) { _ in
            let number = next.add(1, ordering: .relaxed).oldValue
            return number < prescriptions ? make(number) : nil
        } take: { _, answer in
            try require(200, answer)
            bodies.withLock { $0.append(answer.body) }
        }
        return bodies.withLock { $0 }
    }

    private static func measure(
        _ requests: PreparedRequests, seconds: Int,
        _ make: @escaping @Sendable (Int) -> PreparedRequests.Request
    ) async throws -> Measured {
        let (results, start) = (Results(), ContinuousClock.now)
        let next = Atomic(0)
        try await requests.send(connections: connections) { _ in
            guard ContinuousClock.now < start + .seconds(seconds) else { return nil }
            return make(next.add(1, ordering: .relaxed).oldValue % prescriptions)
        } take: { _, answer in
            try require(201, answer)
            results.measured.withLock { measured in
                measured.done += 1
                measured.latencies.add(answer.took)
            }
        }
        return Results.sum([results], seconds: (ContinuousClock.now - start).totalSeconds)
    }

    private static func require(_ status: Int, _ answer: PreparedRequests.Answer) throws {
        guard answer.status != status else { return }
        throw CommandFailure(
            .checkFailed, "not-dispensed", "a request returned status \(answer.status)",
            hint: "run it again; if it persists, this is a bug in Cairn")
    }
}
