import Foundation
import LocalEtcd
import Testing

/// Status, metrics, usage and sharing between real processes.
@Suite("cairn network status and usage", .serialized)
struct NetworkStatusTests {
    /// A name that a page or a spreadsheet would take for more than text.
    private static let oddName = #"=1+1,"<b>"#

    @Test(.soak, .enabled(if: EtcdNetwork.isPossible, "etcd is not installed"))
    func membersOnEtcdReportAndShareWithoutTheFounder() async throws {
        let network = try await EtcdNetwork(etcdCount: 1)
        let servers = try network.members.map { try $0.server() }
        let founder = servers[0]
        let clinic = servers[1]
        var laboratory = servers[2]
        try await Self.expectHealthy(clinic)
        try await Self.share(from: founder, with: "Laboratory", laboratory)

        try await founder.kill()
        try await Self.share(from: clinic, with: "Laboratory", laboratory)
        try await Self.expectStates(["Hospital": "silent", "Laboratory": "up"], at: clinic)
        try await Self.expectMetrics(["cairn_peers_silent 1"], at: clinic)
        #expect(try await clinic.client().get("/network").text.contains("Silent for"))
        #expect(laboratory.stderr.contains("record sharing is delayed"))

        let voters = Array(network.members.dropFirst())
        try await network.decide(["network", "strike", "Hospital", "--yes"], by: voters)
        try await Self.expectMetrics(["cairn_peers_silent 0"], at: clinic)
        // The newcomer does not listen, so it alone has to find the laboratory's new address.
        let newcomer = try await Self.join(network, by: voters)
        try await voters[1].stop()
        var moved = voters[1].settings
        moved.peerPort = try Network.freePort()
        let restarted = MemberNode(name: "Laboratory", moved)
        try await restarted.start()
        laboratory = try restarted.server()
        try await Self.share(from: newcomer, with: "Laboratory", laboratory)
        try await Self.expectListing(of: newcomer, at: laboratory)
        try await Self.expectStates([Self.oddName: "up", "Clinic": "up"], at: laboratory)
        #expect(!laboratory.stderr.contains("record sharing is delayed"), "\(laboratory.stderr)")
        let page = try await clinic.client().get("/network").text
        #expect(page.contains("&lt;b&gt;") && !page.contains("<b>"))
        try await Self.expectSameUsage(at: [clinic, laboratory, newcomer])

        network.etcd.kill(0)
        try await Self.expectMetrics(["cairn_etcd_connected 0"], at: clinic)
        let status = try await clinic.run(["network", "status"])
        #expect(status.stdout.contains("Ordering by etcd is unavailable"), "\(status)")
    }

    @Test(.soak) func theOrderingNodeRelaysBetweenFollowers() async throws {
        let network = try await Network.pair()
        let laboratory = try await network.partner("Laboratory").server
        let clinic = try network.second()
        try await Self.expectStates(["Hospital": "up", "Laboratory": "up"], at: clinic)
        try await Self.expectStates(["Clinic": "up", "Laboratory": "up"], at: network.hospital)
        let status = try await laboratory.run(["network", "status"])
        #expect(status.stdout.contains("Ordering by Hospital's node is healthy"), "\(status)")
        #expect(try await !clinic.client().get("/metrics").text.contains("cairn_etcd_"))
    }

    private static func nodes(at server: RunningServer) async throws -> [[String: Any]] {
        let answer = try await server.client().get("/api/v1/network/status")
        return try #require(answer.object["nodes"] as? [[String: Any]], "\(answer)")
    }

    private static func expectStates(_ states: [String: String], at server: RunningServer)
        async throws
    {
        try await Network.eventually("nodes are \(states)") {
            let nodes = try await nodes(at: server)
            let found = nodes.count {
                states[$0["name"] as? String ?? ""] == $0["state"] as? String
            }
            return (found == states.count, "\(nodes)")
        }
    }

    private static func expectMetrics(_ lines: [String], at server: RunningServer) async throws {
        try await Network.eventually("metrics have \(lines)") {
            let all = try await server.client().get("/metrics").text.components(separatedBy: "\n")
            return (Set(lines).isSubset(of: all), all.joined(separator: "\n"))
        }
    }

