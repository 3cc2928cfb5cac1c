import Foundation
import LocalEtcd
import TestSupport
import Testing

@Suite(
    "A consortium that loses processes", .serialized,
    .enabled(if: EtcdNetwork.isPossible, "etcd is not installed"))
struct ConsortiumFailoverTests {
    /// The promise is five seconds. Tests share their cores, so only `CAIRN_TIMED=1`, for a quiet
    /// machine, holds the nodes to it.
    private static let resumeLimit = Duration.seconds(
        ProcessInfo.processInfo.environment["CAIRN_TIMED"] == "1" ? 5 : 30)

    @Test func anyOneProcessMayBeKilledUnderLoad() async throws {
        let network = try await EtcdNetwork()
        let workload = Workload(network, pauseMs: Soak.isOn ? 0 : 200)
        func resumes(after what: String, at members: [MemberNode]) async throws {
            let time = try await workload.progress(at: members)
            print("\(what) killed: writes resumed after \(time.milliseconds) ms")
            #expect(time < Self.resumeLimit, "\(what)")
            try await network.finalize(members)
        }
        try await workload.run {
            try await workload.progress(at: network.members)
            for round in 0..<Soak.times(1, long: 5) {
                // The short version kills the founder and etcd's leader.
                for victim in network.members.prefix(Soak.times(1, long: 3)) {
                    let height = try await victim.head().height
                    try await victim.kill()
                    try await resumes(after: victim.name, at: network.members.filter(\.isRunning))
                    try await Network.eventually("only peers have its next block") {
                        let oldest = try await network.etcd.oldestBatch()
                        // It may have had a few more blocks by the time it died.
                        return (oldest ?? .max > height + 20, "round \(round): \(oldest ?? 0)")
                    }
                    try await victim.start()
                    try await workload.progress(at: network.members)
                }
                // Nodes move on to the next endpoint, so each is killed while it is in use.
                for step in 0...Soak.times(0, long: network.etcd.endpoints.count) {
                    let leader = try await network.etcd.leader()
                    let server = step == 0 ? leader : step - 1
                    network.etcd.kill(server)
                    let role = server == leader ? "leader" : "follower"
                    try await resumes(after: "etcd \(server) (\(role))", at: network.members)
                    try await network.etcd.restart(server)
                }
            }
        }
        #expect(try await workload.anomalies() == [])
        try await network.stopAndVerify()
    }

    @Test(.soak) func withoutAnEtcdMajorityOnlyWritesStop() async throws {
        let network = try await EtcdNetwork()
        let clinic = network.members[1]
        let laboratory = network.members[2]
        try await network.decide(
            ["network", "authorities", "care-provider", clinic.name], by: network.members)
        let own = try #require(try await clinic.createPatient("4711").headers["cairn-record"])
        let other = try #require(try await laboratory.createPatient("4712").headers["cairn-record"])
        try await network.agree()
        for server in [1, 2] { network.etcd.kill(server) }

        let client = try await clinic.client()
        let first = try await clinic.createPatient("in-flight")
        #expect(first.status == 503, "\(first)")
        for member in network.members {
            try await member.reports("reads only")
            let refused = try await member.createPatient("refused")
            #expect(refused.status == 503, "\(refused)")
            #expect(refused.issue?.text.contains("ordering service") == true, "\(refused)")
        }
        #expect(try await client.get("/fhir/Patient/\(own)").status == 200)
        #expect(try await client.get("/fhir/Patient/\(other)").status == 404)
        let opened = try await clinic.output([
            "emergency", "4712", "--name", "Ada", "--reason", "unconscious", "--at",
            laboratory.name, "--json",
        ])
        let event = try JSONSerialization.jsonObject(with: Data(opened.utf8)) as? [String: Any]
        #expect(event?["provisional"] as? Bool == true, "\(opened)")
        try await Network.eventually("break-glass opens the other member's record") {
            let read = try await client.get("/fhir/Patient/\(other)")
            return (read.status == 200, "\(opened) \(read)")
        }

        try await network.etcd.restart(1)
        for member in network.members { try await member.createPatientEventually("resumed") }
        try await clinic.createPatientEventually("in-flight")
        #expect(try await client.count("Patient?identifier=in-flight") == 1)
        let id = try #require(event?["id"] as? String)
        try await Network.eventually("the ledger learns of the break-glass access") {
            let listed = try await clinic.output(["emergency", "list"])
            return (listed.contains(id), listed)
        }
        try await keepsItsFinalCheckpointAlone(clinic, network, resource: "Patient/\(own)")
        try await network.stopAndVerify()
    }

