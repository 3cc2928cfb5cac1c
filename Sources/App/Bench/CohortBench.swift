import CairnKit
import StudiesContract
import SwiftProtobuf

/// Measures cohort queries over HTTP at one member. Each is charged to the privacy budget on the
/// ledger and computed afresh.
enum CohortBench {
    private static let patientsUsual = 100_000
    private static let bundlePatients = 250
    /// The most rounds of each query; few enough for epsilon to grow by a thousandth in each.
    private static let roundsMax = 50
    private static let diabetes = "Condition?code=http://snomed.info/sct|44054006"
    private static let weight = "Observation?code=http://loinc.org|29463-7"

    private static let queries: [(name: String, words: String, criterion: String, by: String)] = [
        ("code", "one code, in a tenth of the patients:", diabetes, ""),
        ("code_all", "one code, in all patients:", weight, ""),
        (
            "code_value", "code and value, in half of the patients:",
            weight + "&value-quantity=ge75|http://unitsofmeasure.org|kg", ""
        ),
        ("breakdown", "one code by gender and age band:", diabetes, "gender,age-band"),
    ]

    static func run(seconds: Int, patients: Int, folder: BenchFolder) async throws -> BenchResult {
        let patients = patients == 0 ? patientsUsual : patients
        let server = try ServerProcess(data: folder.path + "/data")
        defer { server.stop() }
        try await load(patients, try await server.requests())
        let bound = try await ReadBench.get(
            ["/fhir/" + diabetes.replacing("|", with: "%7C") + "&_summary=count"], on: 1,
            for: .seconds(1), try await server.requests())
        try await approveStudy(server)
        let requests = try await server.requests()
        let first = try await measure("Patient", by: "", seconds: 0, requests)
        var results = [Measured]()
        var medians = [BenchResult.Detail]()
        for (name, words, criterion, by) in queries {
            let share = Double(seconds) / Double(queries.count)
            let before = server.processorSeconds()
            let result = try await measure(criterion, by: by, seconds: share, requests)
            let processorMs = 1_000 * (server.processorSeconds() - before) / Double(result.done)
            results.append(result)
            medians += [
                .init(
                    name: name + "_p50_ms", words: words, value: result.latencies.percentile(0.5),
                    unit: "ms"),
                .init(
                    name: name + "_cpu_ms", words: "  the node's processor time:",
                    value: processorMs, unit: "ms"),
            ]
        }
        let code = results[0]
        return BenchResult(
            name: "cohort", code, unit: "queries/s", bound: bound.perSecond,
            boundName: "a FHIR search that counts the same records", fsyncP99Ms: folder.fsyncP99(),
            details: [
                .init(
                    name: "patients", words: "population:", value: Double(patients),
                    unit: "patients"),
                .init(
                    name: "first_ms", words: "the first query, which decides who consents:",
                    value: first.latencies.percentile(0.5), unit: "ms"),
            ] + medians)
    }

    /// The administrator becomes the researcher, in a network whose patients opt out.
    private static func approveStudy(_ server: ServerProcess) async throws {
        try await server.withClient { client, wallet in
            func submit(_ act: StudyContractCommand) async throws -> Digest {
                try await client.submit(act.bytes, to: "studies", wallet, channel: "main")
            }
            try await client.grant(.researcher, to: wallet)
            _ = try await submit(.vote(isOptOut: true))
            let cap = LedgerSetting.yearlyResearchBudget(StudyContract.budgetMax)
            _ = try await client.submit(cap.bytes, to: "settings", wallet, channel: "main")
            var terms = WireStudyTerms()
            terms.title = "Benchmark"
            terms.purpose = "To measure cohort queries"
            terms.untilMs = StudyContract.timeMsMax
            terms.budget = StudyContract.budgetMax
            terms.members = wallet.member.map { [$0.bytes.field] } ?? []
            if let study = StudyContract.id(proposedIn: try await submit(.propose(terms))) {
                _ = try await submit(.decide(study, approves: true))
            }
        }
    }

    private static func entries(of number: Int) -> [JSONObject] {
        let id = "p\(number)"
        func about(_ system: String, _ code: String) -> JSONObject {
            JSONObject([
                "subject": JSONObject.reference("Patient/\(id)"),
                "code": JSONObject.concept(system, code),
            ])
        }
        let patient = JSONObject([
            "gender": number % 3 == 0 ? "male" : "female",
            "birthDate": "\(1930 + number % 89)-05-17",
        ])
        let weight = JSONObject([
            "value": 50 + number % 50, "system": "http://unitsofmeasure.org", "code": "kg",
        ])
        let weighed = about("http://loinc.org", "29463-7")
            .adding(["status": "final", "effectiveDateTime": "2024-05-17", "valueQuantity": weight])
        let diagnosis = about("http://snomed.info/sct", "44054006")
        return [.putting("Patient", id: id, patient), .putting("Observation", id: id, weighed)]
            + (number % 10 == 0 ? [.putting("Condition", id: id, diagnosis)] : [])
    }

    private static func load(_ patients: Int, _ requests: PreparedRequests) async throws {
        try await requests.measure(connections: 2) { number in
            let first = number * bundlePatients
            guard first < patients else { return nil }
            let all = (first..<min(first + bundlePatients, patients)).flatMap(entries)
            return .init("/fhir", body: JSONObject.transaction(all).bytes)
        } check: { answer in
            try answer.require(200, "loading returned", code: "not-counted")
        }
    }

    /// Each round asks for more precision than the last, so that no earlier answer serves.
    private static func measure(
        _ criterion: String, by: String, seconds: Double, _ requests: PreparedRequests
    ) async throws -> Measured {
        let start = ContinuousClock.now
        return try await requests.measure(connections: 1) { round in
            guard round == 0 || round < roundsMax && .now < start + .seconds(seconds) else {
                return nil
            }
            let query =
                #"{"criteria":["\#(criterion)"],"by":["\#(by)"],"#
                + #""epsilon":0.\#((by.isEmpty ? 500 : 600) + round)}"#
            return .init("/api/v1/cohorts/count", body: Array(query.utf8))
        } check: { answer in
            try answer.require(200, "a query returned", code: "not-counted")
            let result = try JSONDocument(parsing: answer.body).root
            let spent = result["privacy"]?["epsilonSpent"]?.numberText
            guard result["total"]?.numberText != nil, spent != "0" else {
                throw CommandFailure.failedRun("nothing was counted", code: "not-counted")
            }
        }
    }
}
