import AccessAudit
import AccessPolicy
@testable import BulkExport
import CairnServer
import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Synchronization
import Testing

/// Export jobs at a node whose workers and clock the test controls.
@Suite struct BulkExportJobTests {
    private struct Stage {
        let node: CairnNode
        let ahead: TestServer.Ahead
        let requester: AccessRequest

        var folder: String { node.configuration.directory.path + "/export-jobs" }

        /// Queues an export that has an error file and nothing else.
        func start() throws -> ExportJob {
            let request = try ExportRequest(
                [("_type", "Nothing")], isAboutPatients: false, isLenient: true)
            return try node.exports.start(request, by: requester, url: "", base: "")
        }

        func has(_ job: ExportJob) -> Bool {
            (try? node.exports.job("\(job.id)", of: requester.caller)) != nil
        }
    }

    /// Opens a node with an earlier release's export and a damaged job. It does not run yet.
    private func withStage(_ body: (Stage) async throws -> Void) async throws {
        let folder = FileManager.default.temporaryDirectory.path + "/export-\(UUID())"
        defer { FileSystem.removeTree(folder) }
        let directory = DataDirectory(folder)
        let ahead = TestServer.Ahead()
        func open() async throws -> CairnNode {
            try await CairnNode.open(
                NodeConfiguration(directory: directory, reserveBytes: 1 << 20)
            ) { UInt64(Date().timeIntervalSince1970 * 1_000) + ahead.ms.load(ordering: .relaxed) }
        }
        try await open().close()
        try FileSystem.makeDirectory(folder + "/exports/left", mode: 0o700)
        try FileSystem.write([1], to: folder + "/exports/left/1", mode: 0o600)
        let damaged = folder + "/export-jobs/" + String(repeating: "1", count: 32)
        try FileSystem.makeDirectory(folder + "/export-jobs", mode: 0o700)
        try FileSystem.write([1], to: damaged, mode: 0o600)
        let node = try await open()
        #expect(!FileSystem.exists(folder + "/exports") && !FileSystem.exists(damaged))
        let wallet = try WalletFile.read(directory.administratorWallet).unlock(passphrase: nil)
        let caller = Caller(
            person: wallet.person, member: node.identity.member, roles: [.practitioner],
            tier: .ownKey, key: nil, evidence: .zero)
        let requester = AccessRequest(caller, purpose: .treat, workstation: "test")
        try await body(Stage(node: node, ahead: ahead, requester: requester))
        try node.close()
    }

    private func eventually(_ condition: () -> Bool) async throws {
        for _ in 0..<1_000 where !condition() { try await Task.sleep(for: .milliseconds(20)) }
        #expect(condition())
    }

    @Test func aFinishedJobExpiresWithItsFiles() async throws {
        try await withStage { stage in
            let node = stage.node
            async let running: Void = node.run()
            do {
                defer { node.stop() }
                let job = try stage.start()
                try await eventually { job.expiresMs != nil }
                stage.ahead.turn(toMinutes: 24 * 60 - 1)
                node.exports.removeExpired()
                #expect(stage.has(job) && FileSystem.exists("\(stage.folder)/\(job.id)"))
                stage.ahead.turn(toMinutes: 24 * 60)
                try await eventually { !FileSystem.exists("\(stage.folder)/\(job.id)") }
                #expect(!stage.has(job))
            }
            try await running
        }
    }

    @Test func jobsAndFilesKeepToTheirLimits() async throws {
        try await withStage { stage in
            var jobs = try (0..<ExportLimits.unfinishedPerPersonMax).map { _ in try stage.start() }
            #expect(#expect(throws: NodeError.self) { try stage.start() }?.code == .busy)

            var writer = ExportWriter(jobs[1], .output, type: "Basic")
            let id = stage.node.identity.node
            let row = VersionRow(
                record: id, type: "Basic", fhirID: "x", version: 7, deleted: false,
                lastUpdatedMs: 0, locator: id)
            for _ in 0...ExportLimits.fileResourcesMax {
                try writer.append(row, sizeBytes: 3)
            }
            try writer.finishFile()
            for job in jobs { try job.complete() }
            guard case .complete(let files) = jobs[1].status else { throw CancellationError() }
            #expect(files.map(\.lines) == [ExportLimits.fileResourcesMax, 1])
            #expect(try jobs[1].versions(in: files[1]).map(\.version) == [7])

            while jobs.count <= ExportLimits.keptPerPersonMax {
                jobs.append(try stage.start())
                try jobs.last?.complete()
            }
            #expect(!stage.has(jobs[0]) && jobs.dropFirst().allSatisfy(stage.has))
        }
    }

    @Test func anErasureStopsAJobThatIsWritingTheRecord() async throws {
        try await withStage { stage in
            let job = try stage.start()
            let other = try stage.start()
            let record = stage.node.identity.node
            job.willOpen(record)
            try stage.node.exports.erase([record], for: .zero)
            #expect(throws: CancellationError.self) { try job.report(resources: 1) }
            #expect(throws: NodeError.self) { try job.complete() }
            #expect(try FileSystem.names(in: stage.folder) == ["\(other.id)"])
            try other.report(resources: 1)
        }
    }
}