    private func keepsItsFinalCheckpointAlone(
        _ member: MemberNode, _ network: EtcdNetwork, resource: String
    ) async throws {
        try await network.agree()
        let before = try await member.head()
        for member in network.members { try await member.stop() }
        network.etcd.stop()
        try await member.start()
        #expect(try await member.head().finalSize >= before.finalSize)
        let proof = network.folder.path + "/proof"
        _ = try await member.output(["proof", resource, "--out", proof])
        let checked = try await CairnBinary.run([
            "verify", "--proof", proof, "--trust", member.settings.data + "/genesis.cairn",
        ])
        #expect(checked.exit == 0 && checked.stdout.contains("of 3 members"), "\(checked)")
    }

    /// etcd refuses requests above 1.5 MiB. A write takes 80 bytes on the ledger.
    @Test(.soak) func writesBeyondEtcdsRequestLimitAreSplit() async throws {
        let network = try await EtcdNetwork(members: 2, etcdCount: 1)
        let entry =
            #"{"resource":{"resourceType":"Device"},"#
            + #""request":{"method":"POST","url":"Device"}}"#
        let bundles = Soak.times(10, long: 40)
        let entries = 2_000
        let list = Array(repeating: entry, count: entries).joined(separator: ",")
        let body = Data(#"{"resourceType":"Bundle","type":"transaction","entry":[\#(list)]}"#.utf8)
        let client = try await network.members[0].client()
        try await withThrowingTaskGroup(of: Void.self) { group in
            for number in 0..<bundles {
                group.addTask {
                    // The last bundle waits for all the others.
                    try await Network.eventually("bundle \(number) is written", seconds: 600) {
                        let answer = try await client.send(
                            "POST", "/fhir", body, headers: ["Idempotency-Key": "\(number)"],
                            timeoutSeconds: 600)
                        return (answer.status == 200, "\(answer)")
                    }
                }
            }
            try await group.waitForAll()
        }
        #expect(try await client.count("Device") == bundles * entries)
        try await network.agree()
        try await cutsALongQueue(network)
        if Soak.isOn { try await network.stopAndVerify() }
    }

    /// Whether concurrent writes meet in one batch depends on timing. These entries do: they wait
    /// in etcd when the nodes start. They hold no transactions, and no two fit into one request.
    private func cutsALongQueue(_ network: EtcdNetwork) async throws {
        let before = try await network.members[0].head().height
        for member in network.members { try await member.stop() }
        let head = try #require(try await network.etcd.keys(containing: "/log/head").first)
        let count = 6
        for number in 0..<count {
            let key = head.dropLast("head".count) + "queue/\(number)"
            try await network.etcd.put(String(key), String(repeating: "x", count: 900 << 10))
        }
        for member in network.members { try await member.start() }
        for member in network.members { try await member.createPatientEventually("after") }
        #expect(try await network.agree().height >= before + count)
    }

    @Test(.soak) func aMissingClientCertificateIsNamed() async throws {
        let network = try await EtcdNetwork(members: 1, etcdCount: 1)
        let options = ["--etcd", network.etcd.endpoints[0], "--etcd-ca", network.etcd.authority]
        let child = try RunningServer.spawn(network.folder.path + "/new", arguments: options)
        let founding = try await child.result(timeoutSeconds: 60)
        #expect(founding.exit != 0 && founding.stderr.contains("client certificate"), "\(founding)")

        var settings = network.members[0].settings
        try await network.members[0].stop()
        settings.arguments = options
        let member = MemberNode(name: "Hospital", settings)
        try await member.start()
        try await member.reports("client certificate")
        #expect(try await member.createPatient("refused").status == 503)
    }
}

extension EtcdNetwork {
    /// Waits until all that these members have now is final at each, while writes go on.
    func finalize(_ members: [MemberNode]) async throws {
        for member in members {
            let size = try await member.head().logSize
            try await Network.eventually("\(member.name) reaches finality") {
                let head = try await member.head()
                return (head.finalSize >= size, "\(head)\n\(member.log.suffix(1_500))")
            }
        }
    }
}
