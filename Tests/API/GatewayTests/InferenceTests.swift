import AccessAudit
import HTTPKit
import HTTPTypes
import Identity
import Testing

/// Nothing that somebody may not know of can be inferred. Two servers have the same records, one of
/// them has hidden ones besides: a nurse gets the same answers from both, to everything that would
/// find something. Then nothing is hidden any more, as at a server that leaks, and each question
/// finds it out.
@Suite struct InferenceTests {
    @Test func hiddenRecordsChangeNoAnswer() async throws {
        try await TestServer.with { full in
            try await TestServer.with { bare in
                let stage = try await InferenceStage(full, bare)
                try await stage.hide(by: .objection)
                try await tellsNothing(stage)
                try await receipts(stage)
                try await times(stage)
                try await stage.hide(by: .policy)
                try await tellsNothing(stage, except: Self.finding)
                try await stage.hide(by: .nothing)
                try await scopes(stage)
                try await leaks(stage)
            }
        }
    }

    /// Some questions tell the nurse nothing there, hidden or not. They find leaks all the same:
    /// where more has happened, and for the patient whose records are hidden.
    @Test func noQuestionIsAskedInVain() async throws {
        try await TestServer.with { full in
            try await TestServer.with { bare in
                let stage = try await InferenceStage(full, bare)
                let patient = try await stage.involvePatient()
                let questions = Question.all.filter { $0.tells != .nurse }
                for hiding in [InferenceStage.Hiding.objection, .policy] {
                    try await stage.hide(by: hiding)
                    for question in questions { try await tellsNothing(question, stage) }
                }
                try await stage.hide(by: .nothing)
                for question in questions where question.tells == .patient {
                    try await tells(question, stage, patient)
                }
                try await stage.misfile()
                for question in questions where question.path != Question.shares {
                    if case .nobody(let why) = question.tells {
                        // It succeeds, and says the same though nothing is hidden.
                        let answers = try await stage.answers(to: question, as: stage.nurse)
                        #expect(answers.full.hasPrefix("201") && !why.isEmpty, "\(answers.full)")
                        #expect(answers.full == answers.bare, "\(question.name)")
                    } else if question.tells == .nurseLater {
                        try await tells(question, stage, stage.nurse)
                    }
                }
                try await stage.share()
                let shares = try #require(questions.first { $0.path == Question.shares })
                try await tells(shares, stage, stage.nurse)
                try await stage.hide(by: .objection)
                try await tellsNothing(shares, stage)
            }
        }
    }

    private func tells(
        _ question: Question, _ stage: InferenceStage, _ key: WalletKey
    ) async throws {
        let answers = try await stage.answers(to: question, as: key)
        #expect(answers.full != answers.bare, "\(question.name) could not tell")
        #expect(!answers.full.hasPrefix("5"), "\(question.name): \(answers.full)")
    }

    private func tellsNothing(_ question: Question, _ stage: InferenceStage) async throws {
        let answers = try await stage.answers(to: question, as: stage.nurse)
        #expect(answers.full == answers.bare, "\(question.name)")
    }

    /// A clinician finds any patient whom only the policy hides, to give a reason or begin a visit.
    private static let finding = Set(
        Question.all.filter { question in
            [
                "/patients?q=leaf", "/patients?q=Q-1", "/patients?q=1985-11-02", "/patients/parent",
                "/chart-openings/parent", "/care/book?q=quentin", "/care/patients/parent/visit",
                "/care/patients/parent/appointment",
            ].contains(question.path)
        }.map(\.name))

    private func tellsNothing(_ stage: InferenceStage, except: Set<String> = []) async throws {
        let found = try await stage.differences().filter { !except.contains($0.key) }
        #expect(found.isEmpty, "\(found)")
    }

    /// An application that was let in for one patient, and for two kinds of records.
    private func scopes(_ stage: InferenceStage) async throws {
        var tokens: [Int: String] = [:]
        for side in [stage.full, stage.bare] {
            tokens[side.server.port] = try await side.server.token(for: "child", by: stage.nurse)
        }
        let found = try await stage.searches { .token(tokens[$0.server.port] ?? "") }
        #expect(found.isEmpty, "\(found)")
    }

    /// Where the node forgets what is hidden, each question shows it, and answers come too soon.
    private func leaks(_ stage: InferenceStage) async throws {
        var isSoon = false
        // Beside other tests, most answers take longer than the quantum anyway.
        for _ in 0..<5_000 where !isSoon {
            let took = try await time("GET", "/api/v1/proofs/Observation/never-was", stage)
            isSoon = took < ResponseTimeQuantizer.length
        }
        #expect(isSoon)
        let found = try await stage.differences()
        for name in try stage.telling() where found[name] == nil {
            Issue.record("\(name) could not tell")
        }
        let failed = found.filter { $0.value.hasPrefix("5") }
        #expect(failed.isEmpty, "\(failed)")
    }

