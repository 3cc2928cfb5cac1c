import TestSupport
import Foundation
import Testing

/// One member with two nodes, as real processes.
@Suite("Replicas", .serialized, .enabled(if: EtcdNetwork.isPossible, "etcd is not installed"))
struct ReplicaTests {
    private func create(_ family: String, at client: HTTPClient) async throws -> String {
        let made = try await client.send(
            "POST", "/fhir/Patient", Data(Sample.patient(family: family).utf8))
        return "/fhir/Patient/" + (try #require(made.object["id"] as? String, "\(made)"))
    }

    private func expect(_ status: Int, _ path: String, at client: HTTPClient) async throws {
        try await Network.eventually("\(path) answers \(status) at \(client.url)") {
            let answer = try await client.get(path)
            return (answer.status == status, "\(answer)")
        }
    }

    private func journalBytes(_ node: MemberNode) throws -> Int {
        let folder = node.settings.data + "/access/log"
        return try FileManager.default.contentsOfDirectory(atPath: folder)
            .map { try Data(contentsOf: URL(filePath: "\(folder)/\($0)")).count { $0 != 0 } }
            .reduce(0, +)
    }

    @Test func aReplicaReadsForwardsTakesOverAndErases() async throws {
        var paths: [String] = []
        let receiver = try NoticeReceiver()
        defer { receiver.stop() }
        let member = try await ReplicatedMember.start(arguments: [
            "--notice-host", "127.0.0.1:\(receiver.port)",
        ]) { node in
            paths.append(try await create("Before", at: try await node.client()))
        }
        let first = member.first
        let second = member.second
        let one = try await first.client()
        let two = HTTPClient(url: second.url, token: one.token)
        let person = try #require(try await two.get("/api/v1/people/me").object["id"] as? String)
        try await member.output(["person", "grant", "privacy-officer", person], at: second)

        // Forwarded writes are read at once, by the replica itself.
        let audited = try journalBytes(second)
        paths.append(try await create("Forwarded", at: two))
        for path in paths { #expect(try await two.get(path).status == 200) }
        #expect(try journalBytes(second) > audited)
        try await streamsAFile(two)

        try await objectionsAndBreakGlassHold(member, two)

        // Another member's copies come and go.
        let shared = try await create("Quetzal", at: try await member.clinic.client())
        let share = try await member.clinic.output([
            "share", String(shared.dropFirst("/fhir/".count)), "--with", "Hospital", "--json",
        ])
        try await expect(200, shared, at: two)
        #expect(try await two.count("Patient?name=quetzal") == 1)

        // The primary dies.
        let doomed = try await create("Doomed", at: one)
        try await ReplicatedMember.rename("Adalind", to: "Berengar", at: two)
        let answer = try await member.answerSurvey(two)
        paths.append(try await failOver(first, to: two, receiver))
        try await member.expect(second, "role: primary; 0 of 1")
        try await ReplicatedMember.rename("Berengar", to: "Cunigunde", at: two)
        #expect(try await member.output(answer, at: second).hasPrefix("already used"))
        for path in paths + [doomed, shared] { #expect(try await two.get(path).status == 200) }

        // An erasure is not certified while a node that is down still has the keys.
        let certificate = member.network.folder.path + "/erased.cert"
        async let erased = member.output(
            ["erase", String(doomed.dropFirst("/fhir/".count)), "--ground", "unlawful"]
                + ["--out", certificate], at: second)
        try await Network.eventually("the erasure waits") {
            (second.log.contains("has not erased its keys yet"), second.log)
        }
        try await first.start()
        _ = try await erased
        try await member.expect(first, "role: replica; in sync")
        for client in [one, two] {
            try await ReplicatedMember.expectName("Cunigunde", at: client)
            #expect(try await client.get(doomed).status == 410)
            #expect(try await client.count("Patient?name=doomed") == 0)
            for path in paths { #expect(try await client.get(path).status == 200) }
        }
        try await end(share, in: member)
        try await expect(404, shared, at: one)

        try await pause(member, one, two, &paths)
        try await missedKeysBarTheTakeover(member, one, two)
        try await member.filesThatOnlyTheReplicaHas()
        try await stopAndVerify([second, first])
    }

    private func pause(
        _ member: ReplicatedMember, _ one: HTTPClient, _ two: HTTPClient, _ paths: inout [String]
    ) async throws {
        let first = member.first
        let second = member.second
        // A primary that wakes after a takeover becomes a replica.
        try second.server().signal(SIGSTOP)
        try await member.expect(first, "role: primary")
        paths.append(try await create("Meanwhile", at: one))
        try second.server().signal(SIGCONT)
        try await member.expect(second, "role: replica; in sync")
        for path in paths { #expect(try await two.get(path).status == 200) }
    }

    /// Returns the first Patient written afterwards, of whom a subscriber is told.
    private func failOver(_ first: MemberNode, to two: HTTPClient, _ receiver: NoticeReceiver)
        async throws -> String
    {
        let url = "http://127.0.0.1:\(receiver.port)/hook"
        let body =
            #"{"resourceType":"Subscription","status":"requested","reason":"news","#
            + #""criteria":"Patient?family=After","channel":{"type":"rest-hook","#
            + #""endpoint":"\#(url)","payload":"application/fhir+json"}}"#
        let made = try await first.client().send("POST", "/fhir/Subscription", Data(body.utf8))
        #expect(made.status == 201, "\(made)")
        try await first.kill()
        let path = try await create("After", at: two)
        try await Network.eventually("the new primary delivers") {
            (receiver.requests.contains { $0.contains("After") }, "\(receiver.requests)")
        }
        for (query, total) in [
            ("?url=\(url)", 1), ("?url=\(url)s", 0), ("/$status", 1), ("/$status?status=off", 0),
        ] {
            #expect(
                try await two.get("/fhir/Subscription" + query).object["total"] as? Int == total,
                "\(query)")
        }
        return path
    }

    private func end(_ share: String, in member: ReplicatedMember) async throws {
        let object = try JSONSerialization.jsonObject(with: Data(share.utf8)) as? [String: Any]
        _ = try await member.clinic.output(
            ["share", "end", try #require(object?["share"] as? String)])
    }

    private func streamsAFile(_ two: HTTPClient) async throws {
        let content = Data((0..<9_000_000).lazy.map { UInt8(truncatingIfNeeded: $0 &* 31 >> 7) })
        let kept = try await two.send("POST", "/fhir/Binary", content, type: "application/pdf")
        let file = "/fhir/Binary/" + (try #require(kept.headers["cairn-record"], "\(kept)"))
        #expect(try await two.get(file, headers: ["Accept": "application/pdf"]).body == content)
    }

    private func stopAndVerify(_ nodes: [MemberNode]) async throws {
        // The clinic keeps running: it has fragments.
        for node in nodes {
            try await node.stop()
            let verified = try await CairnBinary.run(["verify", "--data", node.settings.data])
            #expect(verified.exit == 0, "\(verified)")
        }
    }

    /// All through the second node, which is the replica.
    private func objectionsAndBreakGlassHold(
        _ member: ReplicatedMember, _ two: HTTPClient
    ) async throws {
        let path = try await create("Private", at: two)
        let id = String(path.dropFirst("/fhir/Patient/".count))
        let wallet = member.network.folder.path + "/doctor.wallet"
        let own = ["--server", two.url, "--wallet", wallet]
        _ = try await CairnBinary.run(["wallet", "new", "--out", wallet, "--server", two.url])
        let enrolled = try await member.output(
            ["person", "enrol", "--wallet-public", wallet, "--role", "practitioner", "--json"],
            at: member.second)
        let answer = try JSONSerialization.jsonObject(with: Data(enrolled.utf8)) as? [String: Any]
        let person = try #require(answer?["person"] as? String)
        let token = try await CairnBinary.run(["token"] + own).stdout
        let doctor = HTTPClient(url: two.url, token: String(token.dropLast()))
        #expect(try await doctor.get(path).status == 404)
        _ = try await CairnBinary.run(["open-chart", id, "--reason", "care"] + own)
        #expect(try await doctor.get(path).status == 200)
        try await member.output(
            ["consent", "refuse", id, "--for", "person:\(person)", "--witness", wallet],
            at: member.second)
        #expect(try await doctor.get(path).status == 404)
        let opened = try await CairnBinary.run(
            ["emergency", "Patient/\(id)", "--reason", "unconscious"] + own)
        #expect(opened.exit == 0, "\(opened)")
        #expect(try await doctor.get(path).status == 200)
    }

    /// The second node is the replica, before and after.
    private func missedKeysBarTheTakeover(
        _ member: ReplicatedMember, _ one: HTTPClient, _ two: HTTPClient
    ) async throws {
        try member.second.server().signal(SIGSTOP)
        let alone = try await create("Alone", at: one)
        try await member.first.stop()
        try member.second.server().signal(SIGCONT)
        try await member.expect(member.second, "role: replica; not in sync")
        let refused = try await two.send(
            "POST", "/fhir/Patient", Data(Sample.patient(family: "Refused").utf8))
        #expect(refused.status == 503, "\(refused)")
        #expect(try await two.get(alone).status == 503)
        try await member.first.start()
        try await member.expect(member.second, "role: replica; in sync")
        #expect(try await two.get(alone).status == 200)
    }
}
