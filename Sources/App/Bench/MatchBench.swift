import CivilTime
import CLIKit
import CairnClient
import FHIR
import Identity
import SampleData
import Synchronization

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
            name: "match", value: matched.perSecond, unit: "matches/s", bound: bound.perSecond,
            boundName: "search by identifier", p50Ms: matched.latencies.percentile(0.5),
            p99Ms: matched.latencies.percentile(0.99),
            fsyncP99Ms: Machine.fsyncP99(folder: folder.path, bytes: 256 * 1024),
            sample: matched.done, seconds: matched.seconds,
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
        let next = Atomic(0)
        try await requests.send(connections: 2) { _ in
            let first = next.add(bundleEntries, ordering: .relaxed).oldValue
            guard first < patients else { return nil }
            let entries = (first..<min(first + bundleEntries, patients)).map { index in
                let resource = Array(#"{"id":"p\#(index)","#.utf8) + people.first(index).dropFirst()
                return JSONObject.updating("Patient/p\(index)", with: JSONValue.raw(resource[...]))
            }
            return .init("/fhir", body: JSONObject.transaction(entries).bytes)
        } take: { _, answer in
            try requireSuccess(answer)
        }
    }

    private static func match(
        _ asked: [Int], of people: SampleRegistrations, _ seconds: Int, _ requests: PreparedRequests
    ) async throws -> (Measured, found: Int) {
        let bodies = asked.map {
            Array(#"{"resourceType":"Parameters","parameter":[{"name":"resource","resource":"#.utf8)
                + people.second($0) + Array("}]}".utf8)
        }
        let (results, start) = (Results(), ContinuousClock.now)
        let found = Mutex(0)
        try await requests.send(connections: 1) { _ in
            guard ContinuousClock.now < start + .seconds(seconds) else { return nil }
            let round = results.measured.withLock { $0.done }
            return .init("/fhir/Patient/$match", body: bodies[round % bodies.count])
        } take: { _, answer in
            try requireSuccess(answer)
            let best = try JSONDocument(parsing: answer.body).root["entry"]?.elements.first { _ in
                true
            }
            results.measured.withLock { measured in
                if best?["resource"]?["id"]?.string == "p\(asked[measured.done % asked.count])" {
                    found.withLock { $0 += 1 }
                }
                measured.done += 1
                measured.latencies.add(answer.took)
            }
        }
        let elapsed = (ContinuousClock.now - start).totalSeconds
        return (Results.sum([results], seconds: elapsed), found.withLock { $0 })
    }

    private static func requireSuccess(_ answer: PreparedRequests.Answer) throws {
        guard answer.status != 200 else { return }
        throw CommandFailure(
            .checkFailed, "not-matched", "a request returned status \(answer.status)",
            hint: "run it again; if it persists, this is a bug in Cairn")
    }
}
