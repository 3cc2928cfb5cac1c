import Backup
import Foundation
import NodeSupport
import TestSupport
import Testing

/// Changes of a member's primary, while it is written to and backed up.
@Suite("Failover", .serialized, .enabled(if: EtcdNetwork.isPossible, "etcd is not installed"))
struct FailoverTests {
    private enum Fault: CaseIterable {
        /// The primary is killed, and its machine returns after later writes.
        case crash
        /// The primary hangs, and wakes in the belief that it still writes the backup.
        case pause
        /// The primary is killed, and so is its successor before that has finished a snapshot.
        case crashTwice
        case switchoverAtPrimary, switchoverAtReplica
    }

    /// A client that writes at any node of the member.
    private struct Load: Sendable {
        let token: String?
        let acknowledged = Acknowledged()

        /// Returns whether the write was acknowledged.
        @discardableResult
        func write(at node: MemberNode) async -> Bool {
            let id = UUID().uuidString
            let body = Data(#"{"resourceType":"Patient","id":"\#(id)"}"#.utf8)
            let answer = try? await HTTPClient(url: node.url, token: token)
                .send("PUT", "/fhir/Patient/\(id)", body, timeoutSeconds: 20)
            guard answer?.status == 201 else { return false }
            acknowledged.add(Acknowledged.Version(path: "Patient/\(id)", content: body))
            return true
        }

        func run(at node: MemberNode) async {
            while (try? await Task.sleep(for: .milliseconds(100))) != nil { await write(at: node) }
        }

        func waitUntilItWrites(at node: MemberNode) async throws {
            try await Network.eventually("\(node.name) writes", seconds: 120) {
                (await write(at: node), node.log)
            }
        }
    }

    private func network(_ arguments: String..., at node: MemberNode) async throws -> CommandResult
    {
        try await CairnBinary.run(["network"] + arguments + ["--data", node.settings.data])
    }

    @Test(.soak) func oneRestoreHasEveryAcknowledgedWriteAfterFailovers() async throws {
        for await test in Soak.cases(usual: 1, long: 12, seconds: 600) {
            var random = test.random
            // Only the first node is ever told of the backup, and only once.
            let member = try await ReplicatedMember.start { first in
                try await first.stop()
                try await first.start([
                    "--backup-to", first.settings.data + ".backup", "--backup-wait",
                ])
                try await first.client().waitUntilItWrites()
            }
            let load = Load(token: try await member.first.client().token)
            let faults: [Fault] =
                Soak.isOn
                ? (0..<2).compactMap { _ in Fault.allCases.randomElement(using: &random) }
                : [
                    .crash,
                    Bool.random(using: &random) ? .switchoverAtPrimary : .switchoverAtReplica,
                ]
            try await changeSiteFiles(member)
            var nodes = [member.first, member.second]
            try await withThrowingTaskGroup(of: Void.self) { group in
                for node in nodes { group.addTask { await load.run(at: node) } }
                defer { group.cancelAll() }
                for fault in faults {
                    for _ in 0...Int.random(in: 0..<5, using: &random) {
                        try await load.waitUntilItWrites(at: nodes[0])
                    }
                    try await cause(fault, from: nodes[0], to: nodes[1], member, load)
                    nodes.reverse()
                    try await expectSiteFiles(at: nodes[0])
                }
                try await writesWaitForTheBackup(at: nodes[0], member, load)
                for node in nodes { try await node.kill() }
            }
            let lost = try await lostInADrill(member, load)
            #expect(lost == [], "\(faults), \(test)")
        }
    }

    /// Changes them at the first node, and returns once its replica runs with them.
    private func changeSiteFiles(_ member: ReplicatedMember) async throws {
        let add = ["client", "add", "charts", "--redirect", "https://charts.example/", "--data"]
        let refused = try await CairnBinary.run(add + [member.second.settings.data])
        #expect(refused.exit == 2 && refused.stderr.contains("is a replica"), "\(refused)")
        let added = try await CairnBinary.run(add + [member.first.settings.data])
        try #require(added.exit == 0, "\(added)")

        // No node starts with the first version.
        let rules = URL(filePath: member.first.settings.data + "/sensitivity.txt")
        try Data("hiv\n".utf8).write(to: rules, options: .atomic)
        try await member.expect(member.second, "has not copied the primary's sensitivity.txt")
        try Data("hiv https://hospital.example/lab Q7\n".utf8).write(to: rules, options: .atomic)
        try await Network.eventually("the replica restarts") {
            let log = member.second.log
            return (log.contains(/(?s)sensitivity.txt has changed.*stopped/), log)
        }
        try await member.expect(member.second, "role: replica; in sync")
    }

