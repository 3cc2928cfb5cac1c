import Foundation
import TestSupport
import Testing

@testable import Backup

/// What a continuous backup gives back after an erasure, an attack or damage.
@Suite struct BackupHistoryTests {
    private let folder: TempFolder
    private let site: BackedUpNode

    init() throws {
        folder = try TempFolder("history")
        site = try BackedUpNode(in: folder, to: folder.path + "/backup", ["--backup-wait"])
    }

    /// The statuses with which a drill answers for some references, or ids of Patients.
    private func drill(_ options: [String] = [], exit: Int32 = 0, _ ids: String...) async throws
        -> [Int]
    {
        // An existing directory, as a package or a mount point has.
        let data = "\(folder.path)/drill-\(UUID())"
        try FileManager.default.createDirectory(
            atPath: data + "/lost+found", withIntermediateDirectories: true)
        let restored = try await site.restore(into: data, ["--drill"] + options)
        try #require(restored.exit == exit, "\(restored)")
        let server = try await RunningServer.start(data, arguments: site.node.settings.arguments)
        let client = try await server.client()
        let refused = try await client.put(resource: "Patient/drill")
        #expect(refused.status == 503 && refused.text.contains("drill"), "\(refused)")
        var statuses = [Int]()
        for id in ids {
            let reference = id.contains("/") ? id : "Patient/\(id)"
            statuses.append(try await client.get("/fhir/\(reference)").status)
        }
        #expect(try await server.stop().exit == 0)
        return statuses
    }

