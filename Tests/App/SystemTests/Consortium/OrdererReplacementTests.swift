import Foundation
import LocalEtcd
import Testing

/// The founder's node vanishes, and the other members' administrators replace it.
@Suite(.enabled(if: EtcdNetwork.isPossible, "etcd is not installed"), .timeLimit(.minutes(10)))
struct OrdererReplacementTests {
    /// Proposes at the first member, and approves at the others.
    private func replace(by voters: [MemberNode], _ options: [String] = []) async throws {
        var proposal = ""
        try await Network.eventually("\(voters[0].name) proposes") {
            let result = try await voters[0].run(["network", "ordering", "replace"] + options)
            proposal = String(result.stdout.split(separator: " ").dropLast(2).last ?? "")
            return (result.exit == 0, "\(result)")
        }
        for voter in voters.dropFirst() {
            // Without a majority, nothing has changed.
            let ordering = try await voters[0].output(["network", "ordering"])
            #expect(ordering.contains("the founder's node"), "\(ordering)")
            try await Network.eventually("\(voter.name) approves") {
                let result = try await voter.run(["network", "ordering", "approve", proposal])
                return (result.exit == 0, "\(result)")
            }
        }
    }

    @Test func aMemberTakesOverWithEveryFinalWriteAndTheFounderFollows() async throws {
        let network = try await EtcdNetwork(members: 4, etcdCount: 1, onEtcd: false)
        let founder = network.members[0]
        let clinic = network.members[1]
        let survivors = Array(network.members.dropFirst())
        let early = try await clinic.run(["network", "ordering", "replace"])
        #expect(early.exit != 0 && early.stderr.contains("not waiting"), "\(early)")

        // The successor misses the last final write.
        try await clinic.stop()
        let written = try await survivors[1].createPatient("final", final: true)
        #expect(written.headers["cairn-final"] == "true", "\(written)")
        let last = try await network.agree()
        try await founder.stop()
        try await clinic.start()
        try await replace(by: survivors)
        for member in survivors { try await member.createPatientEventually("after") }
        try await network.agree()
        #expect(try await clinic.chain().contains(last.hash))

        try await clinic.stop()
        try await clinic.start()
        // It may know no address, as when the successor began to listen only to take over.
        try FileManager.default.removeItem(atPath: founder.settings.data + "/peer/addresses")
        // It writes before it reaches anybody, and restarts.
        for member in survivors { try await member.stop() }
        try await founder.start()
        try await founder.reports("not ordering: taking offline writes")
        let alone = try await founder.createPatient("alone")
        #expect(alone.status == 201 && alone.headers["cairn-ledger"] == "pending", "\(alone)")
        try await founder.stop()
        try await founder.start()
        try await founder.reports("not ordering: taking offline writes")
        for member in survivors { try await member.start() }
        try await founder.reports("outbox: 0 waiting")
        try await founder.createPatientEventually("returned")
        try await network.agree()

        try await founder.stop()
        try await network.decide(["network", "strike", founder.name, "--yes"], by: survivors)
        let hospice = MemberNode(
            name: "Hospice",
            .init(
                data: network.folder.path + "/Hospice", port: try Network.freePort(),
                peerPort: try Network.freePort()))
        try await network.admit(hospice, by: survivors.reversed())
        try await hospice.createPatientEventually("joined")
        try await network.agree(survivors + [hospice])
        try await Network.eventually("the newcomer reaches everybody") {
            let status = try await hospice.output(["network", "status"])
            return (!status.contains("Unreachable"), status)
        }
        try await hospice.stop()
        try await network.stopAndVerify()
    }

    @Test(.soak) func aFounderThatWasReplacedAndRemovedOrdersNothingMore() async throws {
        let network = try await EtcdNetwork(etcdCount: 1, onEtcd: false)
        let founder = network.members[0]
        let survivors = Array(network.members.dropFirst())
        try await founder.kill()
        try await replace(by: survivors)
        try await network.decide(["network", "strike", founder.name, "--yes"], by: survivors)
        try await founder.start()
        try await founder.reports("has left the network")
        #expect(try await founder.createPatient("refused").status == 410)
    }

    @Test(.soak) func etcdTakesOverAndAFounderWithOtherBlocksHalts() async throws {
        let network = try await EtcdNetwork(etcdCount: 1, onEtcd: false)
        let founder = network.members[0]
        let survivors = Array(network.members.dropFirst())
        for member in survivors { try await member.stop() }
        try await founder.createPatientEventually("never-final")
        try await founder.kill()
        for member in survivors { try await member.start() }
        try await replace(
            by: survivors, ["--endpoints", network.etcd.endpoints.joined(separator: ",")])
        for member in survivors { try await member.createPatientEventually("after") }
        try await network.agree()

        try await founder.start()
        try await founder.reports("the members have replaced the ordering node")
        #expect(try await founder.createPatient("refused").status == 503)
        try await network.decide(["network", "strike", founder.name, "--yes"], by: survivors)
        try await network.agree(survivors)
    }
}
