import CairnServer
import FHIR
import FeatureKit
import Foundation
import LedgerRuntime
import NodeSupport
import Proofs
import Reindexing
import Testing

extension TestServer {
    /// Waits until reindexing is in some state; by default, until it is over.
    func awaitReindexing(_ isSo: (ReindexStatus) -> Bool = { $0.percent == nil }) async throws {
        for _ in 0..<3_000 where try !isSo(node.reindexStatus) {
            try await Task.sleep(for: .milliseconds(20))
        }
        let status = try node.reindexStatus
        let isReached = isSo(status)
        try #require(isReached, "\(status.waitingRecords) waiting, \(status.lostRecords) lost")
    }

    /// Expects each search to find these ids, in any order.
    func expectMatches(_ cases: KeyValuePairs<String, [String]>) async throws {
        for (search, ids) in cases {
            #expect(try await invoke(search).entryIDs.sorted() == ids.sorted(), "\(search)")
        }
    }
}

/// A data directory that outlasts its servers.
final class KeptNode {
    let url = FileManager.default.temporaryDirectory.appending(path: "kept-\(UUID().uuidString)")

    deinit { try? FileManager.default.removeItem(at: url) }

    func serve<Result>(_ body: (TestServer) async throws -> Result) async throws -> Result {
        try await TestServer.withStop(in: url) { server, _ in try await body(server) }
    }

    /// What `cairn verify --data` finds about the index; all else must be undamaged.
    func verifyIndex() async throws -> [String] {
        let report = try await DataVerifier(DataDirectory(url.path), features: StandardFeatures.all)
            .run()
        #expect(report.isSound, "\(report.findings.prefix(5))")
        return report.findings.filter { $0.part == "index" }.map(\.reason)
    }

    func move(_ name: String, to other: String) throws {
        try? FileManager.default.removeItem(at: url.appending(path: other))
        try FileManager.default.moveItem(
            at: url.appending(path: name), to: url.appending(path: other))
    }
}
