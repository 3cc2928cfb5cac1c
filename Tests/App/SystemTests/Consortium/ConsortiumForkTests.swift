import Foundation
import LocalEtcd
import TestSupport
import Testing

@Suite(
    "A consortium whose etcd has another history", .serialized,
    .enabled(if: EtcdNetwork.isPossible, "etcd is not installed"))
struct ConsortiumForkTests {
    private static let detection = "etcd contradicts the ledger"

    @Test(.soak) func aRestoredWipedOrRewrittenEtcdIsDetectedUnderLoad() async throws {
        let network = try await EtcdNetwork(etcdCount: 1)
        let etcd = network.etcd
        let backup = network.folder.path + "/backup"
        try await etcd.backUp(to: backup)
        let head = try #require(try await etcd.keys(containing: "/log/head").first)
        let digest = String(repeating: "ab", count: 32)
        let damages: [(name: String, apply: () async throws -> Void)] = [
            ("restored", { try await etcd.restore(from: backup) }),
            ("wiped", { try await etcd.restore(from: nil) }),
            (
                "a batch rewritten",
                {
                    let batch = try await etcd.keys(containing: "/log/batches/").last
                    try await etcd.put(try #require(batch), digest)
                }
            ),
            ("the head set back", { try await etcd.put(head, "1 \(digest)") }),
            ("the head set ahead", { try await etcd.put(head, "1000000 \(digest)") }),
        ]
        func detections() -> Int {
            network.members.map { $0.log.ranges(of: Self.detection).count }.reduce(0, +)
        }
        let workload = Workload(network, pauseMs: Soak.isOn ? 0 : 300)
        try await workload.run {
            try await workload.progress(at: network.members)
            #expect(detections() == 0, "a restart is no contradiction: \(network.logs)")
            for damage in Soak.isOn ? damages : [damages[0], damages[2]] {
                let before = detections()
                try await damage.apply()
                try await Network.eventually("\(damage.name): it is logged") {
                    (detections() > before, network.logs)
                }
                try await workload.progress(at: network.members)
            }
        }
        #expect(try await workload.anomalies() == [])
        try await network.stopAndVerify()
    }

    /// The restored log continues this member's chain, so only its peers can tell that it is old.
    @Test(.soak) func aMemberThatMissedTheBackupDoesNotWriteOnItAlone() async throws {
        let network = try await EtcdNetwork(etcdCount: 1)
        let others = Array(network.members[..<2])
        let late = network.members[2]
        let backup = network.folder.path + "/backup"
        try await late.stop()
        try await others[0].createPatientEventually("in-backup")
        try await network.etcd.backUp(to: backup)
        for member in others { try await member.createPatientEventually("after-backup") }
        try await network.agree()
        let chain = try await others[0].chain()
        for member in others { try await member.stop() }
        try await network.etcd.restore(from: backup)

        try await late.start()
        let alone = try await late.createPatient("alone")
        let isPending = alone.headers["cairn-ledger"] == "pending"
        try #require(isPending, "this write took the place of a final block: \(alone)")
        for member in others { try await member.start() }
        for member in network.members { try await member.createPatientEventually("resumed") }
        #expect(network.members.contains { $0.log.contains(Self.detection) }, "\(network.logs)")
        try await network.agree()
        for member in network.members { #expect(try await member.chain().starts(with: chain)) }
        try await network.stopAndVerify()
    }

    /// Of four members, two see each history. Of five, the last also cosigns both, which would give
    /// each history a majority.
    @Test(.soak, arguments: [4, 5])
    func withATwoThirdsQuorumTwoHistoriesAreNeverFinal(members count: Int) async throws {
        let network = try await EtcdNetwork(
            members: count, etcdCount: 1)
        if count == 5 {
            try await network.decide(
                ["network", "validators"] + EtcdNetwork.names, by: network.members)
            try await network.agree()
        }
        let second = try LocalEtcd(folder: network.folder.path + "/second", count: 1)
        for member in network.members { try await member.stop() }
        try await network.etcd.backUp(to: second.data(0))
        try await second.start()
        let first = Array(network.members[..<2] + network.members[4...])
        var misled: [MemberNode] = []
        for member in network.members[2...] {
            var settings = member.settings
            settings.arguments = second.serveArguments
            if misled.count == 2 {
                settings.data += "-twin"
                try Snapshot.take(of: member.settings.data, to: settings.data)
            }
            misled.append(MemberNode(name: member.name, settings))
        }

        // One side after the other, or the second would take the first's blocks from its peers.
        var sizes: [Int] = []
        for (side, members) in [first, misled].enumerated() {
            try await startAll(members)
            sizes.append(try await members[0].head().logSize)
            try await members[0].createPatientEventually("side-\(side)")
            try await Network.eventually("the side has its block") {
                var heads: [MemberNode.Head] = []
                for member in members { heads.append(try await member.head()) }
                return (heads.allSatisfy { $0.hash == heads[0].hash }, "\(heads)")
            }
            for member in side == 0 ? members : Array(members.dropFirst(2)) {
                try await member.stop()
            }
        }
        try await startAll(first)
        let all = first + misled.prefix(2)
        for member in all { try await member.reports("another history") }
        let written = try await first[0].createPatient("never-final", final: true)
        #expect(written.headers["cairn-final"] != "true", "\(written)")
        #expect(try await first[0].chain() != misled[0].chain())
        for member in all {
            #expect(try await member.head().finalSize <= sizes.min() ?? 0, "\(member.name)")
        }
    }

    private func startAll(_ members: [MemberNode]) async throws {
        for (member, child) in try members.map({ ($0, try $0.spawn()) }) {
            try await member.adopt(child)
        }
    }
}
