import CairnKit
import SampleData

/// `Patient/$match` over HTTP, one request at a time, for people who are registered already.
enum MatchBench {
    private static let patientsUsual = 100_000
    private static let bundleEntries = 500
    /// Different people asked for. Each is in the population.
    private static let questions = 5_000

    static func run(seconds: Int, patients: Int, folder: BenchFolder) async throws -> BenchResult {
        let patients = patients == 0 ? patientsUsual : patients
        let server = try ServerProcess(data: folder.path + "/data")
        defer { server.stop() }
        let people = SampleRegistrations(seed: 1)
        try await load(patients, of: people, try await server.requests("application/fhir+json"))
        let asked = stride(from: 0, to: patients, by: max(1, patients / questions))
        let requests = try await server.requests("application/fhir+json")
        let searches = asked.compactMap(people.nationalNumber).map {
            "/fhir/Patient?identifier=\(SampleRegistrations.nationalSystem)%7C\($0)"
        }
        let bound = try await ReadBench.get(
            searches.isEmpty ? ["/fhir/Patient?identifier=0"] : searches, on: 1,
            for: .seconds(max(1, seconds / 2)), requests)
        let (matched, found) = try await match(Array(asked), of: people, seconds, requests)
        let percent = 100 * Double(found) / Double(max(1, matched.done))
        return BenchResult(
            name: "match", matched, unit: "matches/s", bound: bound.perSecond,
            boundName: "search by identifier", fsyncP99Ms: folder.fsyncP99(),
            details: [
                .init(
                    name: "patients", words: "population:", value: Double(patients),
                    unit: "Patients"),
                .init(
                    name: "found_percent", words: "the right Patient came first in",
                    value: percent, unit: "% of answers"),
                .init(
                    name: "bound_p50_ms", words: "search by identifier, p50:",
                    value: bound.latencies.percentile(0.5), unit: "ms"),
            ])
    }

    private static func load(
        _ patients: Int, of people: SampleRegistrations, _ requests: PreparedRequests
    ) async throws {
        try await requests.measure(connections: 2) { number in
            let first = number * bundleEntries
            guard first < patients else { return nil }
            let entries = (first..<min(first + bundleEntries, patients)).map { index in
                let resource = Array(#"{"id":"p\#(index)","#.utf8) + people.first(index).dropFirst()
                return JSONObject.updating("Patient/p\(index)", with: JSONValue.raw(resource[...]))
            }
            return .init("/fhir", body: JSONObject.transaction(entries).bytes)
        } check: { answer in
            try answer.require(200, code: "not-matched")
        }
    }

    private static func match(
        _ asked: [Int], of people: SampleRegistrations, _ seconds: Int, _ requests: PreparedRequests
    ) async throws -> (Measured, found: Int) {
        let bodies = asked.map {
            Array(#"{"resourceType":"Parameters","parameter":[{"name":"resource","resource":"#.utf8)
                + people.second($0) + Array("}]}".utf8)
        }
        let tally = Mutex((answers: 0, found: 0))
        let measured = try await requests.measure(connections: 1, for: .seconds(seconds)) { round in
            .init("/fhir/Patient/$match", body: bodies[round % bodies.count])
        } check: { answer in
            try answer.require(200, code: "not-matched")
            let best = try JSONDocument(parsing: answer.body).root["entry"]?.elements.first { _ in
                true
            }
            tally.withLock { tally in
                if best?["resource"]?["id"]?.string == "p\(asked[tally.answers % asked.count])" {
                    tally.found += 1
                }
                tally.answers += 1
            }
        }
        return (measured, tally.withLock { $0.found })
    }
}