    /// Whoever is told of their own reads can count receipts.
    private func receipts(_ stage: InferenceStage) async throws {
        for question in Question.all where question.body == nil && question.path.contains("parent")
        {
            guard !question.path.contains("{") else { continue }
            let left = try await stage.receipts(question, question.path)
            let usual = try await stage.receipts(
                question, question.path.replacing("parent", with: "nobody"))
            #expect(left == usual, "\(question.name)")
        }
        // Two at once leave two, whether they are there or not, and whosever they are.
        let batches = [
            ["Observation/parent-sugar", "Observation/nobody"],
            ["Observation/parent-sugar", "Condition/parent-virus"],
            ["Observation/nobody", "Task/nobody"],
        ]
        for urls in batches {
            let entries = urls.map { #"{"request":{"method":"GET","url":"\#($0)"}}"# }
            let batch = Question("POST", "/fhir", body: Family.bundle("batch", entries))
            #expect(try await stage.receipts(batch, batch.path) == 2, "\(urls)")
        }
        let scope = Question("GET", "/api/v1/erasures/scope?subject=child")
        #expect(try await stage.receipts(scope, scope.path) == 1)
        // And a live stream tells them of nothing, from the very beginning on.
        let lines = try await stage.full.server.stream(
            "/api/v1/inbox/events?seconds=0", as: .wallet(stage.nurse), after: "0.0.0")
        #expect(lines.contains { $0.hasPrefix("id: ") })
        #expect(!lines.contains { $0.hasPrefix("data: ") }, "\(lines)")
    }

    /// What is hidden and what never was are answered after the same time: both wait for a full
    /// step. One answer can be late by chance, and not all of them.
    private func times(_ stage: InferenceStage) async throws {
        for (method, before, hidden, after) in [
            ("GET", "/fhir/Observation/", "parent-sugar", ""),
            ("HEAD", "/fhir/Observation/", "parent-sugar", ""),
            ("GET", "/fhir/Observation/", "parent-sugar", "/_history"),
            ("GET", "/fhir/Observation/", "parent-sugar", "/_history/1"),
            ("DELETE", "/fhir/Observation/", "parent-sugar", ""),
            ("GET", "/fhir/Observation?_id=", "parent-sugar", ""),
            ("GET", "/fhir/Binary/", "parent-scan", ""),
            ("GET", "/api/v1/proofs/Observation/", "parent-sugar", ""),
            ("GET", "/patients/", "parent", ""),
            ("GET", "/patients/child/records/Observation/", "parent-sugar", ""),
        ] {
            for id in [hidden, "never-was"] {
                let took = try await time(method, before + id + after, stage)
                #expect(took >= ResponseTimeQuantizer.length, "\(method) \(before)\(id)\(after)")
            }
        }
        for id in ["parent-sugar", "never-was"] {
            let entry = #"{"request":{"method":"GET","url":"Observation/\#(id)"}}"#
            let took = try await time(
                "POST", "/fhir", stage, json: Family.bundle("batch", [entry]))
            #expect(took >= ResponseTimeQuantizer.length, "a batch with \(id)")
        }
    }

    private func time(
        _ method: String, _ path: String, _ stage: InferenceStage, json: String? = nil
    ) async throws -> Duration {
        let start = ContinuousClock.now
        _ = try await stage.full.server.send(
            method, path, as: .wallet(stage.nurse),
            headers: json == nil ? [] : [("content-type", "application/fhir+json")],
            body: json.map { Array($0.utf8) })
        return ContinuousClock.now - start
    }

    /// What the gateway learns joins the questions, or is named among what they are not about.
    @Test func everyRouteIsAskedOrStandsApart() throws {
        let searches = try Probes(Family().entries).all.map { ("GET", "/fhir/\($0.url)") }
        var asked: Set<String> = []
        for (method, path) in Question.all.map({ ($0.method, $0.path) }) + searches + [
            ("POST", "/fhir")
        ] {
            let method = try #require(HTTPRequest.Method(method))
            let match = RouteTable.standard.match(method, path: String(path.prefix { $0 != "?" }))
            if case .found(let route, _) = match { asked.insert(route.operation) }
        }
        #expect(asked.intersection(Question.apart) == [])
        #expect(asked.union(Question.apart) == RouteTable.standard.operations)
    }
}
