import CairnKit

/// Measures whether response times reveal that a hidden record exists. A server process holds
/// patients whom the caller does not treat. The caller repeatedly requests either one of them or an
/// unused id, and guesses from each response time which it was.
enum TimingBench {
    private static let patients = 500
    /// Few, so that answers do not wait for each other.
    private static let connections = 4

    static func run(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        let server = try ServerProcess(data: folder.path + "/data")
        defer { server.stop() }
        let hidden = ids()
        let absent = ids()
        let doctor = try await server.withClient { client, wallet in
            try await load(hidden, client)
            return try await enrolDoctor(client, by: wallet)
        }
        let token = try await CairnHTTPClient.with(
            server: server.address, credentials: .wallet(doctor)
        ) { try await $0.token().token }
        let requests = PreparedRequests(server: server.address, token: token)
        let clock = ContinuousClock()
        let start = clock.now
        let whole = Duration.seconds(seconds)
        let read = try await ask(
            paths("Patient/", hidden), paths("Patient/", absent), whole * 0.45, requests)
        let search = try await ask(
            paths("Patient?_id=", hidden), paths("Patient?_id=", absent), whole * 0.45, requests)
        // A control: responses for visible records are not delayed, so the same method of guessing
        // must be able to detect them.
        let seen = try await ask(
            [visible], paths("Patient/", absent), whole * 0.1, requests, isSeen: true)
        let guess = (read: TimeGuess(read), search: TimeGuess(search), seen: TimeGuess(seen))
        let absences = latencies(read)
        return BenchResult(
            name: "timing", value: guess.read.right * 100, unit: "% of guesses right", bound: 50,
            boundName: "random guessing", p50Ms: absences.percentile(0.5),
            p99Ms: absences.percentile(0.99),
            fsyncP99Ms: folder.fsyncP99(bytes: 4 << 10),
            sample: guess.read.sample, seconds: (clock.now - start).totalSeconds,
            details: details("read", "reads of hidden records:", guess.read)
                + details("search", "searches for hidden records:", guess.search) + [
                    percent("seen", "reads of visible records:", guess.seen.right),
                    BenchResult.Detail(
                        name: "seen_p50_ms", words: "latency of visible reads: p50",
                        value: latencies(seen.filter(\.isThere)).percentile(0.5), unit: "ms"),
                ])
    }

    private static func details(
        _ name: String, _ words: String, _ guess: TimeGuess
    ) -> [BenchResult.Detail] {
        [
            percent(name, words, guess.right),
            percent(name + "_low", "  at least, with 95 % confidence:", guess.low),
            percent(name + "_high", "  at most:", guess.high),
        ]
    }

    private static func percent(
        _ name: String, _ words: String, _ part: Double
    ) -> BenchResult.Detail { .init(name: name, words: words, value: part * 100, unit: "%") }

    private static func latencies(_ answers: [TimedAnswer]) -> Latencies {
        var latencies = Latencies()
        for answer in answers { latencies.add(answer.took) }
        return latencies
    }

    // MARK: Test data

    /// A resource that belongs to no patient, so that all staff can read it.
    private static let visible = "/fhir/Organization/bench"

    private static func ids() -> [String] { (0..<patients).map { _ in "\(Fresh.identifier())" } }

    private static func paths(_ before: String, _ ids: [String]) -> [String] {
        ids.map { "/fhir/" + before + $0 }
    }

    private static func load(_ ids: [String], _ client: CairnHTTPClient) async throws {
        let entries: [JSONObject] =
            ids.map { .putting("Patient", id: $0, JSONObject()) }
            + [.putting("Organization", id: "bench", JSONObject(["name": "Bench"]))]
        _ = try await client.send(.json(.post, "/fhir", JSONObject.transaction(entries).bytes))
    }

    /// Enrols somebody who treats nobody. The administrator treats the patients whom she wrote.
    private static func enrolDoctor(_ client: CairnHTTPClient, by administrator: Wallet)
        async throws -> Wallet
    {
        let key = WalletKey.generate()
        let doctor = try Wallet(
            network: administrator.network, person: Fresh.identifier(), member: nil,
            label: "Doctor", server: nil, keys: [key])
        let command = PeopleCommand.enrol(
            person: doctor.person, member: try await client.ownMember(),
            keys: [try PublicKey(scheme: key.stampScheme, bytes: key.publicKey.bytes)],
            roles: [Role.practitioner.rawValue])
        try await client.submit(
            command.bytes, to: "people", version: command.version, administrator, channel: "main")
        return doctor
    }