    private func expectSiteFiles(at primary: MemberNode) async throws {
        let clients = try await CairnBinary.run(["client", "list", "--data", primary.settings.data])
        #expect(clients.stdout.contains("charts"), "\(clients)")
        // Each node logs in with the wallet in its own directory.
        let client = try await primary.client()
        let id = UUID().uuidString
        try await client.put(resource: "Patient/\(id)")
        try await client.put(
            resource: "Observation/\(id)",
            #""status":"final","subject":{"reference":"Patient/\#(id)"},"code":{"coding":"#
                + #"[{"system":"https://hospital.example/lab","code":"Q7"}]}"#)
        let read = try await client.get("/fhir/Observation/\(id)")
        #expect(read.headers["cairn-sensitivity"] == "hiv", "\(read)")
    }

    /// Returns once `new` is the primary and writes, and `old` is its replica.
    private func cause(
        _ fault: Fault, from old: MemberNode, to new: MemberNode, _ member: ReplicatedMember,
        _ load: Load
    ) async throws {
        switch fault {
        case .crash, .crashTwice: try await old.kill()
        case .pause: try old.server().signal(SIGSTOP)
        case .switchoverAtPrimary, .switchoverAtReplica:
            let result = try await network(
                "switchover", at: fault == .switchoverAtPrimary ? old : new)
            try #require(result.exit == 0, "\(result)\n\(old.log)\n\(new.log)")
        }
        try await member.expect(new, "role: primary")
        if fault == .crashTwice {
            try await new.kill()
            try await new.start()
        }
        try await load.waitUntilItWrites(at: new)
        if fault == .pause { try old.server().signal(SIGCONT) }
        if !old.isRunning { try await old.start() }
        try await member.expect(old, "role: replica; in sync")
        try await member.expect(new, "role: primary; 1 of 1")
    }

    /// With the target gone for all nodes, writes are refused and the primary keeps its role.
    private func writesWaitForTheBackup(
        at primary: MemberNode, _ member: ReplicatedMember, _ load: Load
    ) async throws {
        let target = member.first.settings.data + ".backup"
        let replica = primary === member.first ? member.second : member.first
        try primary.server().signal(SIGSTOP)
        try FileManager.default.moveItem(atPath: target, toPath: target + ".away")
        try primary.server().signal(SIGCONT)
        #expect(await !load.write(at: primary))
        let refused = try await network("switchover", at: replica)
        #expect(refused.exit == 3 && refused.stderr.contains("target is empty"), "\(refused)")
        try primary.server().signal(SIGSTOP)
        // A write that was under way may have made its folder anew.
        try? FileManager.default.removeItem(atPath: target)
        try FileManager.default.moveItem(atPath: target + ".away", toPath: target)
        try primary.server().signal(SIGCONT)
        try await load.waitUntilItWrites(at: primary)
    }

    /// Restores the member's backup with the replica's copy of the recovery sheet. The drill gets
    /// production's options, and etcd still runs.
    private func lostInADrill(_ member: ReplicatedMember, _ load: Load) async throws -> [String] {
        let data = member.network.folder.path + "/drill"
        let restored = try await CairnBinary.run([
            "restore", "--from", member.first.settings.data + ".backup", "--offline-key",
            member.second.settings.data + "/recovery.key", "--data", data, "--drill",
        ])
        try #require(restored.exit == 0, "\(restored)")
        let drill = try await RunningServer.start(data, arguments: member.first.settings.arguments)
        #expect(try seccompFilters(of: "\(drill.pid)") > seccompFilters(of: "self"))
        // It logs in with the restored wallet.
        let lost = try await load.acknowledged.problems(drill.client())
        #expect(try await drill.stop().exit == 0)
        return lost
    }

    private func seccompFilters(of process: String) throws -> Int {
        let file = try #require(FileHandle(forReadingAtPath: "/proc/\(process)/status"))
        let status = String(decoding: try file.readToEnd() ?? Data(), as: UTF8.self)
        return try #require(status.firstMatch(of: /Seccomp_filters:\s*(\d+)/).flatMap { Int($0.1) })
    }

    /// The holders are too few, so each node that tries to hand out its keys says so.
    @Test func onlyThePrimaryKeepsTheEscrowAndItsSuccessorGoesOn() async throws {
        let member = try await ReplicatedMember.start { _ in }
        let first = member.first
        let second = member.second
        let refused = try await CairnBinary.run(["escrow", "end", "--data", second.settings.data])
        #expect(refused.exit == 2 && refused.stderr.contains("is a replica"), "\(refused)")
        let files = [first, second].map { EscrowFiles(DataDirectory($0.settings.data)) }
        let holders = [member.clinic, first, second].map(\.peerURL)
        _ = try files[0].plan(holders, threshold: 2, nowMs: 1)
        try await Network.eventually("the replica has the plan and its state") {
            (try files[1].plan()?.holders == holders && files[1].state() != nil, second.log)
        }
        let attempt = "key escrow has not reached all holders"
        #expect(!second.log.contains(attempt))
        try await first.kill()
        try await Network.eventually("the new primary turns to the holders") {
            (second.log.contains(attempt), second.log)
        }

        // A plan that only the replica has was ended while that was away, unless the node is from a
        // release that did not replicate it.
        for isUpgraded in [false, true] {
            try files[1].end()
            if isUpgraded {
                _ = try files[0].plan(holders, threshold: 2, nowMs: 2)
                try FileManager.default.removeItem(
                    atPath: first.settings.data + "/keys/escrow.replicated")
            }
            try await first.start()
            try await member.expect(first, "role: replica; in sync")
            let havePlan = try files.map { try $0.plan()?.holders == holders }
            #expect(havePlan == [isUpgraded, isUpgraded])
            try await first.stop()
        }
    }

    @Test(.soak) func aFullPrimaryHandsOverAndSettingsOutlastAForcedFailover() async throws {
        let member = try await ReplicatedMember.start { _ in }
        let first = member.first
        let second = member.second
        let load = Load(token: try await first.client().token)
        let needless = try await network("failover", at: second)
        #expect(needless.exit == 3 && needless.stderr.contains("has a primary"), "\(needless)")
        #expect(try await network("require-replica", "on", at: second).exit == 2)

        // No disk has as much as this reserve.
        try member.network.folder.write(Data(#"{"reserveMiB":1000000}"#.utf8), to: "full.json")
        for node in [second, first] { try await node.stop() }
        let backends = [first, second].map { URL(filePath: $0.settings.data + "/providers.json") }
        let before = try Data(contentsOf: backends[0])
        let changed = Data(#"{"scrubDays":9,"#.utf8) + before.dropFirst()
        try changed.write(to: backends[0])
        try await first.start(["--config", member.network.folder.path + "/full.json"])
        try await second.start()
        #expect(try Data(contentsOf: backends[1]) == changed)
        #expect(try Data(contentsOf: backends[1].appendingPathExtension("replaced")) == before)
        try await member.expect(second, "role: primary; 1 of 1")
        try await load.waitUntilItWrites(at: second)
        let unfit = try await network("switchover", at: first)
        #expect(unfit.exit == 3 && unfit.stderr.contains("cannot take over"), "\(unfit)")

        #expect(try await network("require-replica", "on", at: second).exit == 0)
        try await load.waitUntilItWrites(at: second)
        try await first.stop()
        try await member.expect(second, "writes are refused")
        try await second.kill()
        let waiting = try first.spawn()
        try await Network.eventually("it waits for an order") {
            (waiting.stderr.contains("cairn network failover"), waiting.stderr)
        }
        let forced = try await network("failover", at: first)
        try #require(forced.exit == 0, "\(forced)\n\(waiting.stderr)")
        try await first.adopt(waiting)
        try await member.expect(first, "writes are refused")
        #expect(await !load.write(at: first))
        try await second.start()
        try await load.waitUntilItWrites(at: first)
        #expect(try await load.acknowledged.problems(first.client()) == [])

        // A wallet that is moved away from the primary leaves no copy.
        let copy = try second.server().wallet
        #expect(FileManager.default.fileExists(atPath: copy))
        try FileManager.default.moveItem(atPath: member.wallet, toPath: first.settings.data + ".w")
        try await Network.eventually("the replica deletes its copy") {
            (!FileManager.default.fileExists(atPath: copy), second.log)
        }
    }
}
