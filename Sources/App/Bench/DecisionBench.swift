import CairnKit
import CairnServer

/// Measures read access decisions in process: repeatedly for one caller, whose rules are then in
/// memory, and for a new caller each time, whose rules come from the query index. Each patient has
/// a thousand consents, given to people and to a role at one of forty members. One further patient
/// has a thousand consents that all match the caller and the purpose. Each of those names a
/// different record, and only the last permits the read.
enum DecisionBench {
    private static let consentsOfPatient = 1_000
    private static let members = 40
    /// The number of decisions between two clock readings.
    private static let round = 1_000

    /// - Parameter consents: how many are in force, of all patients.
    static func run(seconds: Int, consents: Int, folder: BenchFolder) async throws -> BenchResult {
        let node = try await CairnNode.open(
            NodeConfiguration(directory: DataDirectory(folder.path + "/data")),
            clock: WallClock.nowMs)
        let rules = node.access.rules
        var random = SystemRandomNumberGenerator()
        let members =
            [node.identity.member] + (1..<members).map { _ in Identifier(using: &random) }
        let subjects = (0..<max(1, consents / consentsOfPatient)).map { _ in
            Identifier(using: &random)
        }.sorted()
        try fill(rules, subjects, members)
        node.records.index.flush()
        let house = PolicyEnvironment(member: members[0])
        func question() -> AccessQuestion {
            let caller = AccessCaller(
                person: Identifier(using: &random), member: members[0], roles: [.practitioner],
                attributes: [])
            return AccessQuestion(
                caller, .treat, .read, record: subjects[0], custodian: members[0], timeMs: 1)
        }
        let third = Duration.seconds(seconds) / 3
        let known = question()
        let found = try rules.rules(of: subjects[0], for: known.caller)
        let warm = try rate(third) {
            Access.decide(
                known, at: house, under: try rules.rules(of: subjects[0], for: known.caller))
        }
        let bound = try rate(third) { Access.decide(known, at: house, under: found) }
        let weighed = try weigh(rules, known, house, for: third / 3)
        // The operating system may have evicted unread index pages, so measure both before and
        // after the file is read into the page cache.
        let index = folder.path + "/data/index/index.sqlite"
        let stored = try coldDecisions(rules, subjects, house, for: third, asking: question)
        let page = Machine.pageReads(file: index)
        Machine.readThrough(file: index)
        let cold = try coldDecisions(rules, subjects, house, for: third, asking: question)
        node.stop()
        try await node.run()
        try node.close()
        return BenchResult(
            name: "decision", value: warm.perSecond, unit: "decisions/s", bound: bound.perSecond,
            boundName: "decisions without the rule lookup", p50Ms: cold.percentile(0.5),
            p99Ms: cold.percentile(0.99),
            fsyncP99Ms: folder.fsyncP99(bytes: 4 << 10),
            sample: warm.done, seconds: warm.seconds,
            details: [
                microseconds("warm_us", "with the rules in memory:", 1_000 / warm.perSecond),
                microseconds(
                    "weighed_us", "with 1,000 rules that apply to the caller:",
                    1_000 / weighed.perSecond),
                microseconds("cold_p50_us", "with the rules from the index: p50", cold, 0.5),
                microseconds("cold_p99_us", "with the rules from the index: p99", cold, 0.99),
                microseconds(
                    "stored_p50_us", "with the index not yet in the page cache: p50", stored, 0.5),
                microseconds("page_p50_us", "one 4 KiB page from disk: p50", page, 0.5),
            ])
    }

    /// Times decisions for new callers about random patients, whose rules are not yet in memory.
    private static func coldDecisions(
        _ rules: RuleTable, _ subjects: [Identifier], _ house: PolicyEnvironment,
        for duration: Duration, asking newQuestion: () -> AccessQuestion
    ) throws -> Latencies {
        var latencies = Latencies()
        let clock = ContinuousClock()
        let end = clock.now + duration
        while clock.now < end {
            let question = newQuestion()
            let subject = subjects[Int.random(in: subjects.indices)]
            let start = clock.now
            let rules = try rules.rules(of: subject, for: question.caller)
            try check(Access.decide(question, at: house, under: rules))
            latencies.add(clock.now - start)
        }
        return latencies
    }

    private static func microseconds(
        _ name: String, _ words: String, _ latencies: Latencies, _ part: Double
    ) -> BenchResult.Detail {
        microseconds(name, words, latencies.percentile(part))
    }

    private static func microseconds(
        _ name: String, _ words: String, _ milliseconds: Double
    ) -> BenchResult.Detail {
        .init(name: name, words: words, value: milliseconds * 1_000, unit: "µs")
    }

    /// Measures decisions where a thousand consents match the caller, and all but the last name a
    /// different record.
    private static func weigh(
        _ rules: RuleTable, _ question: AccessQuestion, _ house: PolicyEnvironment,
        for duration: Duration
    ) throws -> Measured {
        var random = SystemRandomNumberGenerator()
        let subject = Identifier(using: &random)
        let sources = (0..<consentsOfPatient).map { _ in
            Digest.sha256(Identifier(using: &random).bytes)
        }.sorted()
        try rules.put(
            sources.map { source in
                var rule = AccessRule(
                    .consent, source: source,
                    .init(.role(.practitioner, at: question.caller.member)))
                rule.provision.purposes = Choice([.treat])
                rule.records = [
                    source == sources.last ? question.record : Identifier(using: &random)
                ]
                return ([rule], source, subject)
            })
        return try rate(duration) {
            Access.decide(
                question, at: house, under: try rules.rules(of: subject, for: question.caller))
        }
    }

    /// Inserts the consents in the tables' key order, which is the fastest.
    private static func fill(
        _ rules: RuleTable, _ subjects: [Identifier], _ members: [Identifier]
    ) throws {
        var random = SystemRandomNumberGenerator()
        var number: UInt64 = 0
        for subject in subjects {
            try rules.put(
                (0..<consentsOfPatient).map { place in
                    number += 1
                    let bytes = withUnsafeBytes(of: number.bigEndian) { [UInt8]($0) }
                    let source =
                        Digest(bytes + Array(repeating: 0, count: 21) + bytes.suffix(3)) ?? .zero
                    let whom: AccessRule.Whom =
                        place % 2 == 0
                        ? .role(.practitioner, at: members[place / 2 % members.count])
                        : .people([Identifier(using: &random)])
                    return ([AccessRule(.consent, source: source, .init(whom))], source, subject)
                })
        }
    }

    private static func rate(
        _ duration: Duration, _ decide: () throws -> AccessDecision
    ) throws -> Measured {
        let clock = ContinuousClock()
        let start = clock.now
        var measured = Measured()
        while clock.now - start < duration {
            for _ in 0..<round { try check(decide()) }
            measured.done += round
        }
        measured.seconds = (clock.now - start).totalSeconds
        return measured
    }

    /// Throws unless a consent decided the access, since that is the path being measured.
    private static func check(_ decision: AccessDecision) throws {
        guard decision.step == .consent else {
            throw CommandFailure(
                .checkFailed, "not-decided", "a consent did not permit the access it grants",
                hint: "report this to the maintainers")
        }
    }
}