    // MARK: Asking

    /// One connection's timed responses, and whether its latest request was for an existing record.
    private final class Asked: Sendable {
        let state = Mutex((isThere: false, answers: [TimedAnswer]()))
    }

    /// Requests existing and absent records in random order.
    ///
    /// - Parameter isSeen: whether the existing records are visible to the caller.
    private static func ask(
        _ there: [String], _ absent: [String], _ duration: Duration, _ requests: PreparedRequests,
        isSeen: Bool = false
    ) async throws -> [TimedAnswer] {
        let asked = (0..<connections).map { _ in Asked() }
        let deadline = ContinuousClock.now + duration
        try await requests.send(connections: connections) { connection in
            guard ContinuousClock.now < deadline else { return nil }
            let isThere = Bool.random()
            asked[connection].state.withLock { $0.isThere = isThere }
            let targets = isThere ? there : absent
            return .init(targets[Int.random(in: targets.indices)])
        } take: { connection, answer in
            let isThere = asked[connection].state.withLock { state in
                state.answers.append(TimedAnswer(isThere: state.isThere, took: answer.took))
                return state.isThere
            }
            guard try hasFound(answer) == (isSeen && isThere) else {
                throw CommandFailure.failedRun(
                    "the server revealed a hidden record or failed", code: "not-hidden")
            }
        }
        return asked.flatMap { $0.state.withLock { $0.answers } }
    }

    /// Whether a response contains a record; `nil` if its status is neither 200 nor 404.
    private static func hasFound(_ answer: PreparedRequests.Answer) throws -> Bool? {
        switch answer.status {
        case 200: try JSONDocument(parsing: answer.body).root["total"]?.numberText != "0"
        case 404: false
        default: nil
        }
    }
}

/// A response time, and whether the requested record exists.
struct TimedAnswer: Sendable {
    let isThere: Bool
    let took: Duration
}

/// The accuracy of guessing from a single response time whether a record exists, by comparing the
/// time with a threshold. Every second response is used to learn the threshold and its direction,
/// and the others are guessed.
struct TimeGuess: Sendable {
    /// The fraction of correct guesses, 0 to 1. `low` and `high` bound its 95 % confidence interval
    /// (Wilson).
    let right: Double
    let low: Double
    let high: Double
    /// How many guesses there were.
    let sample: Int

    init(_ answers: [TimedAnswer]) {
        let taught = answers.enumerated().filter { $0.offset % 2 == 0 }.map(\.element)
        let guessed = answers.enumerated().filter { $0.offset % 2 == 1 }.map(\.element)
        let (limit, isLonger) = TimeGuess.limit(taught)
        let hits = guessed.count { ($0.took >= limit) == ($0.isThere == isLonger) }
        sample = guessed.count
        let count = Double(max(1, sample))
        let z = 1.96
        right = Double(hits) / count
        let middle = right + z * z / (2 * count)
        let reach = z * (right * (1 - right) / count + z * z / (4 * count * count)).squareRoot()
        low = (middle - reach) / (1 + z * z / count)
        high = (middle + reach) / (1 + z * z / count)
    }

    /// The threshold that classifies the most responses correctly, and whether existing records
    /// take longer.
    private static func limit(_ answers: [TimedAnswer]) -> (Duration, isLonger: Bool) {
        let sorted = answers.sorted { $0.took < $1.took }
        // Start with the lowest threshold, at which every record is guessed to exist.
        var hits = sorted.count(where: \.isThere)
        var best = (hits: 0, limit: Duration.zero, isLonger: true)
        for answer in sorted {
            for (count, isLonger) in [(hits, true), (sorted.count - hits, false)]
            where count > best.hits {
                best = (count, answer.took, isLonger)
            }
            hits += answer.isThere ? -1 : 1
        }
        return (best.limit, best.isLonger)
    }
}
