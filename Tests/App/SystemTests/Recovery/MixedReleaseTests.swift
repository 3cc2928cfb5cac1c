import Foundation
import TestSupport
import Testing

@testable import Backup

/// This program beside the released ones.
@Suite(
    .serialized,
    .enabled(
        if: DemoUpgradeTests.hasPrograms, "needs the released programs: Tests/Fixtures/README.md"))
struct MixedReleaseTests {
    private let folder: TempFolder

    init() throws { folder = try TempFolder("mixed") }

    /// Founded by the last release. One member stays on it, while the other upgrades and activates.
    @Test(.soak) func aMemberOnTheLastReleaseHaltsAndNeverDiverges() async throws {
        let program = try await #require(DemoUpgradeTests.releases.last).unpack(into: folder)
        let network = try await EtcdNetwork(members: 2, etcdCount: 1) { _, settings, _ in
            settings.program = program
        }
        let older = network.members[1]
        let upgraded = try await upgrade(network.members[0])
        try await upgraded.client().waitUntilItWrites()
        for (from, to) in [(upgraded, older), (older, upgraded)] {
            try await from.client().put(
                resource: "Patient/p", #""name":[{"family":"\#(from.name)"}]"#)
            let shared = try await run(program, ["share", "p", "--with", to.name], at: from)
            #expect(shared.exit == 0, "\(shared)")
            try await Network.eventually("the copy from \(from.name) arrives") {
                (try await to.client().count("Patient?name=\(from.name)") == 1, to.log)
            }
        }
        try await network.decide(["network", "activate", "--after", "30"], by: [upgraded, older])
        try await Network.eventually("the older member halts", seconds: 120) {
            let answer = try await older.client().put(resource: "Organization/o", #""name":"O""#)
            return (answer.status == 503 && answer.text.contains("lacks version"), "\(answer)")
        }
        try await upgraded.client().waitUntilItWrites()
        try await network.agree([upgraded, try await upgrade(older)])
    }

    /// 0.7.0 proposes an activation whose height 0.6.0 reads differently.
    @Test(.soak) func aForkStopsWritesUntilTheOtherMemberIsRestored() async throws {
        let places = try DemoUpgradeTests.releases.map { try TempFolder($0.commit) }
        defer { withExtendedLifetime(places) {} }
        var programs = [String]()
        for (release, place) in zip(DemoUpgradeTests.releases, places) {
            programs.append(try await release.unpack(into: place))
        }
        let network = try await EtcdNetwork(members: 2, etcdCount: 1) { _, settings, _ in
            settings.program = programs[0]
        }
        var first = try await change(network.members[0], to: programs[2])
        var second = try await change(network.members[1], to: programs[2])
        try await second.client().waitUntilItWrites()
        let data = second.settings.data
        let key = data + ".key"
        let files = ["--keys", data + ".keys", "--data", data, "--offline-key"]
        _ = try await second.output(
            ["escrow", "offline-key", "create", "--out", key, "--public", key + ".pub"])
        let saved = try await ChildProcess(
            programs[2], ["backup", "--to", data + ".backup"] + files + [key + ".pub"]
        ).result(timeoutSeconds: 60)
        try #require(saved.exit == 0, "\(saved)")
        let proposal = try Network.proposal(
            await run(programs[2], ["network", "activate", "--after", "3"], at: first))

        first = try await change(first, to: nil)
        second = try await change(second, to: programs[1])
        let approved = try await run(programs[1], ["network", "approve", proposal], at: second)
        try #require(approved.stdout.contains("carried-out"), "\(approved)")
        try await first.client().wait("/readyz", for: "another history")
        let refused = try await first.client().put(resource: "Patient/a")
        #expect(refused.status == 503 && refused.text.contains("Forks"), "\(refused)")

        try await second.stop()
        try FileManager.default.removeItem(atPath: data)
        let restored = try await CairnBinary.run(
            ["restore", "--from", data + ".backup"] + files + [key])
        try #require(restored.exit == 0, "\(restored)")
        second = try await change(second, to: nil)
        for member in [first, second] { try await member.client().waitUntilItWrites() }
        try await network.agree([first, second])
    }

    @Test(.soak, arguments: DemoUpgradeTests.releases.dropFirst(2))
    func aContinuousBackupOfAReleaseRestoresAndGoesOn(_ release: DemoUpgradeTests.Release)
        async throws
    {
        var settings = try BackedUpNode(in: folder, to: folder.path + "/backup", ["--backup-wait"])
            .node.settings
        settings.program = try await release.unpack(into: folder)
        let released = BackedUpNode(node: MemberNode(name: "Hospital", settings))
        try await released.node.start()
        try await released.setUp()
        try await released.node.client().put(resource: "Patient/old")
        let copy = folder.path + "/copy"
        #expect(try await released.restore(into: copy, ["--drill"]).exit == 0)
        let drill = try await RunningServer.start(copy)
        #expect(try await drill.client().get("/fhir/Patient/old").status == 200)
        #expect(try await drill.stop().exit == 0)

        let site = BackedUpNode(node: try await upgrade(released.node))
        try await site.node.client().waitUntilItWrites()
        try await Network.eventually("the older backup is deleted") {
            (try site.objects(.legacyCommit).isEmpty, site.node.log)
        }
        try await site.destroy()
        try await site.restore()
        #expect(try await site.node.client().get("/fhir/Patient/old").status == 200)
    }

    private func upgrade(_ member: MemberNode) async throws -> MemberNode {
        try await change(member, to: nil)
    }

    /// Restarts a member with a release's program, or with this one.
    private func change(_ member: MemberNode, to program: String?) async throws -> MemberNode {
        if member.isRunning { try await member.stop() }
        var settings = member.settings
        settings.program = program
        let changed = MemberNode(name: member.name, settings)
        try await changed.start()
        return changed
    }

    private func run(_ program: String, _ command: [String], at member: MemberNode) async throws
        -> CommandResult
    {
        let wallet = member.settings.data + "/wallets/administrator.wallet"
        return try await ChildProcess(
            program, command + ["--server", member.url, "--wallet", wallet]
        ).result(timeoutSeconds: 60)
    }
}