    private static func expectHealthy(_ server: RunningServer) async throws {
        try await expectMetrics(
            [
                "cairn_etcd_connected 1", "cairn_etcd_recovering 0", "cairn_etcd_blocks_behind 0",
                "cairn_ledger_halted 0", "cairn_finality_blocks_behind 0", "cairn_peers_silent 0",
            ], at: server)
        let metrics = try await server.client().get("/metrics").text
        #expect(metrics.contains("\ncairn_etcd_clock_offset_seconds "))
        try await Network.eventually("all nodes report their resources") {
            let statuses = try await nodes(at: server).compactMap { $0["status"] as? [String: Any] }
            let sizes = statuses.flatMap { status in
                ["memoryBytes", "storageUsedBytes", "storageFreeBytes"].map { status[$0] as? Int }
            }
            return (sizes.count { $0 ?? 0 > 0 } == 9, "\(statuses)")
        }
        let page = try await server.client().get("/network").text
        let printed = try await server.run(["network", "status"]).stdout
        for words in ["Ordering by etcd is healthy", "Finality needs 2 of 3 members (a majority)"] {
            #expect(page.contains(words) && printed.contains(words), "\(words): \(printed)")
        }
    }

    private static func create(_ type: String, _ more: String = "", at server: RunningServer)
        async throws -> String
    {
        let body = Data(#"{"resourceType":"\#(type)"\#(more)}"#.utf8)
        var made: HTTPAnswer?
        try await Network.eventually("a \(type) is written") {
            made = try await server.client().send("POST", "/fhir/\(type)", body)
            return (made?.status == 201, "\(String(describing: made))")
        }
        return try #require(made?.headers["cairn-record"])
    }

    private static func share(
        from custodian: RunningServer, with name: String, _ grantee: RunningServer
    ) async throws {
        let patient = try await create("Patient", at: custodian)
        let shared = try await custodian.run(["share", patient, "--with", name])
        try #require(shared.exit == 0, "\(shared)")
        try await Network.eventually("the copy reaches \(name)") {
            let answer = try await grantee.client().get("/fhir/Patient/\(patient)")
            return (answer.status == 200, "\(answer)\n\(custodian.stderr)")
        }
    }

    private static func expectListing(of member: RunningServer, at other: RunningServer)
        async throws
    {
        _ = try await create("CareTeam", #","name":"Night shift","status":"active""#, at: member)
        try await Network.eventually("the care team is listed") {
            let answer = try await other.client().get("/directory/CareTeam")
            return (answer.text.contains("Night shift"), "\(answer)")
        }
    }

    /// Admits a member whose node has no peer port.
    private static func join(_ network: EtcdNetwork, by voters: [MemberNode]) async throws
        -> RunningServer
    {
        let data = network.folder.path + "/newcomer"
        let link = try await voters[0].output(["network", "invite"])
        let joining = try RunningServer.spawn(
            data,
            arguments: ["--member", oddName, "--join", link] + network.etcd.certificateArguments)
        var id = ""
        try await Network.eventually("the newcomer asks to join") {
            id = String(try await voters[0].output(["network", "requests"]).prefix { $0 != " " })
            return (!id.isEmpty, joining.stderr)
        }
        try await network.decide(["network", "admit", id, "--yes"], by: voters)
        return try await RunningServer.ready(joining, data: data)
    }

    private static func expectSameUsage(at servers: [RunningServer]) async throws {
        var reports: [String] = []
        try await Network.eventually("all members count the same") {
            reports = []
            for server in servers {
                reports.append(try await server.run(["network", "usage", "--json"]).stdout)
            }
            return (Set(reports).count == 1, "\(reports)")
        }
        let report = try JSONSerialization.jsonObject(with: Data(reports[0].utf8)) as? [String: Any]
        let totals = try #require(report?["totals"] as? [[String: Any]])
        #expect(totals.map { $0["name"] as? String } == EtcdNetwork.names.prefix(3) + [oddName])
        let shares = totals.compactMap { $0["ledgerBytesPercent"] as? Double }
        #expect(abs(shares.reduce(0, +) - 100) < 0.03)
        let last = try #require(report?["throughBlock"] as? Int)
        let blocks = try await servers[0].client().get(
            "/api/v1/ledger/main/blocks?before=\(last + 1)&count=\(last + 1)")
        let accepted = (blocks.object["blocks"] as? [[String: Any]] ?? []).filter {
            $0["height"] as? Int != 0
        }.compactMap { $0["accepted"] as? Int }
        let counted = totals.compactMap { $0["transactions"] as? Int }
        #expect(counted.reduce(0, +) == accepted.reduce(0, +), "\(blocks)")

        let csv = try await servers[0].run(["network", "usage", "--csv"])
        #expect(csv.stdout.contains("\n" + #""'=1+1,""<b>","#), "\(csv)")
        for (arguments, exit, words) in [
            ([], 0, "Hospital"), (["--to", "2020-01"], 0, "no transactions"),
            (["--from", "2026-13"], 2, "YYYY-MM"), (["--csv", "--json"], 2, "either"),
        ] {
            let result = try await servers[0].run(["network", "usage"] + arguments)
            #expect(result.exit == exit && "\(result)".contains(words), "\(result)")
        }
    }
}
