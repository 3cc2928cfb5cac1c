import ClientKit
@testable import NodeHost
import FeatureKit
import Foundation
import HTTPKit
import Logging
import NIOCore
import NodeSupport
import SearchIndex
import Testing

@Suite struct RetryMonitoringTests {
    @Test func aFailingJobIsLoggedAndMeasuredWithoutPatientData() async throws {
        try await TestServer.with { server in
            let queue = RetryQueue<String>("letters", server.node.services, warnsAfter: .zero)
            let path = server.logPath + "-retries"
            let sink = LogSink(path: path, echoesToStderr: false)
            var logger = RetryStatusLogger(
                logger: JSONLogHandler.logger("t", sink: sink, clock: { 0 }), server.node)
            func lines() throws -> [Substring] {
                try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n")
                    .filter { $0.contains("letters") }
            }
            func expectGauges(jobs: Int, failures: Int) async throws {
                let metrics = try await server.send("GET", "/metrics").text
                #expect(metrics.contains("cairn_retry_failing_jobs{queue=\"letters\"} \(jobs)\n"))
                #expect(metrics.contains("cairn_retry_failures{queue=\"letters\"} \(failures)\n"))
                let health = try await server.send("GET", "/readyz").text
                #expect(health.contains("letters: failing") == (jobs > 0))
                #expect(!(metrics + health).contains("secret"))
            }

            let errors: [String: any Error] = [
                "secret-1": NodeError(
                    .badRequest, #"Patient/secret-id has the name "secret \"secret\" name" twice"#),
                "secret-2": DecodingError.dataCorrupted(
                    .init(codingPath: [], debugDescription: "secret diagnosis")),
            ]
            // Reasons that alternate are logged once each.
            for job in ["secret-1", "secret-2", "secret-1", "secret-2"] {
                await queue.attempt(job) { if let error = errors[job] { throw error } }
                logger.logChanges()
            }
            try await expectGauges(jobs: 2, failures: 4)
            let warnings = try lines()
            try #require(warnings.count == 2)
            #expect(warnings.allSatisfy { $0.contains("a job failed; retrying") })
            #expect(warnings[0].contains("has the name") && warnings[1].contains("dataCorrupted"))
            #expect(!warnings.joined().contains("secret"), "\(warnings)")

            for job in errors.keys { await queue.attempt(job) {} }
            for _ in 0..<2 { logger.logChanges() }
            try await expectGauges(jobs: 0, failures: 4)
            #expect(try lines().dropFirst(2).map { $0.contains("no job fails any more") } == [true])
        }
    }

    @Test func aFailureWithAFallbackIsLoggedOnceWithoutPatientData() {
        // Other tests' servers empty the process's buffer.
        FailureLog.$buffer.withValue(FailureLog.Buffer()) {
            for _ in 0..<2 {
                let value: Int? = FailureLog.attempt("reading a letter") {
                    throw NodeError(.damaged, "Patient/secret cannot be opened")
                }
                #expect(value == nil)
            }
            #expect(FailureLog.attempt("reading a letter") { 7 } == 7)
            #expect(FailureLog.take().map(\.why) == ["Patient/… cannot be opened"])
        }
    }

    @Test func aReasonNamesTheCauseAndNoContent() async {
        struct Unknown: Error { let content = ["secret"] }
        let queue = RetryQueue<Int>("letters", FeatureServices())
        let causes: [(any Error, String)] = [
            (IOError(errnoCode: ECONNREFUSED, reason: "connect"), "Connection refused"),
            (PeerError.unreachable(server: "b:1", cause: "no route"), "from b:1: no route"),
            (IndexError.full, IndexError.full.description),
            (Unknown(), "Unknown"),
            (CocoaError(.fileReadCorruptFile, userInfo: ["value": "secret"]), "CocoaError"),
        ]
        for (error, cause) in causes {
            await queue.attempt(0) { throw error }
            let reason = queue.status.lastError ?? ""
            #expect(reason.contains(cause) && !reason.contains("secret"), "\(reason)")
        }
    }
}