    @Test func historyOutlastsAnErasureAndRansomware() async throws {
        try await site.node.start()
        try await site.setUp()
        let client = try await site.node.client()
        for id in ["kept", "erased"] { try await client.put(resource: "Patient/\(id)") }
        func file(under patient: String) async throws {
            let answer = try await client.put(
                resource: "Condition/moved", #""subject":{"reference":"Patient/\#(patient)"}"#)
            try #require(answer.status < 300, "\(answer)")
        }
        try await file(under: "erased")
        let before = Date().formatted(Date.ISO8601FormatStyle(includingFractionalSeconds: true))
        try await client.put(resource: "Patient/other")
        try await file(under: "other")
        let generations = try site.objects(.generation)
        try await site.erase("Patient/erased")
        #expect(try generations.isDisjoint(with: site.objects(.generation)))
        try await client.put(resource: "Patient/later")

        let segment = try #require(
            try FileManager.default.contentsOfDirectory(atPath: site.data + "/chain").max())
        let file = try FileHandle(forUpdating: URL(filePath: "\(site.data)/chain/\(segment)"))
        let size = try file.seekToEnd()
        try file.seek(toOffset: 0)
        try file.write(contentsOf: Data(repeating: 0x41, count: Int(size)))
        try await site.expect("backup", "damaged on this machine")
        try await site.node.kill()

        #expect(try await drill([], "kept", "later", "Condition/moved") == [200, 200, 200])
        #expect(
            try await drill(["--until", before], "kept", "erased", "later", "Condition/moved")
                == [200, 404, 404, 404])
        let early = try await site.restore(
            into: site.data + "2", ["--until", "2020-01-01T00:00:00Z"])
        #expect(early.exit != 0 && early.stderr.contains("history begins at"), "\(early)")
    }

    @Test(.enabled(if: EtcdNetwork.isPossible, "etcd is not installed"))
    func anEarlierPointLacksWhatAnotherPrimaryErased() async throws {
        let member = try await ReplicatedMember.start { first in
            try await first.stop()
            try await first.start(["--backup-to", site.target, "--backup-wait"])
            try await first.client().waitUntilItWrites()
        }
        let one = try await member.first.client()
        func file(under patient: String) async throws {
            try await one.put(resource: "Patient/\(patient)")
            let answer = try await one.put(
                resource: "Condition/moved", #""subject":{"reference":"Patient/\#(patient)"}"#)
            try #require(answer.status < 300, "\(answer)")
        }
        try await one.waitUntilItWrites()
        try await one.put(resource: "Patient/kept")
        try await file(under: "erased")
        let before = Date().formatted(Date.ISO8601FormatStyle(includingFractionalSeconds: true))
        try await file(under: "other")

        let second = member.second
        let switched = try await CairnBinary.run([
            "network", "switchover", "--data", second.settings.data,
        ])
        try #require(switched.exit == 0, "\(switched)")
        try await member.expect(second, "role: primary; 1 of 1")
        let two = HTTPClient(url: second.url, token: one.token)
        try await two.waitUntilItWrites()
        try await BackedUpNode(node: second).erase("Patient/erased")
        #expect(try await two.put(resource: "Patient/later").status == 201)
        for node in [member.first, second] { try await node.kill() }

        try FileManager.default.copyItem(
            atPath: second.settings.data + "/recovery.key", toPath: site.key)
        let data = folder.path + "/drill"
        let restored = try await site.restore(into: data, ["--drill", "--until", before])
        try #require(restored.exit == 0, "\(restored)")
        let server = try await RunningServer.start(data, arguments: member.first.settings.arguments)
        let client = try await server.client()
        #expect(try await client.get("/fhir/Patient/kept").status == 200)
        for reference in ["Patient/erased", "Condition/moved"] {
            #expect(try await client.get("/fhir/\(reference)").status == 404, "\(reference)")
        }
        #expect(try await server.stop().exit == 0)
    }

    @Test(.soak) func allBeforeADamagedObjectIsRestoredAndTheNodeRepairsIt() async throws {
        try await site.node.start()
        try await site.setUp()
        let client = try await site.node.client()
        try await client.put(resource: "Patient/first")
        let earlier = try site.objects(.commit)
        try await client.put(resource: "Patient/second")
        let second = try site.objects(.commit).subtracting(earlier)
        try await client.put(resource: "Patient/third")
        try await site.node.stop()

        let newest = try #require(try site.objects(.commit).max())
        try FileManager.default.moveItem(atPath: newest, toPath: folder.path + "/newest")
        #expect(try await drill(exit: 1, "first", "second") == [200, 200])
        try FileManager.default.moveItem(atPath: folder.path + "/newest", toPath: newest)
        for path in try site.objects(.generation).union(site.objects(.snapshotEnd)) {
            try Data().write(to: URL(filePath: path))
        }
        #expect(try await drill([], "third") == [200])
        for path in second { try Data().write(to: URL(filePath: path)) }
        #expect(try await drill(exit: 1, "first", "second", "third") == [200, 404, 404])
        #expect(try await site.verify().exit == 1)

        try await site.node.start()
        try await site.expect("backup", "damage")
        try await client.waitUntilItWrites()
        #expect(try await site.verify().exit == 0)
        let middle = try #require(try site.objects(.commit).max())
        try await client.put(resource: "Patient/fourth")
        try FileManager.default.removeItem(atPath: middle)
        try await site.expect("backup", "is missing")
    }

    @Test(.soak) func aLongLogExpiresAfterItsDaysAndADamagedBlobIsReplaced() async throws {
        let clock = try await SetClock()
        var settings = site.node.settings
        settings.arguments += ["--backup-keep", "2"]
        settings.environment = clock.environment
        let node = MemberNode(name: "Hospital", settings)
        try await node.start()
        try await BackedUpNode(node: node).setUp()
        // Each write is a round, and a folder has 4,096 of them.
        for number in 0..<4_200 { try await node.client().put(resource: "Patient/p\(number)") }
        let rounds = site.target + "/continuous/rounds"
        #expect(try FileManager.default.contentsOfDirectory(atPath: rounds).count == 2)
        #expect(try await drill([], "p0", "p4199") == [200, 200])

        let start = Date()
        var client = try await node.client()
        for day in 1...4 {
            let snapshots = try site.objects(.snapshotEnd)
            try clock.set(Int64(day) * 25 * 3_600)
            try await Network.eventually("the snapshot of day \(day)") {
                (try !site.objects(.snapshotEnd).isSubset(of: snapshots), node.log)
            }
            let token = try await clock.run(["token"], at: node.server()).stdout
            client = HTTPClient(url: node.url, token: token.trimmingCharacters(in: .newlines))
            #expect(try await client.put(resource: "Patient/d\(day)").status == 201)
        }
        try await Network.eventually("the first days are deleted") {
            (try FileManager.default.contentsOfDirectory(atPath: rounds).count == 1, node.log)
        }
        func until(hours: Double) -> [String] {
            ["--until", (start + hours * 3_600).ISO8601Format()]
        }
        #expect(try await drill(until(hours: 60), "p0", "d2", "d3") == [200, 200, 404])
        let expired = try await site.restore(into: site.data + "2", until(hours: 30))
        #expect(expired.stderr.contains("history begins at"), "\(expired)")

        let blobs = site.target + "/continuous/blobs/"
        for name in try FileManager.default.subpathsOfDirectory(atPath: blobs) where name.count > 62
        {
            try Data("rotten".utf8).write(to: URL(filePath: blobs + name))
        }
        try await client.wait("/api/v1/checks", for: "was altered")
        try await Network.eventually("the blobs are replaced", seconds: 180) {
            _ = try await client.get("/api/v1/checks")
            let restored = try await site.restore(into: "\(site.data)-\(UUID())", ["--drill"])
            return (restored.exit == 0, "\(restored)")
        }
    }

    @Test(.soak) func aRestoredCopyTakesOverOnlyFromASilentOwner() async throws {
        try await site.node.start()
        try await site.setUp()
        let client = try await site.node.client()
        let copy = folder.path + "/copy"
        #expect(try await site.restore(into: copy).exit == 0)
        let refused = try await RunningServer.spawn(copy, arguments: site.node.settings.arguments)
            .result(timeoutSeconds: 90)
        #expect(refused.exit != 0 && refused.stderr.contains("another copy"), "\(refused)")
        #expect(try await client.put(resource: "Patient/a").status == 201)

        try await site.destroy()
        #expect(try await site.restore(into: site.data).exit == 0)
        try await site.node.start()
        try await client.waitUntilItWrites()
        #expect(try await client.get("/fhir/Patient/a").status == 200)

        let forced = try await RunningServer.start(
            copy, arguments: site.node.settings.arguments + ["--take-over"])
        try await forced.client().waitUntilItWrites()
        try await site.expect("backup", "not current")
        #expect(try await client.put(resource: "Patient/b").status == 503)
        #expect(try await forced.stop().exit == 0)
        #expect(try await site.verify().stderr.contains("outdated"))
    }

    @Test(.soak, arguments: ["locked", "append-only"])
    func aBucketThatDeletesNothingKeepsWorking(kind: String) async throws {
        let script = CairnBinary.repository.appending(path: "Scripts/locked-s3-server.sh").path
        let port = try Network.freePort()
        let service = try ChildProcess(script, [folder.path, "\(port)"])
        defer { service.signal(SIGTERM) }
        try await Network.eventually("the buckets exist", seconds: 300) {
            (service.stdout.contains("ready"), service.stderr)
        }
        func target(as account: String) -> String {
            "s3://\(kind)/cairn?endpoint=http://127.0.0.1:\(port)"
                + "&credentials=\(folder.path)/\(account)"
        }
        let site = try BackedUpNode(in: folder, to: target(as: kind), ["--backup-wait"])
        for start in 1...3 {
            try await site.node.start()
            try await site.setUp()
            #expect(try await site.node.client().put(resource: "Patient/p\(start)").status == 201)
            if start < 3 { try await site.node.stop() }
        }
        let outcome = try await site.erase("Patient/p1")
        #expect(
            outcome.contains(kind == "locked" ? "it is locked until" : "backup prune"), "\(outcome)"
        )
        if kind == "append-only" {
            try await site.expect("backup", "may not delete older keys")
            let pruned = try await CairnBinary.run([
                "backup", "prune", "--from", target(as: "locked"), "--data", site.data,
            ])
            #expect(pruned.exit == 0, "\(pruned)")
        }
        try await site.destroy()
        try await site.restore()
        let client = try await site.node.client()
        #expect(try await client.get("/fhir/Patient/p3").status == 200)
        #expect(try await client.get("/fhir/Patient/p1").status == 404)
    }
}
