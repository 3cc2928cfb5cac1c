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

    /// Founded by a release. One member stays on it, while the other upgrades and activates.
    @Test(.soak, arguments: DemoUpgradeTests.releases.dropFirst())
    func aMemberOnAnOlderReleaseHaltsAndNeverDiverges(_ release: DemoUpgradeTests.Release)
        async throws
    {
        let program = try await release.unpack(into: folder)
        let network = try await EtcdNetwork(members: 2, etcdCount: 1) { _, settings, _ in
            settings.program = program
        }
        let older = network.members[1]
        let upgraded = try await upgrade(network.members[0])
        try await upgraded.client().waitUntilItWrites()
        if release.commit == DemoUpgradeTests.releases.last?.commit {
            // Its command counts the blocks from the last signature, which 0.6.0 would misread.
            let wallet = upgraded.settings.data + "/wallets/administrator.wallet"
            let early = try await ChildProcess(
                program, ["network", "activate", "--server", upgraded.url, "--wallet", wallet]
            ).result(timeoutSeconds: 60)
            try #require(early.stderr.contains("would fork"), "\(early)")
        }
        try await network.decide(["network", "activate", "--after", "30"], by: [upgraded, older])
        try await Network.eventually("the older member halts", seconds: 120) {
            let answer = try await older.client().put(resource: "Organization/o", #""name":"O""#)
            return (answer.status == 503 && answer.text.contains("lacks version"), "\(answer)")
        }
        try await upgraded.client().waitUntilItWrites()
        try await network.agree([upgraded, try await upgrade(older)])
    }

    @Test(.soak) func aContinuousBackupOfTheLastReleaseRestoresAndGoesOn() async throws {
        var settings = try BackedUpNode(in: folder, to: folder.path + "/backup", ["--backup-wait"])
            .node.settings
        settings.program = try await #require(DemoUpgradeTests.releases.last).unpack(into: folder)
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
        try await member.stop()
        var settings = member.settings
        settings.program = nil
        let upgraded = MemberNode(name: member.name, settings)
        try await upgraded.start()
        return upgraded
    }
}
